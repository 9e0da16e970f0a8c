# In the style of the YouTube Data API. Requests bring the cost of their method, and need no caller.
version: 1
buckets:
  units: {limit: 10_000, period: day, zone: America/Los_Angeles, key: [params.project], counts: cost}
  calls: {limit: 100, period: day, zone: America/Los_Angeles, key: [params.project, route]}
routes:
  GET /youtube/v3/search: [calls]
  POST /upload/youtube/v3/videos: [calls]
  "*": [units]
response:
  headers: {}
  refusal:
    status: 403
    body: {error: {code: "{status}", errors: [{domain: youtube.quota, reason: quotaExceeded}]}}
