# The policy for slots behind weir proxy. Only a template shows a concurrency limit in the headers of an allowed request.
version: 1
buckets:
  slots: {limit: 2, hold: 1h}
routes:
  GET /slots: [slots]
  "*": []
response:
  headers:
    X-RateLimit-Limit: "{slots.limit}"
    X-RateLimit-Remaining: "{slots.remaining}"
