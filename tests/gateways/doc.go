// Package gateways runs the binary with real proxies: nginx, Caddy, Traefik, Envoy and weir proxy.
package gateways
