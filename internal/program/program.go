// Package program assembles what the command weir runs: a node and its fronts.
package program

import (
	"context"

	"weir/envoyfront"
	"weir/httpfront"
	"weir/node"
)

// Config configures a node and its fronts.
type Config struct {
	node.Config
	AdminHosts  []string // host names for the admin listener, in addition to its address
	ForwardAuth bool     // serve /v1/forward-auth for proxies

	EnvoyHeaders bool // send weir's headers in Envoy's protocol
	EnvoyNoToken bool // calls of that protocol need no token
}

// Open starts a node that answers over HTTP, and in Envoy's protocol if it has an address for that.
func Open(ctx context.Context, c Config) (*node.Node, error) {
	c.Front = func(n *node.Node) node.Front {
		web := httpFront{httpfront.New(httpfront.Config{
			Limiter:      n.Limiter(),
			Cluster:      n.Cluster(),
			Label:        c.Cluster,
			Self:         n.Self,
			Now:          c.Now,
			Log:          n.Log(),
			Traces:       n.Traces(),
			ReloadPolicy: n.ReloadPolicy,
			AdminHosts:   c.AdminHosts,
			ForwardAuth:  c.ForwardAuth,

			CertificateExpiry: n.CertificateExpiry,
		})}
		if c.Envoy == "" {
			return web
		}
		return c.withEnvoy(n, web)
	}
	return node.Open(ctx, c.Config)
}

// httpFront is the node.Front of a node that answers only HTTP.
type httpFront struct{ *httpfront.Front }

func (f httpFront) Serve(l node.Listeners) { f.Front.Serve(l.HTTP, l.Admin) }

// bothFronts is the node.Front of a node that answers Envoy's protocol, too.
type bothFronts struct {
	httpFront
	envoy *envoyfront.Front
}

func (c *Config) withEnvoy(n *node.Node, web httpFront) bothFronts {
	config := envoyfront.Config{Limiter: n.Limiter(), Headers: c.EnvoyHeaders, Log: n.Log(), Record: web.Record}
	if !c.EnvoyNoToken {
		config.Authorize = web.Authorize
	}
	envoy := envoyfront.New(config)
	web.AddMetrics(envoy.Metrics())
	return bothFronts{web, envoy}
}

func (f bothFronts) Serve(l node.Listeners) {
	f.httpFront.Serve(l)
	f.envoy.Serve(l.Envoy)
}

func (f bothFronts) SetReady() {
	f.envoy.SetReady() // first, because /readyz speaks for both
	f.httpFront.SetReady()
}

func (f bothFronts) Drain() {
	f.httpFront.Drain()
	f.envoy.Drain()
}

func (f bothFronts) Close(ctx context.Context) error {
	f.envoy.Close(ctx)
	return f.httpFront.Close(ctx)
}
