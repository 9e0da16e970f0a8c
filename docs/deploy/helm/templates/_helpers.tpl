{{/* The name of the objects. A release name that does not suit a Service or a CronJob is replaced by its start and a hash. */}}
{{- define "weir.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-weir") (contains "weir" .Release.Name) -}}
{{- if regexMatch "^[a-z][-a-z0-9]{0,43}$" $name -}}
{{ $name }}
{{- else -}}
weir-{{ .Release.Name | replace "." "-" | trunc 30 }}-{{ sha256sum .Release.Name | trunc 8 }}
{{- end -}}
{{- end }}

{{/* The label of the cluster, and its job in Prometheus. */}}
{{- define "weir.cluster" -}}
{{ include "weir.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{- define "weir.secret" -}}
{{ .Values.existingSecret | default (include "weir.name" .) }}
{{- end }}

{{- define "weir.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "weir.name" .) "-tls") }}
{{- end }}

{{- define "weir.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{/* A string, number or boolean as a string. Helm itself prints the number 20261226 of a values file as 2.0261226e+07. */}}
{{- define "weir.string" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{/* Labels, as one line. The argument is a list of the context and the component. */}}
{{- define "weir.labels" -}}
{{ dict "app.kubernetes.io/name" "weir" "app.kubernetes.io/instance" (first .).Release.Name "app.kubernetes.io/component" (last .) | toJson }}
{{- end }}

{{/*
The labels of a pod. The argument is a list of the context, the component and labels that take precedence over podLabels.
Istio's ambient mode tunnels all traffic through port 15008, so a network policy could only open all ports or none.
*/}}
{{- define "weir.podLabels" -}}
{{- $labels := include "weir.labels" (initial .) | fromJson -}}
{{ merge $labels (last .) (first .).Values.podLabels (dict "istio.io/dataplane-mode" "none") | toJson }}
{{- end }}

{{- define "weir.nodes" -}}
{{ include "weir.labels" (list . "node") }}
{{- end }}

{{/* The names of a Service, separated by commas. The argument is a list of the context and the suffix of its name. */}}
{{- define "weir.hosts" -}}
{{- $ := first . -}}
{{- $name := print (include "weir.name" $) (last .) -}}
{{- $full := print $name "." $.Release.Namespace -}}
{{ $name }},{{ $full }},{{ $full }}.svc,{{ $full }}.svc.{{ $.Values.clusterDomain }}
{{- end }}

{{/*
Memory in MiB. A node gives half of it to buckets, 5.7 million in each GiB. The other half must hold the customers
and 128 MiB for the rest.
*/}}
{{- define "weir.memoryMiB" -}}
{{- $buckets := div (mul .Values.size.buckets 1024) 5700000 -}}
{{- $customers := add 128 (div (mul .Values.size.customers 1100) 1048576) -}}
{{ int .Values.size.memoryMiB | default (max 1024 $buckets (mul 2 $customers)) }}
{{- end }}

{{/* Disk in GiB: 120 bytes for a bucket and 1,200 for a customer, rounded up. */}}
{{- define "weir.diskGiB" -}}
{{- $bytes := add (mul .Values.size.buckets 120) (mul .Values.size.customers 1200) -}}
{{ int .Values.size.diskGiB | default (add1 (div $bytes 1073741824)) }}
{{- end }}

{{/* The size of the volumes. Kubernetes refuses to change it in a StatefulSet, so an upgrade keeps it. */}}
{{- define "weir.storage" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "weir.name" .) -}}
{{ (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- else -}}
{{ include "weir.diskGiB" . }}Gi
{{- end -}}
{{- end }}

{{/* The settings of every pod. */}}
{{- define "weir.pod" -}}
automountServiceAccountToken: false
{{- with (.Values.podSpec).serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
enableServiceLinks: false # they would set variables that begin with WEIR_, as settings do
securityContext:
  runAsNonRoot: true
  {{- if not .Values.omitUserIDs }}
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532 # may write to the volume, and read the secret
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "weir.restricted" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The settings of every container with weir's image. */}}
{{- define "weir.container" -}}
{{- $repository := required "set image.repository to your image of weir" .Values.image.repository -}}
{{- $tag := required "set image.tag to the version of your image" (.Values.image.tag | default .Chart.AppVersion) -}}
image: "{{ $repository }}:{{ include "weir.string" $tag }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{ include "weir.restricted" . }}
{{- end }}

{{/* The resources of a container that runs one command. */}}
{{- define "weir.small" -}}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits:
    memory: 256Mi
    {{- with .Values.size.cpuLimit }}
    cpu: {{ quote . }}
    {{- end }}
{{- end }}

{{/* The volume of a client of weir. The argument is a list of the context and the key of the Secret that it needs. */}}
{{- define "weir.credentials" -}}
{{- $ := first . -}}
- name: credentials
  projected:
    defaultMode: 0440
    sources:
      - secret: {name: {{ include "weir.secret" $ | quote }}, items: [{key: {{ last . }}, path: token}]}
      {{- if $.Values.tls.enabled }}
      - secret: {name: {{ include "weir.tlsSecret" $ | quote }}, items: [{key: ca.crt, path: ca.crt}]}
      {{- end }}
{{- end }}

{{- define "weir.policy" -}}
{{ required "set the policy, as with --set-file policy=limits.yaml; weir policy init prints one" .Values.policy | toJson }}
{{- end }}

{{/*
The names of weir's namespaces, separated by spaces. It is empty without policies. Helm keeps an entry that
"--set policies.NAME=null" has removed as null, so such entries do not count.
*/}}
{{- define "weir.namespaces" -}}
{{- $names := list -}}
{{- range $name, $text := .Values.policies -}}
  {{- if kindIs "string" $text -}}
    {{- $names = append $names $name -}}
  {{- end -}}
{{- end -}}
{{ join " " $names }}
{{- end }}

{{/* The files of the folder of policies, in JSON. */}}
{{- define "weir.policyFolder" -}}
{{- $files := dict "default.yaml" .Values.policy -}}
{{- range include "weir.namespaces" . | splitList " " -}}
  {{- $_ := set $files (print . ".yaml") (get $.Values.policies .) -}}
{{- end -}}
{{ toJson $files }}
{{- end }}
