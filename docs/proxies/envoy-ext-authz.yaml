# Envoy in front of an API. Its ext_authz filter asks weir about each request, and passes on the
# allowed ones. ../proxies.md explains this file and how to try it.
static_resources:
  listeners:
    - address: {socket_address: {address: 0.0.0.0, port_value: 8000}}
      filter_chains:
        - filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: api
                # Append the client's address to X-Forwarded-For. If there is a load balancer in
                # front of Envoy, add client_ip: {trusted_hops: 2} to weir's policy.
                use_remote_address: true
                # weir accepts 16 KiB of headers. Clients must not be able to exceed that.
                max_request_headers_kb: 12
                upgrade_configs: [{upgrade_type: websocket}]
                route_config:
                  virtual_hosts:
                    - name: api
                      domains: ["*"]
                      routes: [{match: {prefix: /}, route: {cluster: api}}]
                http_filters:
                  # ext_authz takes every 5xx for a failure. So weir sends such a refusal as 429, and
                  # this filter restores its status. Remove it if your policy sets no 401 or 5xx.
                  - name: lua
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
                      default_source_code:
                        inline_string: |
                          function envoy_on_response(response)
                            local status = response:headers():get("x-weir-status")
                            if status then
                              response:headers():replace(":status", status)
                              response:headers():remove("x-weir-status")
                            end
                          end
                  - name: ext_authz
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      # weir gets only these headers of the client.
                      allowed_headers: {patterns: [{exact: x-forwarded-for}, {exact: accept-language}]}
                      disallowed_headers: {patterns: [{exact: authorization}]}
                      status_on_error: {code: ServiceUnavailable}
                      # To allow requests while no node answers:
                      # failure_mode_allow: true
                      http_service:
                        server_uri: {uri: weir, cluster: weir, timeout: 1.9s}
                        path_prefix: /v1/forward-auth
                        retry_policy:
                          retry_on: connect-failure,reset,gateway-error
                          num_retries: 2
                          # Envoy also uses max_interval as the timeout of each try.
                          retry_back_off: {base_interval: 0.001s, max_interval: 1s}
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
                # Clients must not see the 401 with which weir asks Envoy for a token.
                local_reply_config:
                  mappers:
                    - filter: {status_code_filter: {comparison: {value: {default_value: 401}}}}
                      status_code: 500
                      body: {inline_string: ""}

  clusters:
    - name: api
      load_assignment:
        cluster_name: api
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 3000}}}

    - name: weir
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
        - http_health_check: {path: /readyz}
          timeout: 0.5s
          interval: 0.25s
          no_traffic_interval: 0.25s
          unhealthy_threshold: 1
          healthy_threshold: 1
      # By default Envoy ignores the health checks if most nodes fail them.
      common_lb_config: {healthy_panic_threshold: {value: 1}}
      # By default Envoy retries only three calls at a time.
      circuit_breakers: {thresholds: [{max_retries: 1024}]}
