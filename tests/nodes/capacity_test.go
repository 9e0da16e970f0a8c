package nodes

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/internal/records"
	"weir/internal/records/bounds"
	"weir/internal/records/names"
	"weir/limiter/engine"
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
		advice, _, _ = strings.Cut(advice, ". It also estimates ")
		same(t, "a purge is advised", strings.Contains(board.Text(faults.Full), "purge"), false)
		same(t, "its advice", advice, "That happened while a member was missing, so they may be real customers. "+
			"See that all members run. Before the next restart, add a node unless there is a primary; then add memory")
	}
}

func TestFullNodeThatMissesNoMemberAdvisesAPurge(t *testing.T) {
	board := startWithCounts(t, 1).Nodes[0].Cluster().Faults()
	nodetest.Eventually(t, "the node drops counts", func() bool { return strings.Contains(board.Text(faults.Full), "so it drops") })
	_, advice, _ := strings.Cut(board.Text(faults.Full), " so far. ")
	same(t, "advice", advice, "After a flood of invented keys, run weir purge; otherwise add memory, or a node unless there is a primary. "+
		"It also estimates the counts of keys that had no room. "+
		"The estimates wrongly take at least a third of the limit from under 1 % of new keys, and all of it from under 1 %")
}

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

func TestLargeTenantIsANoteAndNoFault(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {user: {limit: 9, fixed: 1d, key: [params.org, caller]}}")
	n := nodetest.Start(t, 1, rules, testclock.New()).Nodes[0]
	client := nodetest.NewClient(t, n.Self().HTTP)
	for first := 0; first < 50_100; first += 100 { // each key has two counts
		var requests []string
		for i := range 100 {
			requests = append(requests, fmt.Sprintf(`{"buckets":["user"],"params":{"org":"acme"},"caller":{"account":"%d"}}`, first+i))
		}
		client.Decide("[" + strings.Join(requests, ",") + "]")
	}
	same(t, "notes", fmt.Sprint(overviewOf(t, n).Notes), "[{large_partition "+n.Self().Name+" holds 100,200 counts in one partition, "+
		"so the failure of a node can stall other requests. To spread them, reorder the key, as in [caller, params.org], "+
		"or divide the group. That costs a round trip, and starts the counts from 0; the old ones stay until they expire. "+
		"See docs/routes.md#large-tenants}]")
	same(t, "faults", faultsAt(t, n.Self().Admin), "")
	status, _ := nodetest.Get(t, "http://"+n.Self().HTTP+"/readyz")
	same(t, "readyz", status, 200)
}

// faultWith returns the fault of a cluster whose customers each have an override and a monthly quota, in the first
// hours of a month: a customer then has three names. Its key, plan and zone have the 50 bytes that the manual allows.
func faultWith(customers, mib int) string {
	const recordOverhead = 48
	name := (&names.Fields{Key: names.Key("").With("org", strings.Repeat("x", 50-len("org")))}).Encode()
	nameBytes := len(name.RecordKey()) + len(name) + recordOverhead
	return bounds.Fault([]bounds.Use{
		{Bound: bounds.Overrides, Held: customers, Most: records.MaxRecords},
		{Bound: bounds.Customers, Held: customers, Most: engine.MaxNames},
		{Bound: bounds.Names, Held: 3 * customers, Most: 3 * records.MaxRecords},
		{Bound: bounds.NameBytes, Held: 3 * customers * nameBytes, Most: engine.NameBudget(int64(mib) << 20)},
	})
}

func TestAdvertisedNumberOfCustomersCausesNoFault(t *testing.T) {
	for _, c := range []struct{ file, pattern string }{
		{"scaling.md", `\| reported customers \|.* (\S+) \|\n`},
		{"kubernetes.md", `size: {customers: (\d+)`},
		{"deploy/helm/values.yaml", `customers: .* at most (\S+)`},
		{"deploy/helm/values.schema.json", `"customers": .* at most (\S+)\.`},
		{"deploy/helm/templates/NOTES.txt", `size.customers\) (\d+)`},
		{"deploy/helm/templates/NOTES.txt", `at most (\S+) customers`},
	} {
		match := regexp.MustCompile(c.pattern).FindStringSubmatch(nodetest.ReadFile(t, docs+c.file))
		if match == nil {
			t.Errorf("%s has no match for %s", c.file, c.pattern)
			continue
		}
		customers, err := strconv.Atoi(strings.ReplaceAll(match[1], ",", ""))
		if err != nil {
			t.Errorf("%s: %v", c.file, err)
		}
		if fault := faultWith(customers, 1024); fault != "" {
			t.Errorf("%s advertises %d customers, but then a node %s", c.file, customers, fault)
		}
	}
}

func TestCustomersOfEachSizeOfMemoryCauseNoFault(t *testing.T) {
	customers := regexp.MustCompile(`\| reported customers \| (\S+) \| (\S+) \| (\S+) \|`)
	row := customers.FindStringSubmatch(nodetest.ReadFile(t, docs+"scaling.md"))
	if row == nil {
		t.Fatal("scaling.md has no row of reported customers")
	}
	for i, mib := range []int{256, 512, 1024} {
		customers, err := strconv.Atoi(strings.ReplaceAll(row[1+i], ",", ""))
		same(t, "the error", err, nil)
		same(t, "the fault of "+row[1+i], faultWith(customers, mib), "")
	}
}

func TestShareOfNamesIsThatOfTheManual(t *testing.T) {
	for mib, want := range map[int64]int{0: 512, 128: 32, 256: 76, 512: 230, 1024: 512, 2144: 512} {
		same(t, "MiB of names", engine.NameBudget(mib<<20)>>20, want)
	}
}

func TestOperatorsSeeAndEndEstimates(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 1, window: 30d, key: [params.org]}}")
	c := nodetest.Start(t, 1, rules, testclock.New(), func(config *daemon.Config) { config.MaxBuckets = 200 })
	admin := c.Nodes[0].Self().Admin
	metric := func(name string) string {
		_, metrics := nodetest.Get(t, "http://"+admin+"/metrics")
		return regexp.MustCompile(`\n` + regexp.QuoteMeta(name) + ` (.*)`).FindStringSubmatch(metrics)[1]
	}
	same(t, "before", metric("weir_estimate_bytes"), "0")

	addCounts(nodetest.NewClient(t, c.Nodes[0].Self().HTTP), "flood", 5)
	same(t, "bytes", metric("weir_estimate_bytes"), "18432") // two small sheets
	for _, share := range []string{"weir_estimate_inflated_ratio", "weir_estimate_wrong_ratio"} {
		same(t, share+" is under 1 %", regexp.MustCompile(`^0(\.00\d+)?$`).MatchString(metric(share)), true)
	}
	same(t, "uncounted", metric(`weir_full_total{policy="admit"}`), "0")
	same(t, "some are estimated", metric(`weir_full_total{policy="estimate"}`) != "0", true)
	const words = "estimates the counts of keys that had no room. " +
		"The estimates wrongly take at least a third of the limit from under 1 % of new keys, and all of it from under 1 %"
	nodetest.Eventually(t, "the status says so", func() bool { return strings.Contains(faultsAt(t, admin), words) })

	nodetest.PostBody(t, admin, "purge", "application/json", "{}")
	same(t, "after a purge", metric("weir_estimate_bytes"), "0")
	nodetest.Eventually(t, "the status follows", func() bool { return !strings.Contains(faultsAt(t, admin), words) })
}

func TestOperatorsSeeForgottenRefunds(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 20, window: 12h, key: [params.org]}}")
	c := nodetest.Start(t, 1, rules, testclock.New(), func(config *daemon.Config) { config.MaxBuckets = 200 })
	self := c.Nodes[0].Self()
	send := func(action string, first int) {
		var list []string
		for org := first; org < first+1000; org++ {
			list = append(list, fmt.Sprintf(`{"buckets":["monthly"],"params":{"org":"%d"},"action":%q}`, org, action))
		}
		nodetest.PostBody(t, self.HTTP, "decide", "application/json", "["+strings.Join(list, ",")+"]")
	}
	send("take", 0) // these keep the room
	for first := 1000; first <= 20_000; first += 1000 {
		send("take", first)
		send("refund", first)
	}
	const forgotten = "12356" // of 20,000 credits, for which there are 7,644 places
	_, metrics := nodetest.Get(t, "http://"+self.Admin+"/metrics")
	same(t, "the metric", regexp.MustCompile(`\nweir_estimate_forgotten_refunds (.*)`).FindStringSubmatch(metrics)[1], forgotten)
	const words = "They have had no room for " + forgotten + " of their refunds, so keys that rely on refunds may be locked out"
	nodetest.Eventually(t, "the status says so", func() bool { return strings.Contains(faultsAt(t, self.Admin), words) })
}
