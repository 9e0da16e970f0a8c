# The two filters of envoy.yaml that refuse a flood, for a gateway of Istio 1.26 or later.
# Set the namespace and labels of your gateway. See ../gateways.md.
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: weir-flood, namespace: istio-system}
spec:
  workloadSelector: {labels: {istio: ingressgateway}}
  configPatches: # each goes to the front, so the last one runs first
    # Bounds a pod's requests in progress. It is off, because one address can fill it with WebSockets,
    # streams or slow uploads: see "Floods" in ../proxies.md. Keep both numbers equal.
    - applyTo: HTTP_FILTER
      match: {context: GATEWAY}
      patch:
        operation: INSERT_FIRST
        value:
          name: all_addresses
          typed_config:
            "@type": type.googleapis.com/envoy.extensions.filters.http.adaptive_concurrency.v3.AdaptiveConcurrency
            enabled: {default_value: false, runtime_key: all_addresses}
            concurrency_limit_exceeded_status: {code: TooManyRequests}
            gradient_controller_config:
              concurrency_limit_params: {max_concurrency_limit: 2048, concurrency_update_interval: 60s}
              min_rtt_calc_params: {min_concurrency: 2048, interval: 3600s}
    # Raise this if many visitors share an address. Behind a load balancer, see ../addresses.md.
    - applyTo: HTTP_FILTER
      match: {context: GATEWAY}
      patch:
        operation: INSERT_FIRST
        value:
          name: each_address
          typed_config:
            "@type": type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit
            stat_prefix: each_address
            response_headers_to_add: [{header: {key: cache-control, value: no-store}}]
            rate_limited_as_resource_exhausted: true # for gRPC
            filter_enabled: {default_value: {numerator: 100}}
            filter_enforced: {default_value: {numerator: 100}}
            rate_limits: [{actions: [{remote_address: {}}]}]
            descriptors:
              - entries: [{key: remote_address}]
                token_bucket: {max_tokens: 500, tokens_per_fill: 500, fill_interval: 1s}
            max_dynamic_descriptors: 10000
