# weir on Kubernetes: three nodes on three machines. Copy this folder, and set the image and
# policy.yaml. Run once:
#
#   weir secret new > secret
#   for role in decide metrics admin; do echo "$role $(openssl rand -hex 32)"; done > tokens
#   sed -n 's/^metrics //p' tokens | tr -d '\n' > metrics-token
#   kubectl create secret generic weir --from-file=secret --from-file=tokens --from-file=metrics-token
#   kubectl apply -k .
#   kubectl scale statefulset/weir --replicas=3
#
# After each change: kubectl apply -k .
#
# If you have applied a weir.yaml with "replicas", run this first, or Kubernetes scales down to one pod:
#
#   kubectl annotate statefulset/weir kubectl.kubernetes.io/last-applied-configuration-
#
# API servers use http://weir:8080.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
images:
  - {name: weir, newName: registry.example/weir, newTag: v1.0.0} # yours
configMapGenerator:
  - name: weir
    files: [policy.yaml]
    options: {disableNameSuffixHash: true} # nodes load a new policy while they run
resources:
  - weir.yaml
  # - monitoring.yaml # for the Prometheus operator
# components:
#   - tls # certificates of cert-manager, or yours
#   - envoy # a port for Envoy, Istio and Contour
