# The limits of both services, which count them in fixed windows by default. Comparisons never reach theirs.
domain: shop
descriptors:
  - {key: api_key, rate_limit: {unit: hour, requests_per_unit: 1000}}
  - {key: path, rate_limit: {unit: hour, requests_per_unit: 1000}}
  - {key: scarce, rate_limit: {unit: day, requests_per_unit: 50}}
