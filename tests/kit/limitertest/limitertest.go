// Package limitertest runs limiters in virtual time, on a network in memory and without gossip.
package limitertest

import (
	"testing"
	"time"

	"weir/cluster"
	"weir/limiter"
	"weir/policy"
	"weir/policy/file"
	"weir/ring"
	"weir/rpc"
	"weir/shard"
	"weir/tests/kit/fabric"
)

// Keys are those of all limiters of this package.
var Keys = policy.NewKeys([16]byte{}, ring.Partitions)

// Noon is the time of [Start].
var Noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// fixedMembers is a membership that never changes.
type fixedMembers struct{ view *ring.View }

func (m fixedMembers) View() *ring.View            { return m.view }
func (fixedMembers) Changed() <-chan struct{}      { return nil }
func (fixedMembers) Refresh(string)                {}
func (fixedMembers) Alone() bool                   { return false }
func (fixedMembers) JoinErrors() []*ring.JoinError { return nil }
func (fixedMembers) Forget(string) bool            { return false }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Parse returns a policy with the domain "shop", in which 2 an hour drain for each value of the key k.
func Parse(t *testing.T, rules string) *policy.Policy {
	t.Helper()
	const shop = "{domain: shop, fixed_windows: false, descriptors: [{key: k, rate_limit: {unit: hour, requests_per_unit: 2}}]}"
	p, _, err := file.Parse("test.yaml", []byte(rules))
	check(t, err)
	p, _, err = file.ParseDomains(p, map[string][]byte{"shop.yaml": []byte(shop)})
	check(t, err)
	return p
}

// Start starts nodes without replicas, and returns the limiter of the first. It is always [Noon] for them.
func Start(t *testing.T, rules string, names ...string) (*limiter.Limiter, *cluster.Cluster, *fabric.Network) {
	t.Helper()
	return StartWith(t, limiter.Config{Now: func() time.Time { return Noon }}, rules, names...)
}

// StartWith is [Start] for a limiter with another clock or a log.
func StartWith(t *testing.T, config limiter.Config, rules string, names ...string) (*limiter.Limiter, *cluster.Cluster, *fabric.Network) {
	t.Helper()
	var members []ring.Member
	for _, name := range names {
		members = append(members, ring.Member{Name: name, Boot: 1, State: ring.Active, RPC: name + ":1"})
	}
	network, view := fabric.New(), ring.NewView(members)
	var nodes []*cluster.Cluster
	for _, name := range names {
		nodes = append(nodes, cluster.New(cluster.Config{
			RPC:     rpc.Config{Self: rpc.Node{Name: name, Boot: 1}, Clock: Noon.UnixNano, Dial: network.Dialer(name)},
			Members: fixedMembers{view}, Room: shard.NewRoom(1000),
		}))
	}
	config.Policy = Parse(t, rules)
	config.Keys = Keys
	config.Cluster = nodes[0]
	l, err := limiter.New(config) // before the cluster opens, because it answers queries
	check(t, err)
	for i, c := range nodes {
		c.Open(network.Listen(names[i] + ":1"))
		t.Cleanup(func() { c.Close() })
	}
	for _, c := range nodes {
		check(t, c.AwaitOwn(t.Context()))
	}
	return l, nodes[0], network
}
