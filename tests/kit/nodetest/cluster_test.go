package nodetest_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

// A node keeps trying the address of a dead seed or member, whose port the system may give to a node of another test.
func TestClustersOfDifferentTestsStayApart(t *testing.T) {
	rules := nodetest.DefaultPolicy(t)
	first := nodetest.Start(t, 1, rules, nil)
	second := nodetest.Start(t, 1, rules, nil, func(c *daemon.Config) {
		c.Join = []string{first.Nodes[0].Self().Gossip}
		c.JoinTimeout = 100 * time.Millisecond
	})
	for _, c := range []*nodetest.Cluster{first, second} {
		if members := c.Nodes[0].Cluster().View().Members(); len(members) != 1 {
			t.Errorf("a cluster has %d members, want 1", len(members))
		}
	}
}

func TestTemporaryDirectoriesOutlastTheNodes(t *testing.T) {
	var dir string
	c := nodetest.Start(t, 0, nil, nil)
	t.Cleanup(func() { // runs just before the nodes are killed
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("a node may still be saving: %v", err)
		}
	})
	dir = t.TempDir()
	c.Add(func(config *daemon.Config) { config.Snapshot = filepath.Join(dir, "snapshot") })
}
