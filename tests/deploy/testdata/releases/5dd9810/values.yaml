# docs/kubernetes.md explains how to use these values. A "peer" is an entry of "from" or "to" in a NetworkPolicy.

image:
  repository: "" # required
  tag: "" # required, except in a packaged chart, which knows its version. With a digest: "1.0.0@sha256:…"
  pullPolicy: IfNotPresent
  pullSecrets: [] # names

# Required: the text of the policy, as with --set-file policy=limits.yaml.
policy: ""

# For several applications: the name of each of weir's namespaces with the text of its file, as with --set-file policies.shop=shop.yaml.
# policy is then default.yaml, and may be just "version: 1". The first entry restarts the pods one at a time; further ones restart none.
policies: {}

# Remove one node at a time. 0 stops the cluster, and keeps its volumes.
replicas: 3

# Pod 0 holds all counts, so that a request takes one round trip. size.buckets must then fit every count of the cluster.
# The first three pods get a Service each, for clients. A certificate in tls.existingSecret needs these names, too.
# These Services stay until you delete them, even without a primary.
# Once all clients ask the chart's main Service again, delete them: kubectl delete service weir-0 weir-1 weir-2. Move the clients
# beforehand if Argo CD or another tool prunes objects. To return to a primary, use helm upgrade: Helm 3 refuses such a rollback
# while the Services exist. Volumes do not grow when you set this.
primary: false

# The name of your own Secret. Without it, the first installation generates one, except under Argo CD or helm template.
# It has these keys:
#   secret          the output of "weir secret new"; required
#   tokens          the tokens file; required
#   decide-token    a token of that role alone, for its clients and "helm test"
#   metrics-token   the same, for the PodMonitor. A generated Secret also has overrides-token, support-token and admin-token,
#                   and a token such as decide-shop-token for each entry that policies has at the first installation
#   webhook-secret  signs notices; required with a webhook
existingSecret: ""

# A customer takes 1,100 bytes of memory and 1,200 of disk, with one monthly quota and an override; count it twice if it has two
# quotas. A count takes 77 and 120 bytes. Counts may fill half of a node's memory, and customers get the other half, less 128 MiB. A
# pod has at least 1 GiB of each.
size:
  customers: 100000 # with an override or a reported quota, in the whole cluster; at most 900,000
  # Keys that clients can invent, such as params and addresses, get only about half of the capacity. So count each of them twice.
  buckets: 1000000 # live ones on each node, copies included, while another node is down
  cpu: "1" # a request
  cpuLimit: "" # for all pods, if the namespace demands or defaults one; at least cpu. A throttled node answers late
  memoryMiB: 0 # 0: calculated from customers and buckets
  diskGiB: 0 # the same
  storageClass: "" # default: that of the cluster

api:
  # Peers that may reach port 8080. Default: all pods of the namespace, or none with envoyGateway.
  from: []
  # PreferSameZone (PreferClose before Kubernetes 1.34) keeps the calls of API servers in their zone. Nodes still forward across zones.
  # A zone's nodes then get all its calls, however many, and a call that one of them fails is repeated in the same zone.
  trafficDistribution: ""

admin:
  from: [] # peers that may reach port 8081, such as a billing system, or the proxy in front of the status page
  hosts: [] # host names under which they reach it, beside those of the Service

# The chart works in a namespace that denies all traffic by default. If your clients and gateways are restricted in that way, give them
# an egress rule for weir.
networkPolicy:
  enabled: true
  egress: [] # further rules for nodes, backups and "helm test", such as one for a collector of traces

# A network policy cannot name a host. So nodes may connect to the URL's port at any address, and to the namespace of a Service that
# the URL names.
webhook:
  url: ""
  existingSecret: "" # instead of url: a Secret with the key "url", if the URL is confidential
  port: 443 # the port of that URL

# Your own certificate needs the DNS names of the Services NAME and NAME-admin, and the URI weir:NAME.NAMESPACE. NAME is the name of the
# chart's main Service, such as weir.
tls:
  enabled: false # for all ports, with certificates of cert-manager
  existingSecret: "" # or with yours: tls.crt, tls.key and ca.crt

# Forward-auth for any proxy. istio and envoyGateway imply it.
forwardAuth:
  enabled: false

# weir's pods stay out of an ambient mesh, so their clients call them directly. The mesh would tunnel all their traffic through port
# 15008, and a network policy that opens it opens every port. Sidecars are not affected.
# For a gateway in the root namespace, the network policy admits matching pods of all namespaces. If you also set envoyGateway, name
# the gateway's own namespace where you can: every admitted pod may then use forward auth without a token.
# With Istio's chart "gateway", the label is the release name without "istio-". For the release and namespace istio-ingress:
#   istio:
#     enabled: true
#     namespace: istio-ingress
#     selector: {istio: ingress}
istio:
  enabled: false
  namespace: istio-system # of the gateway
  selector: {} # the labels of its pods; default {istio: ingressgateway}
  rootNamespace: istio-system # meshConfig.rootNamespace. A policy there applies to gateways in all namespaces
  skipGatewayCheck: false # true if Helm may not list pods. An installation does so to warn when the selector matches none
  provider: weir # the name in meshConfig.extensionProviders

# Needs Envoy Gateway 1.6 or later. Prefer 1.7 or later: 1.6 also retries after a reset or a 5xx, so a request can count six times.
# After two failures in a row, the gateway avoids a node, at first for five seconds.
# With mergeGateways, its pods have the label of the GatewayClass instead of the Gateway's. Admit them like this, for the class eg:
#   api:
#     from:
#       - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: envoy-gateway-system}}
#         podSelector: {matchLabels: {gateway.envoyproxy.io/owning-gatewayclass: eg}}
envoyGateway:
  enabled: false
  gateway: "" # required: the name of the Gateway
  namespace: "" # of the Gateway; default: that of the release
  proxyNamespace: envoy-gateway-system # of its pods
  policy: "" # the entry of policies that limits the Gateway. Set it in a later upgrade, once all nodes have that entry
  headers: [] # further request headers for weir, as in the policy's forward_auth
  failOpen: false
  statusOnError: 0 # if no node answers. Set 503 with Envoy Gateway 1.8 or later; older ones lack the field. 0: an empty 403

# Envoy's rate limit protocol, at port 8082.
envoy:
  limits: {} # file names and their text, in the YAML of envoyproxy/ratelimit
  from: [] # the peers that are your gateways

monitoring:
  podMonitor: false
  rules: false # a PrometheusRule with the alerts; needs podMonitor
  labels: {} # for both, if your Prometheus selects them by a label
  dashboard: false # a ConfigMap with the label grafana_dashboard, for Grafana's sidecar
  from: # Prometheus, in any namespace
    - namespaceSelector: {}
      podSelector:
        matchLabels: {app.kubernetes.io/name: prometheus}

# A backup's job may run for an hour. With monitoring.rules and kube-state-metrics, the alert WeirBackupFailed fires if a backup has not
# succeeded 70 minutes after it was due.
backup:
  claim: "" # the name of your PersistentVolumeClaim; turns backups on
  schedule: "0 3 * * *"
  suspend: false

# Further variables for the nodes, such as WEIR_LOG_LEVEL: debug. They replace those of the chart.
env: {}

# Merged into the spec of the nodes' pods, as for a service account, variables from Secrets or further volumes.
# Mappings are merged. Containers, variables, volumes, mounts, ports and pull secrets are added, or replace the entry with the same
# name (for mounts, the same path). Any other list replaces that of the chart. GOMEMLIMIT follows a memory limit that you set here.
# The pods for the policy check, backups and "helm test" take only serviceAccountName. Create that account before you install.
# For example:
#   podSpec:
#     serviceAccountName: limits
#     containers:
#       - name: weir
#         env:
#           - {name: OTEL_EXPORTER_OTLP_HEADERS, valueFrom: {secretKeyRef: {name: tracing, key: headers}}}
#         volumeMounts:
#           - {name: company-ca, mountPath: /etc/ssl/company}
#     volumes:
#       - {name: company-ca, configMap: {name: company-ca}}
podSpec: {}

# For OpenShift, which assigns user and group IDs itself. Otherwise all pods run as 65532, because they need an fsGroup to read their Secret.
omitUserIDs: false

# Two nodes on one machine would lose both copies of a bucket with it. Turn this off to try weir on a single machine.
onePerMachine: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {} # for all pods: nodes, jobs and "helm test"
podAnnotations: {} # likewise. A job never ends beside an injected sidecar, unless that is a native one
terminationGracePeriodSeconds: 30 # more than WEIR_DRAIN_TIMEOUT
probeTimeoutSeconds: 0 # for slow machines; 0: between 1 and 5, by probe
clusterDomain: cluster.local

test:
  image: curlimages/curl:8.11.1 # for "helm test": any image with sh and curl
