package daemon_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/leaky"
	"weir/limiter"
	"weir/node"
	"weir/node/daemon"
	"weir/policy"
	"weir/policy/file"
)

// BenchmarkEmbedded asks a node in the same process, and the same node over HTTP.
func BenchmarkEmbedded(b *testing.B) {
	rules, err := file.Default()
	if err != nil {
		b.Fatal(err)
	}
	ctx := context.Background()
	var nodes []*node.Node
	for i := range 2 {
		c := daemon.Config{Config: node.Config{Name: fmt.Sprint("n", i), Policy: rules, Replicas: 1}}
		if i > 0 {
			c.Join = []string{nodes[0].Self().Gossip}
		}
		n, err := daemon.Open(ctx, c)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { n.Close(ctx) })
		nodes = append(nodes, n)
	}
	own, other := limitOf(b, nodes[0], "n0"), limitOf(b, nodes[0], "n1")

	for _, c := range []struct {
		name  string
		limit policy.Limit
	}{{"own", own}, {"other", other}} {
		b.Run(c.name, func(b *testing.B) {
			checks := limiter.Checks{Limits: []policy.Limit{c.limit}}
			for b.Loop() {
				if err := nodes[0].Limiter().Check(ctx, &checks); err != nil || !checks.Allowed() {
					b.Fatal(err, "refused")
				}
			}
		})
	}
	b.Run("http", func(b *testing.B) {
		client, err := weir.New(weir.Config{Nodes: []string{"http://" + nodes[0].Self().HTTP}, WhenAway: weir.Failing})
		if err != nil {
			b.Fatal(err)
		}
		defer client.Close()
		check := weir.Check{Key: own.Key, Limit: int(own.Limit), Window: time.Hour}
		for b.Loop() {
			if answer, err := client.Check(ctx, weir.All, check); err != nil || !answer.Allowed {
				b.Fatal(err, "refused")
			}
		}
	})
}

// limitOf returns a limit whose bucket the member owns.
func limitOf(b *testing.B, n *node.Node, owner string) policy.Limit {
	for i := range 1000 {
		limit := policy.Limit{Key: fmt.Sprint("key ", i), Limit: leaky.MaxLimit, Window: "1h", Cost: 1}
		found := false
		checks := &limiter.Checks{Action: leaky.Peek, Limits: []policy.Limit{limit}}
		if err := n.Limiter().Check(b.Context(), checks); err != nil {
			b.Fatal(err)
		}
		checks.EachCheck(func(_ string, check *leaky.Check) {
			view := n.Cluster().View()
			at, ok := view.Owner(check.Partition)
			found = ok && view.Members()[at].Name == owner
		})
		if found {
			return limit
		}
	}
	b.Fatal("no key belongs to ", owner)
	return policy.Limit{}
}
