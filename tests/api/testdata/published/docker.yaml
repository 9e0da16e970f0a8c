# Docker Hub's published limits, without the header that shows the counted address.
version: 1
mode: all
buckets:
  hourly: {limit: 10, rolling: 1h, flags: {FREE: 100, PRO: unlimited, TEAM: unlimited, BUSINESS: unlimited}}
  monthly: {limit: 25_000, period: month, key: [params.owner], optional: true, flags: {TEAM: 100_000, BUSINESS: 1_000_000}}
routes:
  GET /:name/manifests/:tag: [hourly, monthly]
  HEAD /:name/manifests/:tag: [{hourly: 0}]
response:
  headers: {ratelimit-limit: "{hourly.limit};w={hourly.window}", ratelimit-remaining: "{hourly.remaining};w={hourly.window}"}
  refusal: {body: You have reached your pull rate limit.}
