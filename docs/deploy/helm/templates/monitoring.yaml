{{- $name := include "weir.name" . }}
{{- $job := include "weir.cluster" . }}
{{- $labels := merge (include "weir.nodes" . | fromJson) .Values.monitoring.labels | toJson }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ include "weir.nodes" . }}
  podMetricsEndpoints:
    - port: admin
      interval: 15s # the alerts need 30s or less
      relabelings:
        - {action: labeldrop, regex: endpoint} # the operator's label would rename weir's to exported_endpoint
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
      authorization:
        credentials: {name: {{ include "weir.secret" . | quote }}, key: metrics-token}
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        ca: {secret: {name: {{ include "weir.tlsSecret" . | quote }}, key: ca.crt}}
        serverName: {{ $name }}
      {{- end }}
{{- end }}

{{- if .Values.monitoring.rules }}
{{- /* Each metric selects the job of this release, so that the rules of two releases do not report each other's faults. */}}
{{- $alerts := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- range $alerts.groups }}
  {{- range .rules }}
    {{- $expr := regexReplaceAll "(weir_\\w+)([^\\w{]|$)" .expr "${1}{}${2}" }}
    {{- $expr = regexReplaceAll "(weir_\\w+)\\{" $expr "${1}{job=\"weir\"," | replace ",}" "}" }}
    {{- $_ := set . "expr" (replace "job=\"weir\"" (printf "job=%q" $job) $expr) }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}

{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ include "weir.nodes" . | fromJson | merge (dict "grafana_dashboard" "1") | toJson }}
data:
  weir.json: {{ .Files.Get "files/grafana.json" | toJson }}
{{- end }}
