package gateways

import (
	"slices"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestProxiesWithstandProbe(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	for name, kind := range proxyKinds() {
		t.Run(name, func(t *testing.T) {
			probeHolds(t, 5, "http://"+startProxied(t, kind, nil, 1).proxy+orders)
		})
		t.Run(name+" with the optional lines and CORS", func(t *testing.T) {
			withCORS := kind
			withCORS.bind = func(host string) [][2]string { // bind changes a line that the others look for
				return slices.Concat(corsEdits(t, name, "https://app.example"), kind.bind(host))
			}
			p := startProxied(t, withCORS, kind.others, kind.hops)
			probeBehindProxy(t, "http://"+p.proxy, "GET "+orders, "GET "+orders)
		})
	}
	t.Run("Envoy's rate limit filter", func(t *testing.T) {
		probeHolds(t, 3, "-H", envoysKey, "http://"+startEnvoy(t, 1, nil).proxy+orders)
	})
	t.Run("Envoy's rate limit filter by address", func(t *testing.T) {
		// Only the API key has a limit in shopDomain, so the address that Envoy trusts takes its place.
		e := startEnvoy(t, 1, nil, [2]string{"header_name: x-api-key", "header_name: x-envoy-external-address"}, [2]string{"# xff_num", "xff_num"})
		probeHolds(t, 3, "-H", "X-Forwarded-For: 203.0.113.1", "http://"+e.proxy+orders)
	})
	t.Run("recipes", func(t *testing.T) {
		block := func(recipe, name string) string { return nodetest.Block(t, docs+"recipes/"+recipe, name) }
		rules := nodetest.ParsePolicy(t, block("api-keys.md", "limits.yaml"))
		node := nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) { c.ForwardAuth = true })
		probeHolds(t, 2, "-H", "X-Api-Key: key-ann-1", "http://"+startNginxWith(t, node.Next(), block("api-keys.md", "nginx"))+orders)

		probeHolds(t, 10, "-d", "password=wrong", "http://"+startWiki(t).proxy+"/login")
	})
}
