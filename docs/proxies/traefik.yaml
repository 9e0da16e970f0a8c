# Traefik in front of an API. It asks weir about each request, and passes on the allowed ones.
# This dynamic configuration needs traefik-static.yaml and Traefik 3.7. See ../proxies.md.
http:
  routers:
    api:
      entryPoints: [web]
      rule: PathPrefix(`/`)
      middlewares: [weir]
      service: api
    # forwardAuth has one address, no retries and a timeout of 30 s. So it calls this router.
    weir:
      entryPoints: [weir]
      rule: Path(`/v1/forward-auth`)
      middlewares: [weir-token, weir-bad-token, weir-retry]
      service: weir

  middlewares:
    weir:
      chain: {middlewares: [weir-clean, weir-ask]}
    weir-clean: # a load balancer passes these on as the client has forged them
      headers:
        customRequestHeaders: {X-Forwarded-Uri: "", X-Forwarded-Method: ""}
    weir-ask:
      forwardAuth:
        address: http://127.0.0.1:8001/v1/forward-auth?unready=502
        trustForwardHeader: true
        maxResponseBodySize: 1048576
        # weir gets only these headers of the client. Traefik sets X-Forwarded-For, -Method and -Uri.
        authRequestHeaders: [Accept-Language]
    weir-token:
      headers:
        customRequestHeaders: {Authorization: ""} # "Bearer TOKEN" if weir has a --tokens-file
    weir-bad-token: # clients must not see the 401 with which weir asks Traefik for a token
      errors: {status: ["401"], statusRewrites: {"401": 500}, service: noop@internal}
    weir-retry: # not 503, which may be a refusal
      retry: {attempts: 3, status: ["502", "504"], timeout: 1500ms}

  services:
    api:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:3000
    weir:
      loadBalancer:
        servers: # a line for each node
          - url: http://127.0.0.1:8080
        serversTransport: weir
        # Avoid nodes that are starting, stopping, hanging or dead.
        healthCheck: {path: /readyz, interval: 250ms, timeout: 500ms}

  serversTransports:
    weir:
      maxIdleConnsPerHost: 200
      forwardingTimeouts: {dialTimeout: 1s, responseHeaderTimeout: 1s, idleConnTimeout: 60s}
