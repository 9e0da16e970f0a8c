# In the style of OpenAI. Take an estimate of the costs in mode "all", and settle after the response.
version: 1
credentials: [api_key]
buckets:
  requests: {limit: 1000, window: 1m, key: [params.org, params.model], flags: {TIER5: 30_000}}
  tokens:   {limit: 100_000, window: 1m, key: [params.org, params.model], counts: costs.tokens, flags: {TIER5: 150_000_000}}
  # Requests for a large model state that condition. These two numbers are made up.
  large:    {limit: 30_000, window: 1m, key: [params.org, params.model], counts: costs.tokens, flags: {TIER5: 30_000_000}}
  project:  {limit: 60_000, window: 1m, key: [params.org, params.project], counts: costs.tokens, optional: true}
  # Without x-should-retry, OpenAI's SDK for Node would try three times before it reports a spent budget.
  spend:    {limit: 10_000, period: month, key: [params.org], counts: costs.cents, flags: {TIER5: 20_000_000},
             refusal: {headers: {x-should-retry: "false"}}}
  ingest:   {limit: 300, window: 1m, key: [params.store]}
routes:
  POST /v1/responses: [requests, tokens, "large?large_model", project, spend]
  POST /v1/vector_stores/:store/files: [ingest]
  POST /v1/vector_stores/:store/file_batches: [ingest]
  "*": []
response:
  headers:
    x-ratelimit-limit-requests: "{requests.limit}"
    x-ratelimit-remaining-requests: "{requests.remaining}"
    x-ratelimit-reset-requests: "{requests.reset_duration}"
    x-ratelimit-limit-tokens: "{large|tokens.limit}"
    x-ratelimit-remaining-tokens: "{large|tokens.remaining}"
    x-ratelimit-reset-tokens: "{large|tokens.reset_duration}"
  refusal:
    body: {error: {message: "Limit {limit}, used {used}.", type: "{bucket}", param: null, code: rate_limit_exceeded}}
