{{- /* The new image checks the new policy before anything else changes. If it fails, Helm prints its log. */}}
{{- $name := print (include "weir.name" .) "-check" }}
{{- $files := dict "policy" (dict "policy.yaml" .Values.policy) }}
{{- if include "weir.namespaces" . }}
  {{- $files = dict "policies" (include "weir.policyFolder" . | fromJson) }}
{{- end }}
{{- with .Values.envoy.limits }}
  {{- $_ := set $files "envoy" . }}
{{- end }}
{{- range $kind, $data := $files }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-{{ $kind }}
  labels: {{ include "weir.labels" (list $ "check") }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data: {{ toJson $data }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" (list . "check") }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels: {{ include "weir.podLabels" (list . "check" (dict "sidecar.istio.io/inject" "false")) }}
      annotations: {{ merge (dict "linkerd.io/inject" "disabled") .Values.podAnnotations | toJson }}
    spec:
      restartPolicy: Never
      {{- include "weir.pod" . | nindent 6 }}
      containers:
        {{- range $kind, $_ := $files }}
        - name: {{ $kind }}
          {{- include "weir.container" $ | nindent 10 }}
          {{- include "weir.small" $ | nindent 10 }}
          workingDir: /etc/weir
          args: [policy, check, {{ eq $kind "policy" | ternary "policy/policy.yaml" $kind }}]
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: {{ $kind }}, mountPath: /etc/weir/{{ $kind }}, readOnly: true}
        {{- end }}
      volumes:
        {{- range $kind, $_ := $files }}
        - name: {{ $kind }}
          configMap: {name: {{ $name }}-{{ $kind }}}
        {{- end }}
