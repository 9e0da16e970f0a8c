domain: fixed
fixed_windows: true # the default, but not in every build
descriptors:
  - {key: caller, rate_limit: {unit: day, requests_per_unit: 1000000}}
