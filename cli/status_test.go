package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/policy"
	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// The third member has another policy, and then dies.
func TestStatusShowsMembersAndTheirProblems(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules, other := nodetest.DefaultPolicy(t), nodetest.ParsePolicy(t, "version: 1\nbuckets: {a: {limit: 20, window: 10h}}\n")
	c := nodetest.Start(t, 0, rules, testclock.New()) // no bucket expires
	add := func(name, version string, p *policy.Policy) {
		t.Helper()
		c.Add(func(config *daemon.Config) {
			config.Name, config.Version, config.Policy, config.FailAfter = name, version, p, time.Second
			config.Cluster = "test" // the status shows it
		})
	}
	add("one", "v1.2.3", rules)
	add("two", "v1.2.4-0.20261217055807-59b724a0c1d2+dirty", rules)
	c.Decide(`{"route":"GET /users/@me","caller":{"account":"1"}}`)

	one := c.Nodes[0]
	// row returns the expected line of a member.
	row := func(name, state, version, policy, rest string, node *node.Node) string {
		view, live := one.Cluster().View(), "-"
		if node != nil {
			live = fmt.Sprint(node.Cluster().LiveCounts())
		}
		return strings.TrimRight(fmt.Sprintf("%-6s  %-6s  %5d  %8d  %6s  %-18s  %s%s",
			name, state, view.Owned(name), view.ReplicasAt(name), live, version, policy[:8], rest), " ") + "\n"
	}
	table := func(t *testing.T, status int, note string, rows func() string) {
		t.Helper()
		quiet := func() bool {
			return !slices.ContainsFunc(c.Nodes, func(n *node.Node) bool {
				if !n.Cluster().Settled(n.Cluster().View()) {
					return true
				}
				r := n.Cluster().Replication()
				return r.Lag != 0 || r.Moving != 0 || r.Held != one.Cluster().View().Owned(n.Self().Name)
			})
		}
		nodetest.Eventually(t, "nothing moves", quiet)
		stats := one.Cluster().Stats()
		const idle = "No request was decided in the last minute, not counting the last 5 seconds\n"
		const goingBack = "\nDowngrade: Can go back to release 0.23, with the flags and policy fields that it knows\n"
		const age = "The policy has not changed since the start at 2026-01-01 00:00:00 UTC\n"
		moves := fmt.Sprintf("\nReplication lag 0.000s; partitions moving 0, given %d, taken %d\n", stats.HandedOver.Load(), stats.TakenOver.Load())
		expect(t, status, "Cluster test, as one sees it\n\n"+rows()+moves+idle+age+"\n"+note+goingBack, "", "status", "--admin", "http://"+one.Self().Admin)
	}
	const (
		names       = "MEMBER  STATE   OWNED  REPLICAS  COUNTS  VERSION             POLICY    ANSWERS\n"
		namesMarked = "MEMBER  STATE   OWNED  REPLICAS  COUNTS  VERSION             POLICY      ANSWERS\n"
	)
	table(t, exitOK, "No faults\n", func() string {
		return names +
			row("one", "active", "v1.2.3", rules.Hash(), "  yes", one) +
			row("two", "active", "59b724a0c1d2+dirty", rules.Hash(), "  yes", c.Nodes[1])
	})

	add("three", "v1.2.3", other)
	table(t, exitFailed, "three has another policy than one, so limits depend on the node. Give all nodes the same file\n", func() string {
		return namesMarked +
			row("one", "active", "v1.2.3", rules.Hash(), "    yes", one) +
			row("three", "active", "v1.2.3", other.Hash(), " *  yes", c.Nodes[2]) +
			row("two", "active", "59b724a0c1d2+dirty", rules.Hash(), "    yes", c.Nodes[1])
	})

	if err := c.Nodes[2].Kill(); err != nil {
		t.Fatal(err)
	}
	c.Nodes = c.Nodes[:2]
	nodetest.Eventually(t, "its death is noticed", func() bool {
		m, ok := one.Cluster().View().Member("three")
		return ok && m.State == ring.Failed && !one.Cluster().Circuit("three")
	})
	const unchecked = "Note: Capacity for a restart is not checked while partitions move or a member is missing. " +
		"One that has left counts as missing for ten minutes\n"
	table(t, exitFailed, "three does not answer, so its replicas decide. Restart it or replace it\n"+unchecked, func() string {
		return names +
			row("one", "active", "v1.2.3", rules.Hash(), "  yes", one) +
			row("three", "failed", "v1.2.3", other.Hash(), "  no", nil) +
			row("two", "active", "59b724a0c1d2+dirty", rules.Hash(), "  yes", c.Nodes[1])
	})

	forget := func(name string) []string { return []string{"forget", name, "--admin", one.Self().Admin} }
	expect(t, exitOK, "three is forgotten\n", "", forget("three")...)
	table(t, exitOK, "No faults\n"+unchecked, func() string {
		return names +
			row("one", "active", "v1.2.3", rules.Hash(), "  yes", one) +
			row("two", "active", "59b724a0c1d2+dirty", rules.Hash(), "  yes", c.Nodes[1])
	})
	const refused = "HTTP 400: member: "
	expect(t, exitUsage, "", "weir: http://"+one.Self().Admin+": "+refused+`"two" is active, not failed; stop the node, and it leaves by itself`+"\n", forget("two")...)
	expect(t, exitUsage, "", "weir: http://"+one.Self().Admin+": "+refused+`there is no failed member "three"`+"\n", forget("three")...)
}

func TestStatusNamesAClusterWithoutALabel(t *testing.T) {
	t.Parallel()
	_, admin := start(t, func(c *daemon.Config) { c.Cluster = "" })
	_, stdout, _ := command(admin("status")...)
	if !strings.HasPrefix(stdout, "Cluster weir, as ") || !strings.HasSuffix(stdout, "\nNo faults\n") {
		t.Errorf("got %s", stdout)
	}
}

func TestDroppedTakesAreNoFault(t *testing.T) {
	t.Parallel()
	node := fakeNode(t, func(string) (int, string) {
		return 200, `{"members":[{"name":"a"}],"refusals":{"dropped_takes":{"b":1200,"a":20}}}`
	})
	status, stdout, _ := command("status", "--admin", node)
	same(t, "status", fmt.Sprint(status, " ", linesWith(stdout, "dropped")), "0 Takes dropped in the last ten minutes: 20 on a and 1,200 on b. "+
		"Clients stopped waiting during a pause or overload, so these requests may be uncounted\n")
}
