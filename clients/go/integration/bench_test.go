package integration_test

import (
	"testing"

	weir "weir/clients/go"
)

func BenchmarkDecide(b *testing.B) {
	node, stop := startNode("version: 1\nbuckets: {a: {limit: 1000000000, window: 1h}}\nroutes: {GET /a: [a]}")
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Closed})
	if err != nil {
		b.Fatal(err)
	}
	defer limits.Close()
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if d, err := limits.Decide(ctx, weir.Request{Route: "GET /a", Caller: weir.Caller{Account: "1"}}); err != nil || d.Away {
				b.Error(d, err)
			}
		}
	})
}
