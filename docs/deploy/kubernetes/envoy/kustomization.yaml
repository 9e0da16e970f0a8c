# Envoy's rate limit protocol at weir:8082, for Envoy, Istio and Contour. Replace limits.yaml by your
# files, and name the namespaces of your gateways in gateways.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: weir-envoy
    files: [limits.yaml]
    options: {disableNameSuffixHash: true} # nodes load new limits while they run
patches:
  - path: nodes.yaml
  - path: gateways.yaml
    target: {kind: NetworkPolicy, name: weir}
