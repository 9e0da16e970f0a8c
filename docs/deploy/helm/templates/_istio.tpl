{{/* The labels of the gateway's pods. */}}
{{- define "weir.istioGateway" -}}
{{ .Values.istio.selector | default (dict "istio" "ingressgateway") | toJson }}
{{- end }}

{{/* Not empty if the AuthorizationPolicy is in Istio's root namespace, and so applies in all namespaces. */}}
{{- define "weir.istioIsMeshWide" -}}
{{- if eq .Values.istio.namespace (.Values.istio.rootNamespace | default "istio-system") }}true{{ end -}}
{{- end }}

{{/*
Not empty if Helm sees a cluster, and no pod of a namespace has the gateway's labels. The argument is a list of the
context and the namespace, or "" for all.
*/}}
{{- define "weir.lacksIstioGateway" -}}
{{- $selector := include "weir.istioGateway" (first .) | fromJson -}}
{{- with lookup "v1" "Pod" (last .) "" -}}
  {{- $found := false -}}
  {{- range .items -}}
    {{- $labels := .metadata.labels | default dict -}}
    {{- $matches := true -}}
    {{- range $key, $value := $selector -}}
      {{- $matches = and $matches (eq (get $labels $key) $value) -}}
    {{- end -}}
    {{- $found = or $found $matches -}}
  {{- end -}}
  {{- if not $found }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* Not empty if the AuthorizationPolicy applies to no pod. Listing all pods needs more rights, so it comes last. */}}
{{- define "weir.istioSelectsNothing" -}}
{{- $lacks := include "weir.lacksIstioGateway" (list . .Values.istio.namespace) -}}
{{- if and $lacks (include "weir.istioIsMeshWide" .) -}}
  {{- $lacks = include "weir.lacksIstioGateway" (list . "") -}}
{{- end -}}
{{ $lacks }}
{{- end }}
