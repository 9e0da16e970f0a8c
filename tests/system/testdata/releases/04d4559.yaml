# The policy of the programs for release 04d4559. They use what it added to 5671c91.
version: 1
buckets:
  monthly: {limit: 1000, period: month, counts: cost, key: [params.org], flags: {PRO: 5000}, report: true, notify: [50%]}
  codes: {limit: 2, fixed: 10h, key: [params.org]}
  batch: {limit: 2, rolling: 20h, key: [params.org]}
  sms: {limit: 1, window: 10h, wait: 15h, key: [params.org]}
routes:
  POST /chat: [monthly]
  "*": []
