package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/shard"
)

const smallCapacity = 20_000

// smallFleet is a fleet whose nodes have smallCapacity.
type smallFleet struct {
	*fleet
	lastKey uint64
}

// withSmallFleet runs a test with a node for each letter, as in inZones.
func withSmallFleet(t *testing.T, zones string, replicas int, test func(*testing.T, *smallFleet)) {
	withFleet(t, 0, func(t *testing.T, f *fleet) {
		f.inZones(zones)
		setZone := f.configure
		f.configure = func(c *Config) {
			setZone(c)
			c.Room = shard.NewRoom(smallCapacity)
			c.Replicas = replicas
		}
		for i := range zones {
			f.up(fmt.Sprint("n", i+1))
		}
		test(t, &smallFleet{fleet: f})
	})
}

// newKeys returns checks with unused keys of the sort that callers can invent.
func (f *smallFleet) newKeys(n int, r leaky.Rule) (checks []leaky.Check) {
	for range n {
		f.lastKey++
		checks = append(checks, check(uint32(f.lastKey%ring.Partitions), leaky.Derive(1, f.lastKey), r))
	}
	return checks
}

func (f *smallFleet) monthly(n int) []leaky.Check {
	return f.newKeys(n, f.orgs(leaky.Period, 9)[0].Rule)
}

// spend sends that many requests for each check, and returns the checks.
func (f *smallFleet) spend(checks []leaky.Check, requests int) []leaky.Check {
	for batch := range slices.Chunk(checks, 100) {
		for range requests {
			f.ask(f.names()[0], leaky.Take, batch, 1)
		}
		time.Sleep(2 * shortBeat)
	}
	return checks
}

// expectKept gives the nodes time to drop counts, and checks that each still has that many units.
func (f *smallFleet) expectKept(what string, checks []leaky.Check, used int64) {
	f.t.Helper()
	time.Sleep(sweepEvery)
	same(f.t, what, f.ask(f.names()[0], leaky.Peek, checks, 0), fmt.Sprint(map[int64]int{used: len(checks)}))
}

// restartAll stops each node as soon as the previous one is ready, and calls whileDown before it returns.
func (f *smallFleet) restartAll(whileDown func()) {
	for _, name := range f.names() {
		f.down(name)
		whileDown()
		f.boots++
		f.nodes[name] = f.start(name, f.boots, f.names()...)
	}
	f.rest()
}

func (f *smallFleet) fullest() (held int64) {
	for _, n := range f.nodes {
		held = max(held, n.Room().Held())
	}
	return held
}

func TestCopiesAreNoFlood(t *testing.T) {
	restart := func(f *smallFleet) { f.restartAll(func() {}) }
	for _, c := range []struct {
		name, zones         string
		replicas, customers int
		event               func(*smallFleet)
	}{
		{"four nodes restart", "----", 1, 13_000, restart},
		{"three nodes without replicas restart", "---", 0, 16_000, restart},
		{"three nodes restart after a removal", "----", 1, 11_000, func(f *smallFleet) {
			f.down("n4")
			restart(f)
		}},
		{"one of two nodes in a zone is killed", "aabb", 1, 15_000, func(f *smallFleet) { f.kill("n4") }},
		{"a crowded node loads its disk", "--", 0, 15_000, func(f *smallFleet) {
			f.down("n2")
			f.save("n1")
			f.kill("n1")
			f.up("n1")
		}},
		{"a node is cut off", "---", 1, 12_500, func(f *smallFleet) { f.split("n3", func() {}) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			withSmallFleet(t, c.zones, c.replicas, func(_ *testing.T, f *smallFleet) {
				customers := f.spend(f.monthly(c.customers), 1)
				f.expectKept("before", customers, 1)
				c.event(f)
				f.expectKept("afterwards", customers, 1)
			})
		})
	}
}

func TestCopiesOfRollingWindowsAreNoFlood(t *testing.T) {
	withSmallFleet(t, "---", 1, func(t *testing.T, f *smallFleet) {
		const span = 200 * time.Second
		customers := f.newKeys(2500, ruleOf(t, leaky.Rolling, 9, span))
		f.spend(customers, 1)
		for range 2 {
			time.Sleep(span / 20) // for a further cell
			f.spend(customers, 1)
		}
		f.kill("n3")
		f.expectKept("after the death", customers, 3)
		f.spend(f.monthly(2000), 1)
		f.expectKept("after new keys have found the nodes full", customers, 3)
	})
}

func TestMergedCountsAreNoFlood(t *testing.T) {
	withSmallFleet(t, "--", 1, func(_ *testing.T, f *smallFleet) {
		customers := f.monthly(14_000)
		f.split("n2", func() {
			f.ask("n1", leaky.Take, customers[:7000], 1)
			f.ask("n2", leaky.Take, customers[7000:], 1)
		})
		f.expectKept("both sides", customers, 1)
	})
}

// A node joins with the counts of a lineage of its own.
func TestReplicasOfMergedCountsAreNoFlood(t *testing.T) {
	withSmallFleet(t, "---", 1, func(_ *testing.T, f *smallFleet) {
		f.down("n3")
		customers := f.spend(f.monthly(9000), 1)
		apart := f.monthly(6000)
		f.nodes["n3"] = f.start("n3", 100)
		f.ask("n3", leaky.Take, apart, 1)
		f.save("n3")
		f.kill("n3")
		f.boots = 100
		f.up("n3")
		f.down("n3")
		f.expectKept("all", append(customers, apart...), 1)
	})
}

func TestNewCustomersCountWhileCopiesExceedTheirShare(t *testing.T) {
	for _, kind := range []leaky.Kind{leaky.Period, leaky.Quota} {
		withSmallFleet(t, "---", 1, func(_ *testing.T, f *smallFleet) {
			r := f.orgs(kind, 9)[0].Rule
			customers := f.spend(f.newKeys(11_500, r), 1)
			f.restartAll(func() { customers = append(customers, f.spend(f.newKeys(200, r), 1)...) })
			f.expectKept(fmt.Sprint(kind), customers, 1)
		})
	}
}

func TestFloodIsDroppedWhileANodeIsDown(t *testing.T) {
	withSmallFleet(t, "---", 1, func(t *testing.T, f *smallFleet) {
		trials := f.spend(f.monthly(2000), 1)
		f.spend(f.monthly(10_000), 2)
		f.kill("n3")
		f.spend(f.monthly(smallCapacity/16-1), 1)
		f.expectKept("trials", trials, 1)
		same(t, "flooded below a sixteenth", f.nodes["n1"].Flooded(), false)
		f.spend(f.monthly(1), 1)
		f.expectKept("trials", trials, 1)
		same(t, "flooded at a sixteenth", f.nodes["n1"].Flooded(), true)
		f.spend(f.monthly(smallCapacity/2), 1)
		f.expectKept("trials after the flood", trials, 1)
		same(t, "turned away", fmt.Sprint(f.nodes["n1"].Room().TurnedAway()), "0 0")
	})
}

func TestFloodOfHourlyCountsIsDropped(t *testing.T) {
	withSmallFleet(t, "-", 1, func(t *testing.T, f *smallFleet) {
		trials := f.spend(f.monthly(2000), 1)
		f.spend(f.newKeys(smallCapacity, ruleOf(t, leaky.Period, 9, time.Hour).EndingIn(time.Hour)), 1)
		f.expectKept("trials", trials, 1)
		same(t, "turned away", fmt.Sprint(f.nodes["n1"].Room().TurnedAway()), "0 0")
	})
}

func TestFloodThatUsesKeysTwiceEvictsNoTrial(t *testing.T) {
	withSmallFleet(t, "---", 1, func(_ *testing.T, f *smallFleet) {
		trials := f.spend(f.monthly(2000), 1)
		f.spend(f.monthly(smallCapacity), 2)
		f.expectKept("trials", trials, 1)
	})
}

func TestRestartsGiveAFloodNoFurtherRoom(t *testing.T) {
	for kind, want := range map[leaky.Kind]string{leaky.Period: "[88 92 96 96 96 96]", leaky.Quota: "[85 86 86 86 86 86]"} {
		withSmallFleet(t, "---", 1, func(t *testing.T, f *smallFleet) {
			flood := func(keys int) { f.spend(f.newKeys(keys, f.orgs(kind, 9)[0].Rule), 2) }
			trials := f.spend(f.monthly(2000), 1)
			flood(smallCapacity)
			var peaks []int64
			for _, name := range slices.Repeat(f.names(), 2) {
				f.down(name)
				flood(smallCapacity / 5)
				peaks = append(peaks, 100*f.fullest()/smallCapacity)
				f.up(name)
				flood(smallCapacity / 5)
			}
			same(t, "peaks, in percent of the capacity", fmt.Sprint(peaks), want)
			f.expectKept("trials", trials, 1)
		})
	}
}

// Each restart forgets which counters were used once, until the node has no capacity for another.
func TestJunkFromBeforeRestartsIsDropped(t *testing.T) {
	withSmallFleet(t, "-", 1, func(_ *testing.T, f *smallFleet) {
		customers := f.spend(f.monthly(1000), 2)
		f.spend(f.monthly(8900), 1)
		for range 4 {
			f.save("n1")
			f.kill("n1")
			f.up("n1")
			f.spend(f.monthly(1000), 1)
		}
		f.spend(f.monthly(3000), 1)
		f.expectKept("new customers", f.spend(f.monthly(50), 2), 2)
		f.expectKept("earlier ones", customers, 2)
	})
}

func TestAccountsKeepAnEighthBesideCopiesOfInventedKeys(t *testing.T) {
	withSmallFleet(t, "--", 0, func(t *testing.T, f *smallFleet) {
		f.spend(f.monthly(18_000), 2)
		f.down("n2")
		accounts := f.monthly(smallCapacity/8 + 100)
		for i := range accounts {
			accounts[i].Fingerprint &^= 1 // see leaky.Invented
		}
		f.spend(accounts, 1)
		f.expectKept("accounts", accounts[:smallCapacity/8], 1)
		same(t, "held", f.fullest(), 18_000+smallCapacity/8)
	})
}
