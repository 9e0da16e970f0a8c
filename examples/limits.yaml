version: 1
buckets:
  user:    {limit: 100, window: 1m, flags: {PRO: 1000}}  # each caller, by plan
  monthly: {limit: 5000, period: month, key: [params.org], status: 402, report: true, refund_on: [4xx, 5xx]}
  exports: {limit: 2, hold: 5m, key: [params.org]}       # concurrent requests
  resend:  {limit: 1, window: 30s}
routes:
  GET /orgs/:org/search: [user, monthly]
  POST /orgs/:org/exports: [user, exports]
  POST /resend-code: [resend]
  "*": [user]                                            # all other routes
response: {headers: always}
