# Binance's published limits, without the bans that grow. Unlike there, the refusal of an order has Retry-After.
version: 1
mode: in_order # a refused order still counts as a request, and with its weight
buckets:
  weight: {limit: 6000, period: minute, key: [ip]}
  raw: {limit: 61_000, period: 5m, key: [ip]}
  orders: {limit: 100, period: 10s, key: [account], refusal: &order {body: {code: -1015}}}
  daily: {limit: 200_000, period: day, key: [account], refusal: *order}
routes:
  GET /depth: [raw, {weight: 250}]
  POST /order: [raw, weight, orders, daily]
response:
  headers: {X-MBX-USED-WEIGHT-1M: "{weight.used}", X-MBX-ORDER-COUNT-10S: "{orders.used}", X-MBX-ORDER-COUNT-1D: "{daily.used}"}
  refusal: {body: {code: -1003}}
