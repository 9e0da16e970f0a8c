# Envoy in front of an API. Its rate limit filter asks one of three weir nodes about each request.
# ../envoy.md explains how to start the nodes. Tested with Envoy 1.40.
admin:
  address: {socket_address: {address: 127.0.0.1, port_value: 9901}}

# Without a free file descriptor Envoy cannot ask weir. Start it with ulimit -n 65536 or more.
overload_manager:
  resource_monitors:
    - name: envoy.resource_monitors.global_downstream_max_connections
      typed_config:
        "@type": type.googleapis.com/envoy.extensions.resource_monitors.downstream_connections.v3.DownstreamConnectionsConfig
        max_active_downstream_connections: 40000

static_resources:
  listeners:
    - address: {socket_address: {address: 0.0.0.0, port_value: 8000}}
      filter_chains:
        - filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: api
                # Otherwise each client chooses its own address, with X-Forwarded-For.
                use_remote_address: true
                # If there is a load balancer in front of Envoy (../addresses.md has the number):
                # xff_num_trusted_hops: 1
                # Clients must not be able to exhaust weir's memory for calls with long keys.
                max_request_headers_kb: 12
                http2_protocol_options: {max_concurrent_streams: 100}
                upgrade_configs: [{upgrade_type: websocket}]
                route_config:
                  virtual_hosts:
                    - name: api
                      domains: ["*"]
                      routes: [{match: {prefix: /}, route: {cluster: api}}]
                      # Each line is a descriptor. Envoy omits the second if the header is missing.
                      rate_limits:
                        - actions: [{remote_address: {}}]
                        - actions: [{request_headers: {header_name: x-api-key, descriptor_key: api_key}}]
                http_filters:
                  # Two filters refuse a flood before it makes weir's answers late. The first allows each
                  # address 500 requests a second. Raise both numbers if many visitors share one.
                  - name: each_address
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
                  # The second bounds all requests in progress. It is off, because one address can fill it with
                  # WebSockets, streams or slow uploads: see "Floods" in ../proxies.md. Keep both numbers equal.
                  - name: all_addresses
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.adaptive_concurrency.v3.AdaptiveConcurrency
                      enabled: {default_value: false, runtime_key: all_addresses}
                      concurrency_limit_exceeded_status: {code: TooManyRequests}
                      gradient_controller_config:
                        concurrency_limit_params: {max_concurrency_limit: 2048, concurrency_update_interval: 60s}
                        min_rtt_calc_params: {min_concurrency: 2048, interval: 3600s}
                  - name: ratelimit
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
                      domain: shop
                      response_headers_to_add: [{header: {key: cache-control, value: no-store}}] # to refusals
                      rate_limited_as_resource_exhausted: true # for gRPC
                      # A request passes if no node answers in this time. A flood delays Envoy itself, so
                      # it is long. Limits held with 6,000 connections on two cores.
                      timeout: 5s
                      failure_mode_deny: false
                      # For Envoy's own headers instead of those of weir's --envoy-headers.
                      # Envoy rounds waits down, so clients return up to a second too early.
                      # enable_x_ratelimit_headers: DRAFT_VERSION_03
                      # enable_retry_after_header: true
                      rate_limit_service:
                        transport_api_version: V3
                        grpc_service:
                          envoy_grpc: {cluster_name: weir}
                          # If weir has a --tokens-file:
                          # initial_metadata: [{key: authorization, value: Bearer TOKEN}]

                          # Ask another node if one has died. A call that was under way may count twice.
                          retry_policy:
                            retry_on: connect-failure,reset,unavailable
                            num_retries: 2
                            # Envoy also uses max_interval as the timeout of each try. Keep it above
                            # the filter's timeout, or slow calls are repeated and count twice.
                            retry_back_off: {base_interval: 0.001s, max_interval: 60s}
                            host_selection_retry_max_attempts: 3
                            retry_host_predicate:
                              - name: envoy.retry_host_predicates.previous_hosts
                                typed_config:
                                  "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                  - name: router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router

  clusters:
    - name: api
      # Each open response or WebSocket takes a connection, and a file descriptor. Envoy's default is 1,024.
      circuit_breakers: {thresholds: [{max_connections: 20000, max_requests: 20000, max_pending_requests: 20000}]}
      # For a gRPC service:
      # typed_extension_protocol_options: {envoy.extensions.upstreams.http.v3.HttpProtocolOptions: {
      #  "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions,
      #  explicit_http_config: {http2_protocol_options: {}}}}
      load_assignment:
        cluster_name: api
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 3000}}}

    - name: weir
      load_assignment:
        cluster_name: weir
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8082}}}
              - endpoint: {address: {socket_address: {address: 127.0.0.2, port_value: 8082}}}
              - endpoint: {address: {socket_address: {address: 127.0.0.3, port_value: 8082}}}
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          # Leave a silent node early enough to ask another one.
          explicit_http_config: {http2_protocol_options: {connection_keepalive: {interval: 0.25s, timeout: 3s}}}
      # Avoid nodes that are starting, stopping, hanging or dead.
      health_checks:
        - grpc_health_check: {}
          timeout: 0.5s
          interval: 0.25s
          no_traffic_interval: 0.25s
          unhealthy_threshold: 3
          healthy_threshold: 1
      # If all nodes have failed their checks, requests do not wait for the timeout.
      common_lb_config: {healthy_panic_threshold: {value: 0}}
      # Envoy takes a full breaker for a failure of weir, so keep these out of reach.
      circuit_breakers: {thresholds: [{max_requests: 1000000, max_pending_requests: 1000000, max_retries: 1000000}]}
      # If weir has a --tls-cert:
      # transport_socket:
      #   name: tls
      #   typed_config:
      #     "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
      #     common_tls_context:
      #       alpn_protocols: [h2]
      #       validation_context:
      #         trusted_ca: {filename: /etc/weir/ca.pem}
      #         match_typed_subject_alt_names: [{san_type: URI, matcher: {exact: "weir:weir"}}]
