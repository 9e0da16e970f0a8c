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
    timeout: 2s
    headersToExtAuth: {{ concat (list "x-forwarded-for" "accept-language") .headers | toJson }}
    http:
      path: /v1/forward-auth
      backendRefs:
        - {name: {{ $name }}, namespace: {{ quote $.Release.Namespace }}, port: 8080}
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
