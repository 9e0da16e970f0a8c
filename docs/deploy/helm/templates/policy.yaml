{{- /* Nodes reload these files while they run, so a change restarts no pod. */ -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" . }}
  labels: {{ include "weir.nodes" . }}
data:
  policy.yaml: {{ include "weir.policy" . }}
{{- /*
The folder is a second ConfigMap. Pods that have not restarted since the first entry of policies still read policy.yaml,
and in the folder that file would be a namespace.
*/}}
{{- if include "weir.namespaces" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" . }}-policies
  labels: {{ include "weir.nodes" . }}
data: {{ include "weir.policyFolder" . }}
{{- end }}
{{- with .Values.envoy.limits }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" $ }}-envoy
  labels: {{ include "weir.nodes" $ }}
data: {{ toJson . }}
{{- end }}
