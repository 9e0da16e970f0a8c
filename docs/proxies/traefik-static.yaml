# Traefik's static configuration for traefik.yaml. See traefik.md.
global: {checkNewVersion: false, sendAnonymousUsage: false}
providers:
  file: {filename: docs/proxies/traefik.yaml}
entryPoints:
  web:
    address: ":8000"
    asDefault: true # or routers without entryPoints would also use the one below
    http:
      # If a forwardAuth of yours calls its sign-on service through this entry point, all members share one count
      # for those calls. Give it the service's own address instead.
      middlewares: [weir@file] # runs before the middlewares of each router
    # If there is a load balancer in front of Traefik, list its addresses here, and set
    # trusted_hops in weir's policy and depth in traefik.yaml: see ../addresses.md.
    # A limit by host then needs the optional line of weir-clean, too.
    # forwardedHeaders: {trustedIPs: [10.0.0.0/8]}
  weir: # only for Traefik itself: keep it on loopback
    address: 127.0.0.1:8001
    # weir accepts 16 KiB of headers. Clients must not be able to exceed that.
    http: {maxHeaderBytes: 11000}
    http2: {maxConcurrentStreams: 10000}
    forwardedHeaders: {trustedIPs: [127.0.0.1/32], notAppendXForwardedFor: true}
