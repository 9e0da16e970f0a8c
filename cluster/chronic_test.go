package cluster

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/timing"
	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
)

const (
	lateRounds = 600
	// oneTakeover is how many takes of a count, 90 ms apart or more, fit into a beat and two round trips to a late node.
	oneTakeover = 3
)

// lateCluster has three nodes, and one count in each of 30 partitions.
type lateCluster struct {
	*slowFleet
	checks []leaky.Check
	ofN3   int64 // how many of these partitions n3 owns
}

func startLateCluster(f *slowFleet) *lateCluster {
	f.launch("n1", "n2", "n3")
	f.finish("the start")
	c := &lateCluster{slowFleet: f}
	n3 := f.process("n3")
	for p := range uint32(30) {
		c.checks = append(c.checks, check(p, 2, rule(f.t, 10_000, leaky.MaxWindow)))
		if n3.peers.Placement().Owns(p, n3.self) {
			c.ofN3++
		}
	}
	return c
}

// ask takes a unit of each count every 100 ms for a minute, at the nodes in turn. It calls before at the start of each round.
func (c *lateCluster) ask(before func(round int)) {
	var asking sync.WaitGroup
	nodes := c.running()
	for round := range lateRounds {
		before(round)
		for i, check := range c.checks {
			asking.Go(func() { nodes[(round+i)%len(nodes)].Decide(c.t.Context(), one(check), take) })
		}
		time.Sleep(100 * time.Millisecond)
	}
	asking.Wait()
}

// expectCounts checks that each count is within a tolerance of the units that were taken.
func (c *lateCluster) expectCounts(checks []leaky.Check, taken, tolerance int64) {
	c.t.Helper()
	for count := range c.used(checks) {
		if count < taken-tolerance || count > taken+tolerance {
			c.t.Errorf("a count is %d, want %d give or take %d", count, taken, tolerance)
		}
	}
}

func (c *lateCluster) takeovers() (sum int64) {
	for _, n := range c.running() {
		sum += n.Stats().TakenOver.Load()
	}
	return sum
}

// The round trips are 80 ms, and 104 ms for one second in four. Now and then the other nodes are late for a moment, too.
func TestNodeNearTheTimeoutIsReplacedOnce(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		c := startLateCluster(f)
		c.ask(func(round int) {
			trip := 80 * time.Millisecond
			if round%40 < 10 {
				trip = 104 * time.Millisecond
			}
			late := "n3"
			if round%100 == 75 {
				late = ""
			}
			f.lag.Store(&lag{trip, late})
		})
		same(t, "takeovers", c.takeovers(), c.ofN3)
		f.lag.Store(&lag{trip: 2 * hop})
		f.finish("the delay")
		c.expectCounts(c.checks, lateRounds, oneTakeover)
	})
}

// One worker asks for a count of n3, and serves a request in 10 ms.
func TestLateNodeHoldsAWorkerBackForTenSeconds(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		c := startLateCluster(f)
		n1 := f.process("n1")
		group := one(check(owned(t, three, "n3 n1"), 2, rule(t, 10_000, leaky.MaxWindow)))
		var served int64
		work := func(d time.Duration) (perSecond int64) {
			before := served
			for end := time.Now().Add(d); time.Now().Before(end); served++ {
				n1.Decide(t.Context(), group, take)
				time.Sleep(10 * time.Millisecond)
			}
			return (served - before) / int64(d/time.Second)
		}
		f.lag.Store(&lag{80 * time.Millisecond, "n3"})
		same(t, "requests a second at first", work(timing.Chronic), 11)
		same(t, "takeovers until then", c.takeovers(), 0)
		work(time.Second)
		same(t, "requests a second afterwards", work(20*time.Second), 100)
		same(t, "takeovers", c.takeovers(), 1)
		f.lag.Store(&lag{trip: 2 * hop})
		f.finish("the delay")
		c.expectCounts(group[0], served, oneTakeover)
	})
}

// n3 and n4 are late. Neither can take over from the other, so a detour through the replica would only time out.
func TestLateHolderAndReplicaCountNothingTwice(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		var isLate atomic.Bool
		f.net.Delay = func(from, to string) time.Duration {
			late := []string{hostOf("n3"), hostOf("n4")}
			if isLate.Load() && (slices.Contains(late, from) || slices.Contains(late, to)) {
				return 30 * time.Millisecond
			}
			return hop
		}
		f.launch(namesOf(5)...)
		f.finish("the start")
		c := &lateCluster{slowFleet: f}
		partition := owned(t, "n1:active n2:active n3:active n4:active n5:active", "n3 n4")
		c.checks = []leaky.Check{check(partition, 2, rule(t, 10_000, leaky.MaxWindow))}
		isLate.Store(true)
		c.ask(func(int) {})
		same(t, "takeovers", c.takeovers(), 0)
		c.expectCounts(c.checks, lateRounds, 0)
	})
}

func TestLateNodeWithoutReplicasGetsItsCallsDirectly(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		f.configure = func(c *Config) { c.Replicas = 0 }
		f.launch("n1", "n2", "n3")
		time.Sleep(10 * time.Second)
		group := one(check(owned(t, three, "n3 n1"), 2, rule(t, 10_000, leaky.MaxWindow)))
		f.lag.Store(&lag{60 * time.Millisecond, "n3"})
		var taken int64
		for began := time.Now(); time.Since(began) < 2*timing.Chronic; {
			for name, want := range map[string]time.Duration{"n2": 60 * time.Millisecond, "n3": 0} {
				sent := time.Now()
				taken++
				f.process(name).Decide(t.Context(), group, take)
				if took := time.Since(sent); took != want {
					t.Fatalf("after %s, a call at %s took %s, want %s", sent.Sub(began), name, took, want)
				}
			}
		}
		(&lateCluster{slowFleet: f}).expectCounts(group[0], taken, 0)
	})
}

// n2 must hand partitions to n3, although it has replaced that node before.
func TestLeavingNodeTakesNothingBackFromASlowOne(t *testing.T) {
	effort.Long(t)
	for _, trip := range []time.Duration{70 * time.Millisecond, 130 * time.Millisecond} {
		withSlowFleet(t, func(t *testing.T, f *slowFleet) {
			c := startLateCluster(f)
			n2 := f.process("n2")
			f.lag.Store(&lag{trip, "n3"})
			var before int64
			c.ask(func(round int) {
				switch round {
				case 150:
					before = n2.Stats().TakenOver.Load()
					n2.ring.SetState(ring.Leaving)
				case 250:
					same(t, "partitions of n2 after ten seconds", n2.Replication().Held, 0)
				}
			})
			same(t, "takeovers by n2 while it leaves", n2.Stats().TakenOver.Load()-before, 0)
		})
	}
}

// n1 and n3 find each other late, and n2 finds neither so. From 15 seconds on, n1 now and then finds n2 late for a moment.
func TestLateLinkRepeatsNoTakeover(t *testing.T) {
	effort.Long(t)
	for _, trip := range []time.Duration{50 * time.Millisecond, 80 * time.Millisecond, 120 * time.Millisecond} {
		withSlowFleet(t, func(t *testing.T, f *slowFleet) {
			var isLate, stalls atomic.Bool
			f.net.Delay = func(from, to string) time.Duration {
				if isLate.Load() && from != hostOf("n2") && to != hostOf("n2") {
					return trip / 2
				}
				if stalls.Load() && to == hostOf("n1") {
					return 45 * time.Millisecond
				}
				return hop
			}
			c := startLateCluster(f)
			isLate.Store(true)
			var early int64
			c.ask(func(round int) {
				stalls.Store(round >= 150 && round%40 == 0)
				if round == 50 {
					early = c.takeovers()
				}
			})
			same(t, "takeovers after the first five seconds", c.takeovers()-early, 0)
			isLate.Store(false)
			f.finish("the delay")
			c.expectCounts(c.checks, lateRounds, oneTakeover)
		})
	}
}

// A takeover would only move the overload to the replicas.
func TestOverloadCausesNoTakeover(t *testing.T) {
	effort.Long(t)
	for name, primary := range map[string]string{"a flood of all nodes": "", "a flood of the primary": "n3"} {
		t.Run(name, func(t *testing.T) {
			withSlowFleet(t, func(t *testing.T, f *slowFleet) {
				var isFlooded atomic.Bool
				f.primary = primary
				f.configure = func(c *Config) {
					isTarget := primary == "" || c.RPC.Self.Name == primary
					c.Overloaded = func() bool { return isTarget && isFlooded.Load() }
				}
				c := startLateCluster(f)
				f.expectLayout(primary)
				isFlooded.Store(true)
				f.lag.Store(&lag{90 * time.Millisecond, primary})
				c.ask(func(int) {})
				same(t, "takeovers", c.takeovers(), 0)
				c.expectCounts(c.checks, lateRounds, 0)
			})
		})
	}
}
