{{/* This alert exists only in the chart, because it needs the CronJob. Its metrics come from kube-state-metrics. */}}
{{- define "weir.backupAlert" -}}
{{- $cronJob := print (include "weir.name" .) "-backup" -}}
{{- $selector := printf "{namespace=%q, cronjob=%q}" .Release.Namespace $cronJob -}}
name: weir-backup
rules:
  - alert: WeirBackupFailed
    expr: max(kube_cronjob_status_last_schedule_time{{ $selector }}) > (max(kube_cronjob_status_last_successful_time{{ $selector }}) or vector(0))
    for: 70m # a job may run for an hour
    labels: {severity: warning, job: {{ include "weir.cluster" . | quote }}, namespace: {{ quote .Release.Namespace }}}
    annotations:
      summary: "the last backup of {{ include "weir.cluster" . }} has failed"
      description: "Read the log of the last job of the CronJob {{ $cronJob }}. If it has no pod, kubectl describe job says why. The alert ends when a backup succeeds."
{{- end }}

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
    {{- $expr := regexReplaceAll "(weir_[\\w:]+)([^\\w:{]|$)" .expr "${1}{}${2}" }}
    {{- $expr = regexReplaceAll "(weir_[\\w:]+)\\{" $expr "${1}{job=\"weir\"," | replace ",}" "}" }}
    {{- $_ := set . "expr" (replace "job=\"weir\"" (printf "job=%q" $job) $expr) }}
  {{- end }}
{{- end }}
{{- if .Values.backup.claim }}
  {{- $_ := set $alerts "groups" (append $alerts.groups (include "weir.backupAlert" . | fromYaml)) }}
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
