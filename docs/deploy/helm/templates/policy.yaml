{{- /* Nodes reload these files while they run, so a change restarts no pod. */ -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" . }}
  labels: {{ include "weir.nodes" . }}
data:
  policy.yaml: {{ include "weir.policy" . }}
{{- with .Values.envoy.limits }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" $ }}-envoy
  labels: {{ include "weir.nodes" $ }}
data: {{ toJson . }}
{{- end }}
