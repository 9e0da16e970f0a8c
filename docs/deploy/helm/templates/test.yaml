{{- /* The commands that spend a limit at $URL until weir refuses. */ -}}
{{- define "weir.testSteps" -}}
for allowed in true true false; do
  answer=$(curl -sS -m 30 --retry 5 --retry-connrefused "$URL" -H "Authorization: Bearer $token" \
    -H 'Content-Type: application/json' -d '{"checks": [{"key": "helm-test-'"$KEY"'", "limit": 2, "window": "1h"}]}')
  echo "$answer"
  case $answer in
    "{\"allowed\":$allowed,"*'"degraded":false'*) ;;
    *) echo "want allowed: $allowed, degraded: false"; exit 1 ;;
  esac
done
{{- end }}

{{- /*
The pod spends a limit of its own through the Service, so it works with every policy and touches no customer. With policies,
it does so in each of weir's namespaces.
*/}}
{{- $api := print (include "weir.scheme" .) "://" (include "weir.name" .) ":8080" }}
{{- $namespaces := include "weir.namespaces" . -}}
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
        {{- if $namespaces }}
        - {name: API, value: "{{ $api }}"}
        {{- else }}
        - {name: URL, value: "{{ $api }}/v1/check"}
        {{- end }}
        - {name: KEY, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        {{- if .Values.tls.enabled }}
        - {name: CURL_CA_BUNDLE, value: /etc/weir/ca.crt}
        {{- end }}
      command:
        - sh
        - -ec
        - |
          token=$(cat /etc/weir/token)
          {{- if $namespaces }}
          for namespace in {{ $namespaces }}; do
            URL=$API/ns/$namespace/v1/check
            echo "$URL"
            {{- include "weir.testSteps" . | nindent 12 }}
          done
          {{- else }}
          {{- include "weir.testSteps" . | nindent 10 }}
          {{- end }}
          echo "weir has allowed two requests, and refused the third"
      volumeMounts:
        - {name: credentials, mountPath: /etc/weir, readOnly: true}
  volumes:
    {{- include "weir.credentials" (list . "decide-token") | nindent 4 }}
