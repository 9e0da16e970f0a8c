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
                route_config:
                  virtual_hosts:
                    - name: api
                      domains: ["*"]
                      routes: [{match: {prefix: /}, route: {cluster: api}}]
                http_filters:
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
                        server_uri: {uri: weir, cluster: weir, timeout: 1s}
                        path_prefix: /v1/forward-auth
                        retry_policy:
                          retry_on: connect-failure
                          num_retries: 2
                          # Envoy also uses max_interval as the timeout of each try, so keep it long.
                          retry_back_off: {base_interval: 0.001s, max_interval: 60s}
                        # If weir has a --tokens-file:
                        # authorization_request: {headers_to_add: [{key: authorization, value: Bearer TOKEN}]}
                        authorization_response:
                          allowed_client_headers_on_success: {patterns: [{prefix: x-ratelimit-}, {prefix: ratelimit}]}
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
      # Avoid a node for a while if its calls fail.
      outlier_detection: {max_ejection_percent: 50}
      # By default Envoy retries only three calls at a time.
      circuit_breakers: {thresholds: [{max_retries: 1024}]}
