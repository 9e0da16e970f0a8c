# Certificates for all ports, in the secret weir-tls. cert-manager creates it from
# certificates.yaml. Without cert-manager, remove that line, and create the secret yourself:
#
#   kubectl create secret generic weir-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt
#
# Nodes with and without TLS cannot call each other, so a rolling update would refill quotas. Before you add
# or remove this component, run "kubectl scale statefulset/weir --replicas=0" and wait until the pods are gone.
#
# All nodes share one certificate. It needs the URI "weir:weir", and the names that API servers use.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - certificates.yaml
patches:
  - path: nodes.yaml
  - path: monitor.yaml
    target: {kind: PodMonitor, name: weir} # if you use monitoring.yaml
