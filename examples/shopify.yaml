# In the style of Shopify's Admin API. The account is the store.
version: 1
buckets:
  # A burst of 40, then 2 a second.
  rest:     {limit: 40, window: 20s, key: [account, application], flags: {PLUS: 400}}
  # 100 points a second; the burst is assumed. Take the requested cost, and refund the unused part.
  graphql:  {limit: 2000, window: 20s, key: [account, application], counts: cost, flags: {ADVANCED: 4000, PLUS: 20_000}}
  variants: {limit: 1000, window: 1d, key: [account], counts: costs.variants}
routes:
  POST /graphql.json: [graphql]
  POST /products.json: [rest, "variants?large_store"]
  "*": [rest]
response:
  headers: {X-Shopify-Shop-Api-Call-Limit: "{rest.used}/{rest.limit}"}
  refusal:
    body: {errors: Too many requests}
