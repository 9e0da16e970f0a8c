domain: draining
fixed_windows: false
descriptors:
  - {key: caller, rate_limit: {unit: day, requests_per_unit: 1000000}}
