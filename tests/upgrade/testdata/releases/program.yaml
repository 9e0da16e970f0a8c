# The policy of the programs in this folder.
version: 1
buckets:
  monthly: {limit: 1000, period: month, counts: cost, key: [params.org], flags: {PRO: 5000}, report: true}
  login:
    limit: 2
    window: 20h
    counts: cost
    key: [params.org]
    scope: shared
    block_for: [30h, 60h]
    exempt: [198.51.100.0/24]
    refusal: {status: 403, body: {error: "{params.org} is locked"}}
routes:
  POST /chat: [monthly]
  POST /login: [login]
  "*": []
