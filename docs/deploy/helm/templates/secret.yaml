{{- /*
The Secret is a hook, and so no part of the release: no upgrade, rollback or uninstallation touches it.
*/}}
{{- $name := include "weir.name" . }}
{{- if not (or .Values.existingSecret (lookup "v1" "Secret" .Release.Namespace $name)) }}
{{- if not (lookup "v1" "Secret" .Release.Namespace "") }}{{/* a cluster answers with a list, even an empty one */}}
  {{- fail (printf "this rendering does not see the cluster, as under Argo CD or helm template, so each one would have new keys. Set existingSecret to the Secret that is in use, which is %s if the chart has generated it. For a new installation, create one as values.yaml says" $name) }}
{{- end }}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "state-%s-0" $name) }}
  {{- fail (printf "the volumes of %s exist, but their Secret does not; restore it, set existingSecret, or delete the volumes to start empty" $name) }}
{{- end }}
{{- $tokens := dict }}
{{- range list "decide" "metrics" "overrides" "support" "admin" }}
  {{- $_ := set $tokens . (randAlphaNum 43) }}
{{- end }}
{{- range include "weir.namespaces" . | splitList " " | compact }}
  {{- $_ := set $tokens (print "decide:" .) (randAlphaNum 43) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ include "weir.nodes" . }}
  annotations: {helm.sh/hook: "pre-install,pre-upgrade", helm.sh/hook-weight: "-2"}
stringData:
  secret: |
    hash-key: {{ randBytes 32 | sha256sum | trunc 32 }}
    key: {{ randBytes 32 | sha256sum }}
  tokens: |
    {{- range $role, $token := $tokens }}
    {{ $role }} {{ $token }}
    {{- end }}
  {{- range $role, $token := $tokens }}
  {{ replace ":" "-" $role }}-token: {{ quote $token }}
  {{- end }}
  webhook-secret: whsec_{{ randBytes 32 }}
{{- end }}
