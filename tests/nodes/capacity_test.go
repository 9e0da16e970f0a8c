package nodes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// startWithCounts starts nodes with 1,100 monthly counts. Those fit three nodes, but not two.
func startWithCounts(t *testing.T, nodes int) *nodetest.Cluster {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: month, key: [params.org]}}")
	c := nodetest.Start(t, nodes, rules, testclock.New(), func(config *daemon.Config) { config.MaxBuckets = 2000 })
	addCounts(nodetest.NewClient(t, c.Nodes[0].Self().HTTP), "first", 11)
	return c
}

func addCounts(c *nodetest.Client, prefix string, hundreds int) {
	for batch := range hundreds {
		var requests []string
		for i := range 100 {
			requests = append(requests, fmt.Sprintf(`{"buckets":["monthly"],"params":{"org":"%s-%d-%d"}}`, prefix, batch, i))
		}
		c.Decide("[" + strings.Join(requests, ",") + "]")
	}
}

func TestStatusWarnsOfARestartThatDoesNotFit(t *testing.T) {
	c := startWithCounts(t, 3)
	admin := c.Nodes[0].Self().Admin
	nodetest.Eventually(t, "all nodes warn", func() bool { return strings.Count(faultsAt(t, admin), "no_headroom: ") == 3 })
	_, metrics := nodetest.Get(t, "http://"+admin+"/metrics")
	same(t, "the metric", strings.Contains(metrics, "\n"+`weir_fault{kind="no_headroom"} 1`+"\n"), true)
	status, _ := nodetest.Get(t, "http://"+c.Nodes[0].Self().HTTP+"/readyz")
	same(t, "readyz", status, 200)

	c.Add()
	c.Add() // with four, an unlucky ring could still be near the bound
	nodetest.Eventually(t, "further nodes end the fault", func() bool { return !strings.Contains(faultsAt(t, admin), "no_headroom") })
}

// startSurvivors returns the two crowded nodes that remain of three.
func startSurvivors(t *testing.T) *nodetest.Cluster {
	c := startWithCounts(t, 3)
	same(t, "the stop", c.Nodes[2].Close(t.Context()), nil)
	c.Nodes = c.Nodes[:2]
	for _, n := range c.Nodes {
		nodetest.Eventually(t, "the node has all counts", func() bool { return n.Cluster().Settled(n.Cluster().View()) })
		nodetest.Eventually(t, "it says so", func() bool {
			return strings.HasPrefix(n.Cluster().Faults().Text(faults.Full), "is nearly full of counts of periods. It keeps them")
		})
		same(t, "dropped", n.Cluster().Stats().Dropped.Load(), 0)
	}
	return c
}

func TestStatusSaysWhileCapacityIsNotChecked(t *testing.T) {
	c := startSurvivors(t)
	same(t, "notes", fmt.Sprint(overviewOf(t, c.Nodes[0]).Notes), "[{headroom_unknown Capacity for a restart is not checked "+
		"while partitions move or a member is missing. One that has left counts as missing for ten minutes}]")
	c.Clock.Advance(10 * time.Minute)
	nodetest.Eventually(t, "the note ends", func() bool { return len(overviewOf(t, c.Nodes[0]).Notes) == 0 })
}

func TestSurvivorsThatAreFullAdviseNoPurge(t *testing.T) {
	c := startSurvivors(t)
	addCounts(nodetest.NewClient(t, c.Nodes[0].Self().HTTP), "later", 2)
	for _, n := range c.Nodes {
		board := n.Cluster().Faults()
		nodetest.Eventually(t, "the node drops counts", func() bool { return strings.Contains(board.Text(faults.Full), "so it drops") })
		_, advice, _ := strings.Cut(board.Text(faults.Full), " so far. ")
		same(t, "its advice", advice, "That happened while a member was missing, so they may be real customers. "+
			"See that all members run. Before the next restart, add a node unless there is a primary; then add memory")
	}
}

func TestFullNodeThatMissesNoMemberAdvisesAPurge(t *testing.T) {
	board := startWithCounts(t, 1).Nodes[0].Cluster().Faults()
	nodetest.Eventually(t, "the node drops counts", func() bool { return strings.Contains(board.Text(faults.Full), "so it drops") })
	_, advice, _ := strings.Cut(board.Text(faults.Full), " so far. ")
	same(t, "advice", advice, "After a flood of invented keys, run weir purge; otherwise add memory, or a node unless there is a primary")
}
