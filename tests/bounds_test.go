package tests

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/testkit/nodetest"
	"weir/internal/testkit/testclock"
	"weir/internal/wiring/program"
)

func TestStatusWarnsBeforeNamesAreFull(t *testing.T) {
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: month, key: [params.org], report: true}}")
	n := nodetest.Start(t, 1, rules, testclock.New(), func(c *program.Config) { c.MaxBuckets = 100 }).Nodes[0]
	client := nodetest.NewClient(t, n.Self().HTTP)
	for i := range 90 {
		request := fmt.Sprintf(`{"buckets":["monthly"],"params":{"org":"%d"}`, i)
		nodetest.Eventually(t, "room for a count", func() bool { // a bucket that was reset takes room until the next sweep
			buckets := client.DecideMany(1, request+"}")[0].Buckets
			return len(buckets) == 1 && buckets[0].Used > 0
		})
		client.Decide(request + `,"action":"reset"}`) // which leaves the name
	}
	want := "near_bound: " + n.Self().Name + " has 90 of at most 100 reported customers. Beyond that, weir usage misses new customers " +
		"without an override. After a flood of invented keys, run weir purge"
	nodetest.Eventually(t, "the fault", func() bool { return strings.Contains(faultsAt(t, n.Self().Admin), want) })
	_, metrics := nodetest.Get(t, "http://"+n.Self().Admin+"/metrics")
	same(t, "the metric", strings.Contains(metrics, "\n"+`weir_bound_used_ratio{bound="customers"} 0.9`+"\n"), true)
}
