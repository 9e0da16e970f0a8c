{{- /* The CronJob for restores never runs by itself. It is the template for "kubectl create job --from". */}}
{{- if .Values.backup.claim }}
{{- $name := include "weir.name" . }}
{{- $labels := include "weir.labels" (list . "backup") }}
{{- range $command := list "backup" "restore" }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-{{ $command }}
  labels: {{ $labels }}
spec:
  schedule: {{ quote $.Values.backup.schedule }}
  suspend: {{ or (eq $command "restore") $.Values.backup.suspend }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3600 # a job that hangs would block all later ones
      template:
        metadata:
          labels: {{ include "weir.podLabels" (list $ "backup" dict) }}
          {{- with $.Values.podAnnotations }}
          annotations: {{ toJson . }}
          {{- end }}
        spec:
          restartPolicy: Never
          {{- include "weir.pod" $ | nindent 10 }}
          containers:
            - name: {{ $command }}
              {{- include "weir.container" $ | nindent 14 }}
              {{- include "weir.small" $ | nindent 14 }}
              args:
                - {{ $command }}
                - /backup/weir.backup
                - --admin={{ include "weir.scheme" $ }}://{{ $name }}-admin:8081
                - --token-file=/etc/weir/token
                - --by={{ $name }}-{{ $command }}
                {{- if $.Values.tls.enabled }}
                - --ca=/etc/weir/ca.crt
                {{- end }}
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                - {name: backup, mountPath: /backup}
                - {name: credentials, mountPath: /etc/weir, readOnly: true}
          volumes:
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote $.Values.backup.claim }}}
            {{- include "weir.credentials" (list $ "tokens") | nindent 12 }}
{{- end }}
{{- end }}
