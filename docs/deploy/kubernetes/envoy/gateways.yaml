- op: add
  path: /spec/ingress/-
  value:
    from: # all pods of this namespace, and of those of the gateways
      - podSelector: {}
      - namespaceSelector:
          matchExpressions:
            - {key: kubernetes.io/metadata.name, operator: In, values: [istio-system, istio-ingress, projectcontour]}
    ports:
      - {port: 8082, protocol: TCP}
