package tests

import (
	"fmt"
	"strings"
	"testing"

	"weir/cluster/faults"
	"weir/internal/program"
	"weir/internal/testkit/effort"
	"weir/internal/testkit/nodetest"
	"weir/internal/testkit/testclock"
)

// startWithCounts starts nodes with 1,100 monthly counts. Those fit three nodes, but not two.
func startWithCounts(t *testing.T, nodes int) *nodetest.Cluster {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: month, key: [params.org]}}")
	c := nodetest.Start(t, nodes, rules, testclock.New(), func(config *program.Config) { config.MaxBuckets = 2000 })
	for batch := range 11 {
		var requests []string
		for i := range 100 {
			requests = append(requests, fmt.Sprintf(`{"buckets":["monthly"],"params":{"org":"%d-%d"}}`, batch, i))
		}
		c.Decide("[" + strings.Join(requests, ",") + "]")
	}
	return c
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

func TestSurvivorsThatAreFullAdviseNoPurge(t *testing.T) {
	c := startWithCounts(t, 3)
	same(t, "the stop", c.Nodes[0].Close(t.Context()), nil)
	for _, n := range c.Nodes[1:] {
		board := n.Cluster().Faults()
		nodetest.Eventually(t, "the node is full", func() bool { return board.Has(faults.Full) })
		_, advice, _ := strings.Cut(board.Text(faults.Full), " so far. ")
		same(t, "its advice", advice, "That happened while a member was missing, so they may be real customers. "+
			"See that all members run. Before the next restart, add a node unless there is a primary; then add memory")
	}
}

func TestFullNodeThatMissesNoMemberAdvisesAPurge(t *testing.T) {
	board := startWithCounts(t, 1).Nodes[0].Cluster().Faults()
	nodetest.Eventually(t, "the node is full", func() bool { return board.Has(faults.Full) })
	_, advice, _ := strings.Cut(board.Text(faults.Full), " so far. ")
	same(t, "advice", advice, "After a flood of invented keys, run weir purge; otherwise add memory, or a node unless there is a primary")
}
