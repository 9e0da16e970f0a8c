// Package nodetest starts nodes for tests, and asks them. [Start] runs them in the process of
// the test, on loopback and if wanted under a stopped clock; [Run] runs the program weir.
// Both are the same node. A [Client] asks either.
package nodetest

import (
	"context"
	"crypto/rand"
	"sync"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/policy"
	"weir/policy/file"
	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/testclock"
)

// Cluster is a number of nodes in the process of the test, with a client that asks them in
// turn. It kills all of them when the test ends.
type Cluster struct {
	*Client
	Nodes []*node.Node
	Clock *testclock.Clock // nil: the real one
	rules *policy.Policy
	label string // its own, or it would merge with a cluster that still tries a port which one of its nodes has got
}

// Start starts n nodes, and returns when all of them see each other. If clock is nil, they
// use the real one. Each function in change may change the configuration of every node.
func Start(t testing.TB, n int, rules *policy.Policy, clock *testclock.Clock, change ...func(*daemon.Config)) *Cluster {
	t.Helper()
	c := &Cluster{Clock: clock, rules: rules, label: rand.Text()}
	t.TempDir() // the first call schedules the removal of all, which must wait until the nodes have stopped writing
	t.Cleanup(c.kill)
	document := customDocument
	if rules != nil && rules.BuiltIn {
		document = strictDocument
	}
	c.Client = clientOf(t, document, c.Addresses)
	for range n {
		c.start(change)
	}
	c.settle()
	return c
}

// Add starts one more node, and returns when all nodes see each other.
func (c *Cluster) Add(change ...func(*daemon.Config)) *node.Node {
	c.T.Helper()
	added := c.start(change)
	c.settle()
	return added
}

func (c *Cluster) start(change []func(*daemon.Config)) *node.Node {
	c.T.Helper()
	config := daemon.Config{Config: node.Config{
		Cluster: c.label, Policy: c.rules, Replicas: 1,
		// Tests are about answers, not about the speed of the machine: no node is taken for
		// dead because it is slow.
		JoinTimeout: time.Minute, ForwardTimeout: 20 * time.Second, FailAfter: time.Minute,
		Version: "test",
	}}
	for _, n := range c.Nodes {
		config.Join = append(config.Join, n.Self().Gossip)
	}
	if c.Clock != nil {
		config.Now = c.Clock.Now
	}
	for _, f := range change {
		f(&config)
	}
	ctx, cancel := context.WithTimeout(context.Background(), effort.Patience())
	defer cancel()
	n, err := daemon.Open(ctx, config)
	if err != nil {
		c.T.Fatal(err)
	}
	c.Nodes = append(c.Nodes, n)
	return n
}

// settle waits until every node sees all of them as active.
func (c *Cluster) settle() {
	c.T.Helper()
	defer c.logViewsIfFailed()
	Eventually(c.T, "every node sees all as active", func() bool {
		for _, n := range c.Nodes {
			view, active := n.Cluster().View(), 0
			for _, m := range view.Members() {
				if m.State == ring.Active {
					active++
				}
			}
			if active != len(c.Nodes) || view.Digest() != c.Nodes[0].Cluster().View().Digest() {
				return false
			}
		}
		return true
	})
}

func (c *Cluster) logViewsIfFailed() {
	if !c.T.Failed() {
		return
	}
	for _, n := range c.Nodes {
		c.T.Logf("%s sees %+v", n.Self().Name, n.Cluster().View().Members())
	}
}

func (c *Cluster) kill() {
	for _, n := range c.Nodes {
		if err := n.Kill(); err != nil {
			c.T.Errorf("stopping a node: %v", err)
		}
	}
}

// Addresses returns the addresses of the nodes' HTTP APIs.
func (c *Cluster) Addresses() (addresses []string) {
	for _, n := range c.Nodes {
		addresses = append(addresses, n.Self().HTTP)
	}
	return addresses
}

var defaultPolicy = sync.OnceValues(file.Default)

// DefaultPolicy returns the embedded policy, the same for all tests.
func DefaultPolicy(t testing.TB) *policy.Policy {
	t.Helper()
	p, err := defaultPolicy()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// ParsePolicy parses a policy.
func ParsePolicy(t testing.TB, text string) *policy.Policy {
	t.Helper()
	p, _, err := file.Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Eventually waits until the condition holds. The test fails if it does not within [effort.Patience].
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Within(t, effort.Patience(), what, condition)
}

// Within is Eventually with another bound.
func Within(t testing.TB, bound time.Duration, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(bound)
	for pause := 5 * time.Millisecond; !condition(); pause = min(pause*5/4, 50*time.Millisecond) { // many conditions are costly
		select {
		case <-time.After(pause):
		case <-deadline:
			t.Fatalf("not within %s: %s", bound, what)
		}
	}
}
