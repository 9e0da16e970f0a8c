# In the style of Let's Encrypt. A refusal names the limit that ends last.
version: 1
buckets:
  address: {limit: 10, window: 3h, key: [ip64]}
  # An IPv6 /48, and here also an IPv4 /24.
  network: {limit: 500, window: 3h, key: [subnet]}
  orders:  {limit: 300, window: 3h, key: [account]}
  # A burst of 10, then 20 a second.
  nonces:  {limit: 10, window: 500ms, key: [ip64], status: 503}
routes:
  POST /acme/new-account: [address, network]
  POST /acme/new-order: ["orders?not_renewal"]
  GET /acme/new-nonce: [nonces]
  "*": []
response:
  headers: {}
  refusal:
    headers: {Content-Type: application/problem+json}
    body:
      type: "urn:ietf:params:acme:error:rateLimited"
      detail: "{bucket}: more than {limit}, retry in {retry_after} s"
      status: "{status}"
