package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const oneQuota = "version: 1\nbuckets: {monthly: {limit: 50000, period: month, key: [params.org], report: true}}\n"

// startStored starts a node that keeps its files in a directory.
func startStored(t *testing.T, rules, dir string, clock *testclock.Clock, change ...func(*daemon.Config)) withCustomers {
	change = append([]func(*daemon.Config){storedAs(dir, "one")}, change...)
	return withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), clock, change...)}
}

// replicated lets each of two nodes keep all counts. Otherwise a node drops the partitions that it hands over, and reports a loss.
func replicated(c *daemon.Config) { c.Replicas = 1 }

func storedAs(dir, name string) func(*daemon.Config) {
	return func(c *daemon.Config) {
		c.Name = name
		c.Snapshot = filepath.Join(dir, name)
		c.Replicas = 0
	}
}

// crash saves and kills all nodes.
func (c withCustomers) crash(dir string) {
	c.run("usage") // the first node then has all names
	for _, n := range c.Nodes {
		if _, err := n.Cluster().Disk().Save(filepath.Join(dir, n.Self().Name), ""); err != nil {
			c.Fatal(err)
		}
	}
	for _, n := range c.Nodes {
		if err := n.Kill(); err != nil {
			c.Fatal(err)
		}
	}
}

// on moves the clock to a day such as 01-29.
func (c withCustomers) on(day string) {
	at, _ := time.Parse(time.DateOnly, "2026-"+day)
	c.Clock.Advance(at.Sub(c.Clock.Now()))
}

var lossCause = regexp.MustCompile(`were lost at|has restarted without|were left out`)

// doubts returns the exit status of a command, and the losses that it names.
func (c withCustomers) doubts(args string) string {
	output := c.run(args)
	return fmt.Sprint(output[:1], lossCause.FindAllString(output, -1))
}

func damageSnapshot(t *testing.T, dir string) {
	if err := os.WriteFile(filepath.Join(dir, "one"), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// afterEachLoss runs a test on 29 January, after acme has lost its count. It has sent these further fields.
func afterEachLoss(t *testing.T, fields string, test func(c withCustomers)) {
	for cause, lose := range map[string]func(c withCustomers, dir string){
		"were lost at": func(c withCustomers, dir string) {
			c.crash(dir)
			damageSnapshot(c.T, dir)
		},
		"has restarted without": func(c withCustomers, dir string) {
			c.Add(storedAs(dir, "two"), replicated)
			c.crash(dir)
		},
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			c := startStored(t, oneQuota, dir, testclock.New(), replicated)
			c.on("01-29")
			c.spend("acme", 40_000, fields)
			lose(c, dir)
			c = startStored(t, oneQuota, dir, c.Clock, replicated)
			c.spend("acme", 1000, fields)
			nodetest.Eventually(t, "the list is incomplete", func() bool { return c.doubts("usage") == "1["+cause+"]" })
			test(c)
		})
	}
}

// endJanuary lets a loss reach its end. The wait for a member runs on the machine's clock, so forget ends it in its place.
func (c withCustomers) endJanuary() {
	c.on("02-01")
	c.Clock.Advance(-5 * time.Second)
	nodetest.Eventually(c.T, "the gap is noted", func() bool { return strings.Contains(c.run("usage"), "were left out") })
	c.run("forget two")
	c.on("02-01")
}

const gapOfLoss = "1[were left out]"

func TestLossMakesOnlyTheListsOfItsPeriodIncomplete(t *testing.T) {
	t.Parallel()
	afterEachLoss(t, "", func(c withCustomers) {
		c.endJanuary()
		c.spend("acme", 2, "")
		same(c.T, "the next period", c.doubts("usage"), "0[]")
		same(c.T, "a preview", c.doubts("policy preview "+writeTemp(c.T, strings.Replace(oneQuota, "50000", "45000", 1))), "0[]")
		same(c.T, "a backup", c.doubts("backup "+filepath.Join(c.TempDir(), "backup")), "0[]")
		same(c.T, "January", c.doubts("usage --previous"), gapOfLoss)
		c.on("03-01")
		same(c.T, "February", c.doubts("usage --previous"), "0[]")
	})
}

func TestLossFollowsTheBillingDayOfACustomer(t *testing.T) {
	t.Parallel()
	afterEachLoss(t, `,"billing_day":28`, func(c withCustomers) {
		c.endJanuary()
		c.on("02-27")
		same(c.T, "on the last day", c.doubts("usage"), gapOfLoss)
		c.on("03-20")
		same(c.T, "the next period", c.doubts("usage"), "0[]")
		same(c.T, "as the previous period", c.doubts("usage --previous"), gapOfLoss)
		c.on("03-28")
		same(c.T, "a period later", c.doubts("usage --previous"), "0[]")
	})
}

func TestRestoreBesideADamagedSnapshotIsIncomplete(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "backup")
	withoutDisk := startReporting(t)
	withoutDisk.spend("acme", 4000, "")
	withoutDisk.run("backup", file)
	const restored = " Restored the backup of 2026-01-01 00:00 UTC"
	same(t, "without a snapshot", withoutDisk.firstLine("restore "+file), "0"+restored)
	same(t, "with a good one", startStored(t, reportedRules, t.TempDir(), testclock.New()).firstLine("restore "+file), "0"+restored)

	damageSnapshot(t, dir)
	output := startStored(t, reportedRules, dir, testclock.New()).run("restore", file)
	same(t, "with a damaged one", linesWith(output, "Restored")+linesWith(output, "incomplete"), "1"+restored+"\n"+
		`weir: the restore is incomplete: node "one" has not saved the restore `+
		"(it cannot use its snapshot; follow the advice of that fault, and restore again), "+
		"so a stop of all nodes could lose some of it; see weir status\n")
}
