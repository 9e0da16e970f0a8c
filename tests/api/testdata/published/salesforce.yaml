# Salesforce's published limits. The requests that licences add are overrides. The limit on long requests is
# missing, because a request takes its slot at once, not after 20 seconds.
version: 1
mode: all
buckets:
  api: {limit: 100_000, rolling: 24h, key: [account]}
  batches: {limit: 15_000, rolling: 24h, key: [account]}
routes:
  POST /async/job/:id/batch: [api, batches]
  PUT /data/jobs/ingest/:id/batches: [api, batches]
  ANY /data/*: [api]
response:
  headers: {Sforce-Limit-Info: "api-usage={api.used}/{api.limit}"}
  refusal: {status: 403, body: [{errorCode: REQUEST_LIMIT_EXCEEDED}]}
