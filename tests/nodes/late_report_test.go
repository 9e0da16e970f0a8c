package nodes

import (
	"path/filepath"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestUsageIsIncompleteIfARestartAddsReport(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	// isIncomplete starts a node with each of the buckets in turn, and asks the last one.
	isIncomplete := func(buckets ...string) (incomplete bool) {
		snapshot := filepath.Join(t.TempDir(), "state")
		for _, fields := range buckets {
			rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: month, "+fields+"}}")
			n := nodetest.Start(t, 1, rules, nil, func(c *daemon.Config) { c.Name, c.Snapshot = "one", snapshot }).Nodes[0]
			nodetest.NewClient(t, n.Self().HTTP).Decide(`{"buckets":["monthly"],"params":{"org":"acme","team":"red"}}`)
			_, list := nodetest.Get(t, "http://"+n.Self().Admin+"/v1/usage")
			incomplete = strings.Contains(list, "since report was added")
			same(t, "the stop", n.Close(t.Context()), nil)
		}
		return incomplete
	}
	const plain, reported = "key: [params.org]", "key: [params.org], report: true"
	same(t, "added", isIncomplete(plain, reported), true)
	same(t, "after a further restart", isIncomplete(plain, reported, reported), true)
	same(t, "always reported", isIncomplete(reported, reported), false)
	same(t, "the counts begin anew", isIncomplete("key: [params.team]", reported), false)
}
