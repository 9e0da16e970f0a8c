# The policy for forward auth and weir proxy. Their answers name no bucket, so each bucket has a limit of its own, which a header shows.
version: 1
buckets:
  plain:    {limit: 1000000000, window: 366d}
  orders:   {limit: 999999999, window: 366d}
  refunded: {limit: 10, period: month, refund_on: [5xx]}
  spent:    {limit: 1, window: 366d}
routes:
  GET /plain: [plain]
  GET /shops/:shop/orders: [orders]
  GET /refunded: [refunded]
  GET /spent: [spent]
  "*": []
response: {headers: always}
