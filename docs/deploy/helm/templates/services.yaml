{{- $name := include "weir.name" . }}
{{- $nodes := include "weir.nodes" . -}}
# API servers and gateways use this service.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ $nodes }}
spec:
  selector: {{ $nodes }}
  {{- with .Values.api.trafficDistribution }}
  trafficDistribution: {{ . }}
  {{- end }}
  ports:
    {{- if .Values.envoy.limits }}
    - {name: grpc, port: 8082, targetPort: grpc} # Istio reads the protocol from the name
    {{- end }}
    - {name: {{ include "weir.scheme" . }}, port: 8080, targetPort: http}
---
# Billing systems, backups and the status page use this one.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-admin
  labels: {{ $nodes }}
spec:
  selector: {{ $nodes }}
  ports:
    - {name: {{ include "weir.scheme" . }}, port: 8081, targetPort: admin}
---
# Nodes find each other by this name. They need it before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{ $nodes }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $nodes }}
  ports:
    - {name: gossip, port: 7946, targetPort: gossip}
    - {name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP}
    - {name: rpc, port: 7947, targetPort: rpc}
{{- if .Values.primary }}
{{- range until 3 }}
---
# Clients need an address of the primary, and others that never lead to it. These names stay while the cluster is scaled.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ . }}
  labels: {{ $nodes }}
  annotations: {helm.sh/resource-policy: keep} # clients still use it when there is no primary any more
spec:
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}-{{ . }}}
  ports:
    - {name: {{ include "weir.scheme" $ }}, port: 8080, targetPort: http}
{{- end }}
{{- end }}
