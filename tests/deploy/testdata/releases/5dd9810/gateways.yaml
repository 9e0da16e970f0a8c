# All other optional parts.
image: {pullSecrets: [registry]}
existingSecret: mine
size: {customers: 1000000, cpu: 0.5, storageClass: fast}
api: {from: [{podSelector: {matchLabels: {app: shop}}}]}
admin: {from: [{podSelector: {matchLabels: {app: billing}}}], hosts: [limits.example.com]}
networkPolicy: {egress: [{ports: [{port: 4318}]}]}
webhook: {url: "http://billing/weir"}
istio: {enabled: true, namespace: gateways, rootNamespace: mesh, skipGatewayCheck: true}
envoyGateway: {enabled: true, gateway: public, namespace: gateways, headers: [x-org-id], statusOnError: 503}
monitoring: {podMonitor: true, rules: true, dashboard: true, labels: {release: prometheus}}
backup: {claim: backups}
env: {WEIR_MAX_BUCKETS: 5000000, WEIR_AVAILABILITY_ZONE: a}
nodeSelector: {pool: limits}
tolerations: [{operator: Exists}]
podLabels: {team: api}
podAnnotations: {note: text}
omitUserIDs: true
podSpec:
  containers: [{name: weir, envFrom: [{secretRef: {name: settings}}], volumeMounts: [{name: scratch, mountPath: /scratch}]}]
  volumes: [{name: scratch, emptyDir: {}}]
