# Envoy in front of an API. Its ext_authz filter asks weir about each request, and passes on the
# allowed ones. envoy.md says how to add it to your configuration.
#
# Envoy cannot bound the open responses of an address, so one address can fill the bound of 20,000 in 40
# seconds. With the filter all_addresses, a flood from many addresses delays weir's answers less. But one
# address can then lock everybody out in four seconds, with streams or slow uploads.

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
                # Append the client's address to X-Forwarded-For. Do not set skip_xff_append, or weir counts
                # the address that the client has forged.
                use_remote_address: true
                # Behind a load balancer (../addresses.md has the number, and the policy's):
                # xff_num_trusted_hops: 1
                # weir accepts 16 KiB of headers. Clients must not be able to exceed that.
                max_request_headers_kb: 12
                http2_protocol_options: {max_concurrent_streams: 100}
                upgrade_configs: [{upgrade_type: websocket}]
                route_config:
                  virtual_hosts:
                    - name: api
                      domains: ["*"]
                      routes: [{match: {prefix: /}, route: {cluster: api}}]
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
                  # ext_authz takes every 5xx for a failure. So weir sends such a refusal as 429, and
                  # this filter restores its status. It also gives gRPC calls the code of their refusal.
                  # Clients must not see the 401 with which weir asks Envoy for a token, so that becomes a 500.
                  - name: weir_status
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
                      default_source_code:
                        inline_string: |
                          function envoy_on_response(response)
                            local status = response:headers():get("x-weir-status")
                            if response:headers():get("www-authenticate") == 'Bearer realm="weir"' then
                              response:headers():remove("www-authenticate")
                              if response:headers():get("grpc-status") then
                                response:headers():replace("grpc-status", "2")
                                response:headers():remove("grpc-message")
                              else
                                response:headers():replace(":status", "500")
                                response:body(true):setBytes("")
                              end
                            elseif response:headers():get("x-weir-grpc") then
                              local codes = {["429"] = "8", ["401"] = "16"}
                              response:headers():replace("grpc-status", codes[status or "429"] or "14")
                              response:headers():remove("x-weir-grpc")
                              response:headers():remove("x-weir-status")
                            elseif status then
                              response:headers():replace(":status", status)
                              response:headers():remove("x-weir-status")
                            end
                          end
                  - name: weir
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      # weir gets only these headers of the client.
                      allowed_headers: {patterns: [{exact: x-forwarded-for}, {exact: accept-language}]}
                      disallowed_headers: {patterns: [{exact: authorization}]}
                      status_on_error: {code: ServiceUnavailable}
                      # To allow requests while no node answers (limits held with 6,000 connections on two cores):
                      # failure_mode_allow: true
                      http_service:
                        # A flood delays Envoy itself, so the timeouts are long.
                        server_uri: {uri: weir, cluster: weir, timeout: 5s}
                        # If the nodes serve several applications, put the namespace before the path: /ns/shop/v1/forward-auth
                        path_prefix: /v1/forward-auth
                        retry_policy:
                          retry_on: connect-failure,reset,gateway-error
                          num_retries: 2
                          # Envoy also uses max_interval as the timeout of each try.
                          retry_back_off: {base_interval: 0.001s, max_interval: 3s}
                          host_selection_retry_max_attempts: 10
                          retry_host_predicate:
                            - name: envoy.retry_host_predicates.previous_hosts
                              typed_config:
                                "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                        # If weir has a --tokens-file:
                        # authorization_request: {headers_to_add: [{key: authorization, value: Bearer TOKEN}]}
                        authorization_response:
                          allowed_client_headers_on_success: {patterns: [{contains: limit}, {contains: quota}]}
                  - name: router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                local_reply_config:
                  mappers:
                    # Marks the refusal of a gRPC call for the filter weir_status. Envoy would send UNAVAILABLE.
                    - filter:
                        and_filter:
                          filters:
                            - status_code_filter: {comparison: {value: {default_value: 429}}}
                            - header_filter: {header: {name: content-type, string_match: {safe_regex: {regex: 'application/grpc(\+.*)?'}}}}
                      headers_to_add: [{header: {key: x-weir-grpc, value: refused}}]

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
      connect_timeout: 3s # the default would leave no time to ask another node
      load_assignment:
        cluster_name: weir
        endpoints:
          - lb_endpoints: # a line for each node
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8080}}}
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: {http_protocol_options: {}}
          # Close idle connections before weir does.
          common_http_protocol_options: {idle_timeout: 60s}
      # Avoid nodes that are starting, stopping, hanging or dead.
      health_checks:
        - http_health_check: {path: /readyz, retriable_statuses: [{start: 503, end: 504}]}
          timeout: 0.5s
          interval: 0.25s
          no_traffic_interval: 0.25s
          unhealthy_threshold: 3
          healthy_threshold: 1
      # If all nodes have failed their checks, requests do not wait for the timeout.
      common_lb_config: {healthy_panic_threshold: {value: 0}}
      # Envoy takes a full breaker for a failure of weir, so keep these out of reach.
      circuit_breakers: {thresholds: [{max_requests: 1000000, max_pending_requests: 1000000, max_retries: 1000000}]}
