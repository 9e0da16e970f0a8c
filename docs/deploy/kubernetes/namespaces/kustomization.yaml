# The nodes read a folder of policies from the ConfigMap weir-policies: see ../../../namespaces.md.
# Keep the ConfigMap weir, because pods that have not restarted yet still read it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: nodes.yaml
