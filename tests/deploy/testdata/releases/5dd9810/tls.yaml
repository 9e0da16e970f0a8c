# What the optional parts for Kustomize turn on, and backups.
tls: {enabled: true}
envoy:
  limits: {limits.yaml: "domain: shop"}
  from: [{podSelector: {}}]
monitoring: {podMonitor: true}
backup: {claim: backups}
