{{- define "weir.namespace" -}}
namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}}
{{- end }}

{{/* The egress rules that every pod with a network policy needs. */}}
{{- define "weir.clusterEgress" -}}
- ports: [{port: 15012, protocol: TCP}] # istiod, without which a sidecar of Istio does not start
  to:
    - namespaceSelector: {}
      podSelector: {matchLabels: {app: istiod}}
# DNS. On OpenShift its pods listen at 5353
- ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}, {port: 5353, protocol: TCP}, {port: 5353, protocol: UDP}]
{{- end }}

{{- $v := .Values }}
{{- $nodes := include "weir.nodes" . }}
{{- if $v.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "weir.name" . }}
  labels: {{ $nodes }}
spec:
  podSelector:
    matchLabels: {{ $nodes }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 8080, protocol: TCP}]
      from:
        - podSelector: {matchLabels: {{ include "weir.labels" (list . "test") }}}
        {{- range $v.api.from }}
        - {{ toJson . }}
        {{- end }}
        {{- if not (or $v.api.from $v.envoyGateway.enabled) }}
        - podSelector: {}
        {{- end }}
        {{- if $v.istio.enabled }}
        - podSelector: {matchLabels: {{ include "weir.istioGateway" . }}}
          {{- if include "weir.istioIsMeshWide" . }}
          namespaceSelector: {}
          {{- else }}
          {{ include "weir.namespace" $v.istio.namespace }}
          {{- end }}
        {{- end }}
        {{- if $v.envoyGateway.enabled }}
        - {{ include "weir.namespace" $v.envoyGateway.proxyNamespace }}
          podSelector:
            matchLabels:
              gateway.envoyproxy.io/owning-gateway-name: {{ quote $v.envoyGateway.gateway }}
              gateway.envoyproxy.io/owning-gateway-namespace: {{ $v.envoyGateway.namespace | default .Release.Namespace | quote }}
        {{- end }}
    - ports: [{port: 8081, protocol: TCP}] # operators use kubectl, which needs no rule
      from:
        - podSelector: {matchLabels: {{ include "weir.labels" (list . "backup") }}}
        {{- range concat $v.monitoring.from $v.admin.from }}
        - {{ toJson . }}
        {{- end }}
    {{- if $v.envoy.limits }}
    - ports: [{port: 8082, protocol: TCP}]
      from: {{ toJson $v.envoy.from }}
    {{- end }}
    - ports: [{port: 7946, protocol: TCP}, {port: 7946, protocol: UDP}, {port: 7947, protocol: TCP}]
      from:
        - podSelector: {matchLabels: {{ $nodes }}}
  egress:
    - ports: [{port: 7946, protocol: TCP}, {port: 7946, protocol: UDP}, {port: 7947, protocol: TCP}]
      to:
        - podSelector: {matchLabels: {{ $nodes }}}
    {{- include "weir.clusterEgress" . | nindent 4 }}
    {{- if $v.webhook.existingSecret }}
    - ports: [{port: {{ $v.webhook.port }}, protocol: TCP}]
    {{- end }}
    {{- with $v.webhook.url }}
    {{- $url := urlParse . }}
    {{- $port := regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default (eq $url.scheme "https" | ternary 443 80) }}
    - ports: [{port: {{ $port }}, protocol: TCP}] # the webhook. A network policy cannot name a host
    {{- /* The pods of a Service may listen at another port than the URL has. So open their namespace. */}}
    {{- if regexMatch "^[a-z][-a-z0-9]*(\\.[-a-z0-9]+(\\.svc(\\..*)?)?)?$" $url.hostname }}
    {{- $labels := append (splitList "." $url.hostname) $.Release.Namespace }}
    - to:
        - {{ include "weir.namespace" (index $labels 1) }}
    {{- end }}
    {{- end }}
    {{- range $v.networkPolicy.egress }}
    - {{ toJson . }}
    {{- end }}
---
# Backups and "helm test" must connect even if the namespace denies egress by default.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "weir.name" . }}-jobs
  labels: {{ $nodes }}
spec:
  podSelector:
    matchLabels: {{ omit (fromJson $nodes) "app.kubernetes.io/component" | toJson }}
    matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [backup, test]}]
  policyTypes: [Egress]
  egress:
    - ports: [{port: 8080, protocol: TCP}, {port: 8081, protocol: TCP}]
      to:
        - podSelector: {matchLabels: {{ $nodes }}}
    {{- include "weir.clusterEgress" . | nindent 4 }}
    {{- range $v.networkPolicy.egress }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
