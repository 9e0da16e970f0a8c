{{- /* It spends a limit of its own through the Service, so it works with every policy and touches no customer. */ -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "weir.name" . }}-test
  labels: {{ include "weir.podLabels" (list . "test" dict) }}
  annotations: {{ merge (dict "helm.sh/hook" "test") .Values.podAnnotations | toJson }}
spec:
  restartPolicy: Never
  {{- include "weir.pod" . | nindent 2 }}
  containers:
    - name: test
      image: {{ quote .Values.test.image }}
      {{- include "weir.restricted" . | nindent 6 }}
      {{- include "weir.small" . | nindent 6 }}
      env:
        - {name: URL, value: "{{ include "weir.scheme" . }}://{{ include "weir.name" . }}:8080/v1/check"}
        - {name: KEY, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        {{- if .Values.tls.enabled }}
        - {name: CURL_CA_BUNDLE, value: /etc/weir/ca.crt}
        {{- end }}
      command:
        - sh
        - -ec
        - |
          token=$(cat /etc/weir/token)
          for allowed in true true false; do
            answer=$(curl -sS -m 30 --retry 5 --retry-connrefused "$URL" -H "Authorization: Bearer $token" \
              -H 'Content-Type: application/json' -d '{"checks": [{"key": "helm-test-'"$KEY"'", "limit": 2, "window": "1h"}]}')
            echo "$answer"
            case $answer in
              "{\"allowed\":$allowed,"*'"degraded":false'*) ;;
              *) echo "want allowed: $allowed, degraded: false"; exit 1 ;;
            esac
          done
          echo "weir has allowed two requests, and refused the third"
      volumeMounts:
        - {name: credentials, mountPath: /etc/weir, readOnly: true}
  volumes:
    {{- include "weir.credentials" (list . "decide-token") | nindent 4 }}
