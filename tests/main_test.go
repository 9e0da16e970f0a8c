package tests

import (
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// one starts a node with the default policy and a stopped clock.
func one(t *testing.T) *nodetest.Cluster {
	t.Helper()
	return nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New())
}

// oneBy is like one, with another policy.
func oneBy(t *testing.T, rules string) *nodetest.Cluster {
	t.Helper()
	return nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())
}

// three starts three nodes, each of which owns a third of the buckets. The client sends each call
// to the next one, because all give the same answers.
func three(t *testing.T) *nodetest.Cluster {
	t.Helper()
	return nodetest.Start(t, 3, nodetest.DefaultPolicy(t), testclock.New(), exact)
}

// exact turns off backups. A backup that took over from a slow node could miss its latest units.
func exact(c *daemon.Config) { c.Replicas = 0 }
