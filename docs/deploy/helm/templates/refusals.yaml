{{- /* Values that would lose counts, or have no effect. This file renders nothing. */}}
{{- $v := .Values }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "weir.name" .) }}
  {{- $next := sub .spec.replicas 1 }}
  {{- if and $v.replicas (lt (int64 $v.replicas) $next) }}
    {{- fail (printf "%v nodes run, and removing several at once can lose counts; set replicas to %d first" .spec.replicas $next) }}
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
