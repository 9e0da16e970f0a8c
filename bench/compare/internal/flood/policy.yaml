# The README's request, and a limit that regains nothing during a trial.
version: 1
buckets:
  user:    {limit: 100, window: 1m, flags: {PRO: 1000}}
  monthly: {limit: 5000, period: month, key: [params.org], status: 402, report: true, refund_on: [4xx, 5xx]}
  scarce:  {limit: 5, window: 366d}
routes:
  GET /orgs/:org/search: [user, monthly]
  POST /scarce: [scarce]
response: {headers: always}
