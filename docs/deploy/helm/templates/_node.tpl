{{/* The spec of a node's pod, with podSpec merged into it. */}}
{{- define "weir.nodeSpec" -}}
{{- $spec := include "weir.ownNodeSpec" . | fromYaml -}}
{{- with $spec.Error -}}
  {{- fail . -}}
{{- end -}}
{{- include "weir.merge" (list $spec (.Values.podSpec | default dict)) -}}
{{ toYaml $spec }}
{{- end }}

{{/* The memory limit that podSpec gives a node, in MiB. Without one it is 0 or empty. */}}
{{- define "weir.podSpecMemoryMiB" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- range (.Values.podSpec).containers -}}
  {{- if eq (toString .name) "weir" -}}
    {{- $quantity := ((.resources).limits).memory | default 0 | toString -}}
    {{- $unit := regexFind "[A-Za-z]+$" $quantity -}}
    {{- div (mulf (trimSuffix $unit $quantity) (get $units $unit) | int64) 1048576 -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "weir.ownNodeSpec" -}}
{{- $v := .Values }}
{{- $name := include "weir.name" . }}
{{- $nodes := include "weir.nodes" . }}
{{- $memory := include "weir.memoryMiB" . }}
{{- $memoryLimit := include "weir.podSpecMemoryMiB" . | int | default $memory }}
{{- $scheme := include "weir.scheme" . | upper }}
{{- $hasNamespaces := include "weir.namespaces" . | empty | not }}

{{- /* WEIR_EXPECT does not follow replicas above three, because a change would restart pods while others leave. */}}
{{- $env := dict
  "WEIR_CLUSTER" (include "weir.cluster" .)
  "WEIR_JOIN" (printf "dns+%s-nodes:7946" $name)
  "WEIR_EXPECT" (has (int $v.replicas) (list 1 2) | ternary "1" "2")
  "WEIR_HTTP" ":8080"
  "WEIR_ADMIN" ":8081"
  "WEIR_ADMIN_HOST" (prepend $v.admin.hosts (include "weir.hosts" (list . "-admin")) | join ",")
  "WEIR_GOSSIP" ":7946"
  "WEIR_RPC" ":7947"
  "WEIR_POLICY" "/etc/weir/policy/policy.yaml"
  "WEIR_SECRET_FILE" "/etc/weir/secrets/secret"
  "WEIR_TOKENS_FILE" "/etc/weir/secrets/tokens"
  "WEIR_SNAPSHOT" "/var/lib/weir/snapshot"
  "WEIR_DRAIN_DELAY" "5s"
  "WEIR_DRAIN_TIMEOUT" "20s"
  "WEIR_LOG_FORMAT" "json"
  "GOMEMLIMIT" (printf "%dMiB" (div (mul $memoryLimit 900) 1024))
}}
{{- if $hasNamespaces }}
  {{- $_ := set $env "WEIR_POLICY" "/etc/weir/policy/" }}
{{- end }}
{{- if $v.primary }}
  {{- $_ := set $env "WEIR_PRIMARY" (print $name "-0") }}
{{- end }}
{{- if $v.tls.enabled }}
  {{- $_ := set $env "WEIR_TLS_CERT" "/etc/weir/tls/tls.crt" }}
  {{- $_ := set $env "WEIR_TLS_KEY" "/etc/weir/tls/tls.key" }}
  {{- $_ := set $env "WEIR_TLS_CA" "/etc/weir/tls/ca.crt" }}
{{- end }}
{{- if $v.envoy.limits }}
  {{- $_ := set $env "WEIR_ENVOY" ":8082" }}
  {{- $_ := set $env "WEIR_ENVOY_CONFIG" "/etc/weir/envoy/" }}
{{- end }}
{{- if or $v.forwardAuth.enabled $v.istio.enabled $v.envoyGateway.enabled }}
  {{- $_ := set $env "WEIR_FORWARD_AUTH" "true" }}
{{- end }}
{{- if $v.envoyGateway.enabled }}
  {{- $_ := set $env "WEIR_FORWARD_AUTH_NO_TOKEN" "true" }}
{{- end }}
{{- if or $v.webhook.url $v.webhook.existingSecret }}
  {{- $_ := set $env "WEIR_WEBHOOK_SECRET_FILE" "/etc/weir/secrets/webhook-secret" }}
{{- end }}
{{- with $v.webhook.url }}
  {{- $_ := set $env "WEIR_WEBHOOK" . }}
{{- end }}
{{- range $key, $value := $v.env }}
  {{- $_ := set $env $key (include "weir.string" $value) }}
{{- end }}
terminationGracePeriodSeconds: {{ $v.terminationGracePeriodSeconds }}
{{- include "weir.pod" . | nindent 0 }}
{{- with $v.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- if $v.onePerMachine }}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{ $nodes }}
{{- end }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{ $nodes }}
containers:
  - name: weir
    {{- include "weir.container" . | nindent 4 }}
    env:
      {{- if not (hasKey $env "WEIR_NAME") }}
      - {name: WEIR_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      {{- end }}
      {{- if not (hasKey $env "WEIR_ADVERTISE") }}
      - {name: WEIR_ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
      {{- end }}
      {{- if not (hasKey $env "WEIR_AVAILABILITY_ZONE") }}
      - {name: WEIR_AVAILABILITY_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
      {{- end }}
      {{- if and $v.webhook.existingSecret (not (hasKey $env "WEIR_WEBHOOK")) }}
      - {name: WEIR_WEBHOOK, valueFrom: {secretKeyRef: {name: {{ quote $v.webhook.existingSecret }}, key: url}}}
      {{- end }}
      {{- range $key, $value := $env }}
      - {name: {{ $key }}, value: {{ quote $value }}}
      {{- end }}
    resources:
      requests: {cpu: {{ quote $v.size.cpu }}, memory: {{ min $memory $memoryLimit }}Mi}
      limits:
        memory: {{ $memory }}Mi
        {{- with $v.size.cpuLimit }}
        cpu: {{ quote . }}
        {{- end }}
    ports:
      {{- if $v.envoy.limits }}
      - {name: grpc, containerPort: 8082}
      {{- end }}
      - {name: http, containerPort: 8080}
      - {name: admin, containerPort: 8081}
      - {name: gossip, containerPort: 7946}
      - {name: gossip-udp, containerPort: 7946, protocol: UDP}
      - {name: rpc, containerPort: 7947}
    startupProbe: # the node loads its snapshot first
      httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
      periodSeconds: 1
      timeoutSeconds: {{ $v.probeTimeoutSeconds | default 1 }}
      failureThreshold: 300
    livenessProbe:
      httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
      periodSeconds: 10
      timeoutSeconds: {{ $v.probeTimeoutSeconds | default 5 }}
      failureThreshold: 3
    readinessProbe:
      httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
      periodSeconds: 2
      timeoutSeconds: {{ $v.probeTimeoutSeconds | default 2 }}
      failureThreshold: 2
    volumeMounts:
      - {name: policy, mountPath: /etc/weir/policy, readOnly: true}
      - {name: secrets, mountPath: /etc/weir/secrets, readOnly: true}
      - {name: state, mountPath: /var/lib/weir}
      {{- if $v.tls.enabled }}
      - {name: tls, mountPath: /etc/weir/tls, readOnly: true}
      {{- end }}
      {{- if $v.envoy.limits }}
      - {name: envoy, mountPath: /etc/weir/envoy, readOnly: true}
      {{- end }}
volumes:
  - name: policy
    configMap: {name: {{ $name }}{{ if $hasNamespaces }}-policies{{ end }}}
  - name: secrets
    secret: {secretName: {{ include "weir.secret" . | quote }}, defaultMode: 0440}
  {{- if $v.tls.enabled }}
  - name: tls
    secret: {secretName: {{ include "weir.tlsSecret" . | quote }}, defaultMode: 0440}
  {{- end }}
  {{- if $v.envoy.limits }}
  - name: envoy
    configMap: {name: {{ $name }}-envoy}
  {{- end }}
{{- end }}
