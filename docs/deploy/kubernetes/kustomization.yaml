# weir on Kubernetes without Helm: three nodes on three machines. The chart in ../helm can do more.
# These files have fixed names, so use no namePrefix, and install them once in a namespace.
# Copy this folder, and set the image and policy.yaml. Run once:
#
#   weir secret new > secret
#   for role in decide metrics overrides admin; do echo "$role $(openssl rand -hex 32)"; done > tokens
#   sed -n 's/^metrics //p' tokens | tr -d '\n' > metrics-token
#   kubectl create secret generic weir --from-file=secret --from-file=tokens --from-file=metrics-token
#
# Then, and after each change: weir policy check policy.yaml && kubectl apply --server-side -k .
#
# After "kubectl scale", write the same number into weir.yaml. Until then --server-side reports a
# conflict. Without that flag, kubectl would undo the scaling and could end several pods at once.
# After scaling to zero there is no conflict: the next apply starts the cluster again.
# If you have installed without it, check the number and add --force-conflicts once.
#
# With more nodes than zones, a bucket survives the loss of a zone only if "weir status" shows the
# zones. Kubernetes 1.35 and later pass them on, and 1.34 with the feature gate
# PodTopologyLabelsAdmission. Elsewhere, have an admission webhook such as Kyverno copy the machine's
# label topology.kubernetes.io/zone to an annotation of the pod when it is bound, and name that in
# weir.yaml. Or run one StatefulSet in each zone, with a nodeSelector and a fixed WEIR_AVAILABILITY_ZONE.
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
  # - {name: weir-policies, files: [default.yaml=policy.yaml, shop.yaml], options: {disableNameSuffixHash: true}} # for namespaces
resources:
  - weir.yaml
  # - monitoring.yaml # for the Prometheus operator
# components:
#   - tls # certificates of cert-manager, or yours
#   - envoy # a port for Envoy, Istio and Contour
#   - namespaces # a policy file for each application; list the files under configMapGenerator, and check each before you apply
