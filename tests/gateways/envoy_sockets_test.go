package gateways

import (
	"fmt"
	"net/http"
	"testing"

	"weir/tests/kit/effort"
)

// Envoy's own default allows 1,024 connections to the API, and all_addresses 2,048 requests.
func TestEnvoyHoldsManyWebSockets(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	rate := [2]string{"max_tokens: 500", "max_tokens: 5000"} // saves four seconds
	for file, start := range map[string]func(*testing.T) *proxied{
		"envoy.yaml":           func(t *testing.T) *proxied { return &startEnvoy(t, 1, nil, rate).proxied },
		"envoy-ext-authz.yaml": func(t *testing.T) *proxied { return startSlowNode(t, proxyKinds()["envoy"], rate).proxied },
	} {
		t.Run(file, func(t *testing.T) {
			p := start(t)
			for i := range 2100 {
				if status, _ := p.begin("GET /", webSocketHeaders); status != http.StatusSwitchingProtocols {
					t.Fatalf("WebSocket %d: status %d", i+1, status)
				}
			}
			same(t, "served requests of another visitor", fmt.Sprint(p.count(3, http.StatusOK, 20, "/")), "3")
		})
	}
}
