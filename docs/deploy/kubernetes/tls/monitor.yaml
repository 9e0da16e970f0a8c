- {op: add, path: /spec/podMetricsEndpoints/0/scheme, value: https}
- op: add
  path: /spec/podMetricsEndpoints/0/tlsConfig
  value:
    ca: {secret: {name: weir-tls, key: ca.crt}}
    serverName: weir
