{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $name := include "weir.name" . -}}
# A CA only for this cluster: each of its certificates with the URI below makes a member.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-authority
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-authority
spec:
  isCA: true
  commonName: weir nodes
  secretName: {{ $name }}-authority
  duration: 87600h # ten years
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never} # a new key would separate the nodes
  issuerRef: {name: {{ $name }}-authority}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
spec:
  ca: {secretName: {{ $name }}-authority}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
spec:
  secretName: {{ include "weir.tlsSecret" . }}
  duration: 2160h # 90 days; renewed after 60, and nodes load it while they run
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [server auth, client auth, digital signature]
  uris: ["weir:{{ .Values.env.WEIR_CLUSTER | default (include "weir.cluster" .) | include "weir.string" }}"]
  {{- $services := print (include "weir.hosts" (list . "")) "," (include "weir.hosts" (list . "-admin")) }}
  {{- /* Also without a primary, because its Services stay. */}}
  {{- range list "-0" "-1" "-2" }}
    {{- $services = print $services "," (include "weir.hosts" (list $ .)) }}
  {{- end }}
  dnsNames: {{ concat (splitList "," $services) .Values.admin.hosts | toJson }}
  issuerRef: {name: {{ $name }}}
{{- end }}
