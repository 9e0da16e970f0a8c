version: 1
buckets:
  export: {limit: 2, window: 365d}
routes:
  POST /export: [export]
allowances:
  invite:
    sender: {kind: bucket, key: account, limit: 3, window: 365d}
