version: 1
buckets:
  export: {limit: 1, window: 1d}
routes:
  POST /export: [export]
