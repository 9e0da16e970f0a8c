domain: shop
descriptors:
  - {key: remote_address, rate_limit: {unit: second, requests_per_unit: 50}}
