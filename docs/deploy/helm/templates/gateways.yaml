{{- $name := include "weir.name" . }}
{{- if .Values.istio.enabled }}
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: {{ include "weir.cluster" . }}
  namespace: {{ quote .Values.istio.namespace }}
  labels: {{ include "weir.nodes" . }}
spec:
  selector:
    matchLabels: {{ include "weir.istioGateway" . }}
  action: CUSTOM
  provider: {name: {{ quote .Values.istio.provider }}}
  rules: [{}] # every request
{{- end }}

{{- with .Values.envoyGateway }}
{{- if .enabled }}
{{- $namespace := .namespace | default $.Release.Namespace }}
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata:
  name: {{ include "weir.cluster" $ }}
  namespace: {{ quote $namespace }}
  labels: {{ include "weir.nodes" $ }}
spec:
  targetRefs:
    - {group: gateway.networking.k8s.io, kind: Gateway, name: {{ required "set envoyGateway.gateway to the name of your Gateway" .gateway | quote }}}
  extAuth:
    failOpen: {{ .failOpen }}
    {{- with .statusOnError }}
    statusOnError: {{ . }}
    {{- end }}
    timeout: 5s
    headersToExtAuth: {{ concat (list "x-forwarded-for" "accept-language") .headers | toJson }}
    http:
      path: {{ with .policy }}/ns/{{ . }}{{ end }}/v1/forward-auth
      backendRefs:
        - {name: {{ $name }}, namespace: {{ quote $.Release.Namespace }}, port: 8080}
      backendSettings:
        loadBalancer: {type: RoundRobin} # the default prefers idle nodes, so a retry would often choose the dead one again
        # Envoy takes a full breaker for a failure of weir, and one client can fill the default of 1,024.
        circuitBreaker: {maxPendingRequests: 100000, maxParallelRequests: 100000, maxParallelRetries: 100000}
        timeout:
          tcp: {connectTimeout: 250ms} # a dead machine does not refuse connections
          http: {connectionIdleTimeout: 60s} # close them before weir does
        retry:
          numRetries: 5
          retryOn: {triggers: [connect-failure]} # the node has not seen the request, so it cannot count twice
          perRetry:
            backOff: {baseInterval: 1ms, maxInterval: 5s} # Envoy also uses maxInterval as the timeout of each try
        healthCheck:
          passive: {consecutive5XxErrors: 2, maxEjectionPercent: 50, baseEjectionTime: 5s} # counts failed connections and timeouts, too
{{- if ne $namespace $.Release.Namespace }}
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata:
  name: {{ $name }}
  labels: {{ include "weir.nodes" $ }}
spec:
  from: [{group: gateway.envoyproxy.io, kind: SecurityPolicy, namespace: {{ quote $namespace }}}]
  to: [{group: "", kind: Service, name: {{ $name }}}]
{{- end }}
{{- end }}
{{- end }}
