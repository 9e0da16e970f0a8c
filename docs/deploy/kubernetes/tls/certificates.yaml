# An authority only for weir: each of its certificates with the URI "weir:weir" makes a member.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: weir-authority
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: weir-authority
spec:
  isCA: true
  commonName: weir nodes
  secretName: weir-authority
  duration: 87600h # ten years
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never} # a new key would separate the nodes
  issuerRef: {name: weir-authority}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: weir
spec:
  ca: {secretName: weir-authority}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: weir
spec:
  secretName: weir-tls
  duration: 2160h # 90 days; renewed after 60, and nodes load it while they run
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [server auth, client auth, digital signature]
  uris: ["weir:weir"]
  dnsNames: [weir, weir.default, weir.default.svc, weir.default.svc.cluster.local] # replace "default" by your namespace
  issuerRef: {name: weir}
