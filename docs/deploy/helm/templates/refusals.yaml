{{- /* Values that would lose counts, or have no effect. This file renders nothing. */}}

{{- /* Not empty if the nodes call each other with TLS. The argument is the spec of their pod. */}}
{{- define "weir.callsWithTLS" -}}
{{- range (first .containers).env }}{{ if eq .name "WEIR_TLS_CA" }}true{{ end }}{{ end -}}
{{- end }}

{{- define "weir.tlsSteps" -}}
nodes with and without TLS cannot call each other, so replacing them one by one would refill quotas. To keep the counts:
  1. upgrade with replicas=0 and the old tls values; weir does not answer until step 3
  2. wait until the pods are gone: kubectl -n {{ .Release.Namespace }} wait --for=delete pod --timeout=5m -l app.kubernetes.io/instance={{ .Release.Name }},app.kubernetes.io/component=node
  3. upgrade with the new tls values and the old number of replicas
{{- end }}

{{- $v := .Values }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "weir.name" .) }}
  {{- $next := sub .spec.replicas 1 }}
  {{- if and $v.replicas (lt (int64 $v.replicas) $next) }}
    {{- fail (printf "%v nodes run, and removing several at once can lose counts; set replicas to %d first" .spec.replicas $next) }}
  {{- end }}
  {{- $hasPods := or .spec.replicas .status.replicas }}
  {{- $hadTLS := include "weir.callsWithTLS" .spec.template.spec }}
  {{- $getsTLS := include "weir.nodeSpec" $ | fromYaml | include "weir.callsWithTLS" }}
  {{- if and $hasPods (ne $hadTLS $getsTLS) }}
    {{- fail (include "weir.tlsSteps" $) }}
  {{- end }}
{{- end }}
{{- $namespaces := include "weir.namespaces" . | splitList " " | compact }}
{{- if has "default" $namespaces }}
  {{- fail "policies.default: give default.yaml as the value policy" }}
{{- end }}
{{- range $name, $text := $v.policies }}
  {{- if and (kindIs "string" $text) (not (regexMatch "^[a-z][a-z0-9_-]{0,31}$" $name)) }}
    {{- fail (printf "policies: %q is no name of a namespace; write up to 32 lower-case letters, digits, - and _, begin with a letter, and leave out .yaml" $name) }}
  {{- end }}
{{- end }}
{{- with $v.envoyGateway.policy }}
  {{- if not (has . $namespaces) }}
    {{- fail (printf "envoyGateway.policy: policies has no entry %q" .) }}
  {{- end }}
{{- end }}
{{- if and $v.webhook.url $v.webhook.existingSecret }}
  {{- fail "set either webhook.url or webhook.existingSecret" }}
{{- end }}
{{- if and $v.tls.existingSecret (not $v.tls.enabled) }}
  {{- fail "tls.existingSecret needs tls.enabled" }}
{{- end }}
{{- if and $v.monitoring.rules (not $v.monitoring.podMonitor) }}
  {{- fail "monitoring.rules needs monitoring.podMonitor, because the alerts select its job" }}
{{- end }}
{{- if and $v.envoy.limits $v.networkPolicy.enabled (not $v.envoy.from) }}
  {{- fail "no gateway could reach envoy.limits; name your gateways in envoy.from" }}
{{- end }}
{{- if and $v.envoyGateway.enabled (not $v.networkPolicy.enabled) }}
  {{- fail "envoyGateway needs networkPolicy.enabled: the gateway sends no token, so only the network policy keeps others out" }}
{{- end }}
{{- if and $v.tls.enabled (or $v.istio.enabled $v.envoyGateway.enabled) }}
  {{- fail "istio and envoyGateway call weir without TLS; turn tls.enabled off, or set forwardAuth.enabled and configure the gateway yourself" }}
{{- end }}
