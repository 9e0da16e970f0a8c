# HubSpot's published limits. An account's time zone and its add-ons are overrides.
version: 1
mode: all
buckets:
  TEN_SECONDLY_ROLLING: {limit: 100, rolling: 10s, key: [account, application], flags: {PRO: 190, INCREASED: 250}}
  DAILY: {limit: 250_000, period: day, key: [account], flags: {PRO: 625_000, ENTERPRISE: 1_000_000, OAUTH: unlimited}}
  SECONDLY: {limit: 5, rolling: 1s, key: [account]}
routes:
  POST /crm/:object/search: [SECONDLY, DAILY]
  ANY /crm/*: [TEN_SECONDLY_ROLLING, DAILY]
response:
  headers:
    X-HubSpot-RateLimit-Max: "{TEN_SECONDLY_ROLLING.limit}"
    X-HubSpot-RateLimit-Interval-Milliseconds: "{TEN_SECONDLY_ROLLING.window}000"
    X-HubSpot-RateLimit-Daily-Remaining: "{DAILY.remaining}"
  refusal: {body: {errorType: RATE_LIMIT, policyName: "{bucket}"}}
