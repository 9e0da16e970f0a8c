# Lets Envoy Gateway refuse the flood of one address before it asks weir. See ../gateways.md.
# If your Gateway or its routes have objects of these kinds already, add the fields to those.
#
# Envoy Gateway, at least up to 1.8.4 and 1.9.1, remembers only 20 addresses for each route, so an exhausted
# address is refilled once 20 others have called. Version 1.10 remembers 10,000.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: BackendTrafficPolicy
metadata: {name: weir-flood, namespace: gateways}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: public}]
  rateLimit:
    local:
      # For each address and route. Raise them if many visitors share an address.
      rules:
        - clientSelectors: [{sourceCIDR: {type: Distinct, value: 0.0.0.0/0}}]
          limit: {requests: 500, unit: Second}
        - clientSelectors: [{sourceCIDR: {type: Distinct, value: "::/0"}}]
          limit: {requests: 500, unit: Second}
---
# Otherwise the gateway adds its own X-RateLimit-* headers to those of weir.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: ClientTrafficPolicy
metadata: {name: weir-flood, namespace: gateways}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: public}]
  headers: {disableRateLimitHeaders: true}
  # Behind a load balancer; see ../addresses.md:
  # clientIPDetection: {xForwardedFor: {numTrustedHops: 1}}
---
# Name this in the Gateway's spec.infrastructure.parametersRef. By default weir is asked first.
# Before Envoy Gateway 1.8, or with mergeGateways, put filterOrder into the GatewayClass's EnvoyProxy instead.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata: {name: weir-flood, namespace: gateways}
spec:
  mergeType: StrategicMerge # keeps the GatewayClass's EnvoyProxy, except for its filterOrder
  filterOrder: [{name: envoy.filters.http.local_ratelimit, before: envoy.filters.http.ext_authz}]
