version: 1
buckets:
  one: { limit: 1, hold: 1h, wait: 10m }
  two: { limit: 2, hold: 1h, wait: 10m }
routes:
  POST /one: [one]
  POST /two: [two]
