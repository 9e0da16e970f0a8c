package nodes

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/records"
	"weir/internal/records/names"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestStatusWarnsBeforeNamesAreFull(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: month, key: [params.org], report: true}}")
	n := nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) { c.MaxBuckets = 100 }).Nodes[0]
	for i := range uint64(90) { // as requests would, but their counts would fill the node first
		name := (&names.Fields{Fingerprint: i, Ends: 1}).Encode()
		n.Cluster().RecordSync().Note(records.Record{Table: records.Names, Key: name.RecordKey(), Value: string(name)})
	}
	want := "near_bound: " + n.Self().Name + " has 90 of at most 100 reported customers. Beyond that, weir usage misses new customers " +
		"without an override. After a flood of invented keys, run weir purge"
	nodetest.Eventually(t, "the fault", func() bool { return strings.Contains(faultsAt(t, n.Self().Admin), want) })
	_, metrics := nodetest.Get(t, "http://"+n.Self().Admin+"/metrics")
	same(t, "the metric", strings.Contains(metrics, "\n"+`weir_bound_used_ratio{bound="customers"} 0.9`+"\n"), true)
}

func TestUsageStaysIncompleteAfterAPurgeUntilItIsDismissed(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: month, key: [account], report: true}}")
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	start := func(capacity int64) *nodetest.Cluster {
		return nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) {
			c.MaxBuckets = capacity
			c.Snapshot = snapshot
		})
	}
	const request = `{"buckets":["monthly"],"caller":{"account":"%v"},"action":%q}`
	c := start(1000)
	for i := range 100 {
		c.Decide(fmt.Sprintf(request, i, "take"))
		c.Decide(fmt.Sprintf(request, i, "refund"))
	}
	same(t, "the first stop", c.Nodes[0].Close(t.Context()), nil)

	c = start(100)
	c.Nodes[0].Limiter().SetPolicy(nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: day, key: [account], report: true}}"))
	c.Decide(fmt.Sprintf(request, "real", "take")) // under this policy, the node cannot remove the other names
	same(t, "the second stop", c.Nodes[0].Close(t.Context()), nil)

	admin := start(100).Nodes[0].Self().Admin
	same(t, "a dry run", postFields(t, admin, "purge", `"dry_run":true`), `{"counters":0,"dry_run":true,"unreached":0,"names":100}`+"\n")
	same(t, "the purge", postFields(t, admin, "purge", ""), `{"counters":0,"dry_run":false,"unreached":0,"names":100}`+"\n")
	incomplete := func() string {
		_, body := nodetest.Get(t, "http://"+admin+"/v1/usage")
		return fmt.Sprint(nodetest.Parse[map[string]any](t, body)["incomplete"])
	}
	same(t, "after it", incomplete(), `[customers of "monthly" were left out in this period, because their names or counts found no capacity, were purged, or were lost; see weir dismiss]`)
	_, ofOne := nodetest.Get(t, "http://"+admin+"/v1/usage?account=real")
	same(t, "the list of one customer", fmt.Sprint(nodetest.Parse[map[string]any](t, ofOne)["incomplete"]), incomplete())
	nodetest.Eventually(t, "the fault", func() bool { return strings.Contains(faultsAt(t, admin), "left out of weir usage") })
	same(t, "the dismissal", postFields(t, admin, "dismiss", ""), `{"partitions":0,"unreached":0,"gaps":1}`+"\n")
	same(t, "after that", incomplete(), "[]")
}
