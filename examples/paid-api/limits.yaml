# The policy of docs/llm.md. All keys begin with the organisation, so its overrides and "weir why" reach every bucket.
version: 1
mode: all # a refused request spends nothing
buckets:
  # These waits are short, so the SDKs may retry.
  key_rate:
    limit: 5
    window: 1s
    flags: {PRO: 50}
    key: [params.org, caller]
    refusal:
      headers: {x-should-retry: "true"}
      body: {error: {type: rate_limit_error, message: "A key may send {limit} requests a second."}}
  streams:
    limit: 3
    hold: 30s # the middleware renews it while the stream lasts
    flags: {PRO: 30}
    key: [params.org]
    refusal:
      headers: {x-should-retry: "true"}
      body: {error: {type: rate_limit_error, message: "Your plan allows {limit} streams at once."}}

  # These waits can last for weeks. After a 402, the SDKs fail at once.
  requests:
    limit: 1000
    period: month
    flags: {PRO: 100_000}
    key: [params.org]
    report: true
    refund_on: [4xx, 5xx]
    status: 402
    refusal:
      body: {error: {type: billing_error, message: "Your {limit} requests are used up until {reset_rfc3339}."}}
  tokens: # on no route, because the handler names it
    limit: 100_000
    period: month
    flags: {PRO: 10_000_000}
    key: [params.org]
    counts: cost
    report: true
    status: 402
    refusal:
      body:
        error:
          type: billing_error
          message: "This call may need {cost} tokens, but you have used {used} of {limit} until {reset_rfc3339}."
routes:
  POST /v1/chat/completions: [key_rate, streams, requests]
  "*": []
response:
  refusal: # all other refusals, such as those of "weir block", which can last for days
    headers: {x-should-retry: "false"}
    body: {error: {type: rate_limit_error, message: "{message}"}}
