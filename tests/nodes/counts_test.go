package nodes

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/overview"
	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const plansPolicy = `version: 1
buckets:
  monthly: {limit: 3, period: month, key: [params.org]}
  tokens:  {limit: 1000, period: month, key: [params.org], counts: cost}
  minute:  {limit: 3, period: minute, key: [params.org]}
  running: {limit: 3, hold: 1m, key: [params.org]}
  login:   {limit: 3, window: 15m, key: [params.org]}
`

func ofOrg(bucket, org string) string {
	return fmt.Sprintf(`{"buckets":[%q],"params":{"org":%q}}`, bucket, org)
}

// admittedOfFive returns how many of five requests each of 20 organisations gets.
func admittedOfFive(c *nodetest.Cluster, bucket, prefix string) string {
	orgs := map[int]int{}
	for org := range 20 {
		admitted := 0
		for _, d := range c.DecideMany(5, ofOrg(bucket, fmt.Sprint(prefix, org))) {
			if d.Allowed {
				admitted++
			}
		}
		orgs[admitted]++
	}
	return fmt.Sprint(orgs)
}

func overviewOf(t *testing.T, n *node.Node) overview.Cluster {
	_, answer := nodetest.Get(t, "http://"+n.Self().Admin+"/v1/cluster")
	return nodetest.Parse[overview.Cluster](t, answer)
}

func TestJunkCountersLiftNoLimit(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const capacity, threeEach = 3200, "map[3:20]"
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, plansPolicy), testclock.New(), func(c *daemon.Config) { c.MaxBuckets = capacity })
	lacksCopies := func(n *node.Node) bool { return n.Cluster().Replication().Admitted > 0 }
	isCrowded := func(n *node.Node) bool { return n.Cluster().Room().Crowded() }
	awaitRoom := func() {
		nodetest.Eventually(t, "the copies have arrived", func() bool { return !slices.ContainsFunc(c.Nodes, lacksCopies) })
		nodetest.Eventually(t, "the nodes have room", func() bool { return !slices.ContainsFunc(c.Nodes, isCrowded) })
	}
	flood := func(name, format string) {
		for batch := range 40 {
			var requests []string
			for i := range capacity / 40 {
				requests = append(requests, fmt.Sprintf(format, fmt.Sprint(name, batch, "/", i)))
			}
			c.Decide("[" + strings.Join(requests, ",") + "]")
			c.Clock.Advance(time.Millisecond) // among counters of one age, each crowded node would draw its own eighth to drop
			awaitRoom()
		}
	}
	same(t, "known customers", admittedOfFive(c, "monthly", "known"), threeEach)
	flood("costly junk", `{"buckets":["tokens"],"cost":700,"params":{"org":%q}}`)
	same(t, "known customers after the flood", admittedOfFive(c, "monthly", "known"), "map[0:20]")
	for _, bucket := range []string{"monthly", "minute", "running", "login"} {
		same(t, "new callers of "+bucket, admittedOfFive(c, bucket, "new"), threeEach)
	}
	awaitRoom()
	admin := c.Nodes[0].Self().Admin
	reportsFlood := func() bool { return strings.Contains(faultsAt(t, admin), "is full of counts of periods") }
	nodetest.Eventually(t, "a fault", reportsFlood)

	dry := postFields(t, admin, "purge", `"dry_run":true`)
	same(t, "a dry run finds nothing", strings.HasPrefix(dry, `{"counters":0,`), false)
	same(t, "the purge", postFields(t, admin, "purge", ""), strings.Replace(dry, "true", "false", 1))
	same(t, "again", postFields(t, admin, "purge", ""), `{"counters":0,"dry_run":false,"unreached":0}`+"\n")
	same(t, "known customers after the purge", admittedOfFive(c, "monthly", "known"), "map[0:20]")
	nodetest.Eventually(t, "no node drops counters", func() bool { return !reportsFlood() })

	flood("more junk", `{"buckets":["monthly"],"params":{"org":%q}}`)
	c.Clock.Advance(31 * 24 * time.Hour)
	same(t, "known customers when their period has turned", admittedOfFive(c, "monthly", "known"), threeEach)
}

// zoneDatabase returns the environment of a process for which America/Vancouver is that many hours from UTC.
func zoneDatabase(t *testing.T, hours int32) []string {
	head := struct {
		Magic                                   [20]byte
		UT, Standard, Leaps, Times, Types, Name uint32
		Offset                                  int32
		Rest                                    [6]byte // not summer time, the index of its name, and the name
	}{Magic: [20]byte{'T', 'Z', 'i', 'f'}, Types: 1, Name: 4, Offset: hours * 3600, Rest: [6]byte{0, 0, 'P', 'T', 'Z'}}
	file, _ := binary.Append(nil, binary.BigEndian, head)
	dir := t.TempDir()
	putFile(t, filepath.Join(dir, "America/Vancouver"), string(file))
	return []string{"ZONEINFO=" + dir}
}

func TestNewZoneDatabaseRefillsNothing(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	dir, net := t.TempDir(), nodetest.NewLoopback(t)
	farAway := (time.Now().Day()+13)%28 + 1
	putFile(t, dir+"/policy.yaml", fmt.Sprintf("version: 1\nbuckets: {monthly: {limit: 3, period: month, starts: %d, zone: America/Vancouver, key: [params.org]}}\n", farAway))
	var ends []float64
	for _, run := range []struct {
		hours int32
		want  string
	}{{-8, "true true true false"}, {-7, "false false false false"}} {
		weir := nodetest.Run(t, zoneDatabase(t, run.hours), net.Flags(1, "--policy", dir+"/policy.yaml", "--snapshot", dir+"/snapshot")...)
		weir.AwaitReady()
		d := nodetest.NewClient(t, net.At(1, 8080)).DecideMany(4, ofOrg("monthly", "acme"))
		same(t, fmt.Sprint("at UTC", run.hours), fmt.Sprint(d[0].Allowed, d[1].Allowed, d[2].Allowed, d[3].Allowed), run.want)
		ends = append(ends, d[3].Buckets[0].ResetAfter)
		if err := weir.Cmd.Process.Signal(syscall.SIGTERM); err != nil || weir.Wait() != 0 {
			t.Fatal("the node did not stop cleanly:", err)
		}
	}
	same(t, "the second database ends the month an hour sooner", ends[0]-ends[1] >= 3600, true)
}

func TestKilledNodeHasSavedItsCountsWithoutASnapshot(t *testing.T) {
	t.Parallel()
	path, rules, clock := filepath.Join(t.TempDir(), "snapshot"), nodetest.ParsePolicy(t, plansPolicy), testclock.New()
	start := func() *nodetest.Cluster {
		return nodetest.Start(t, 1, rules, clock, func(c *daemon.Config) { c.Snapshot = path })
	}
	c := start()
	same(t, "before", admittedOfFive(c, "monthly", "org"), "map[3:20]")
	clock.Advance(time.Second)
	c.Decide(ofOrg("monthly", "last"))
	nodetest.Eventually(t, "the changes are saved", func() bool { return c.Nodes[0].Cluster().Disk().Saved().Equal(clock.Now()) })
	same(t, "kill", c.Nodes[0].Kill(), nil)
	same(t, "after", admittedOfFive(start(), "monthly", "org"), "map[0:20]")
}

func TestFailedLastSnapshotGivesExitStatusOne(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "snapshot")
	weir := nodetest.Run(t, nil, nodetest.NewLoopback(t).Flags(1, "--snapshot", path)...)
	weir.AwaitReady()
	same(t, "blocking the file", os.MkdirAll(path+".tmp/in the way", 0o700), nil)
	same(t, "signal", weir.Cmd.Process.Signal(syscall.SIGTERM), nil)
	same(t, "exit status", weir.Wait(), 1)
	same(t, "it says why", strings.Contains(weir.Stderr.String(), "the last snapshot was not written"), true)
}
