package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
	"weir/tests/kit/effort"
)

// runSmallFleet is withSmallFleet in a subtest.
func runSmallFleet(t *testing.T, name, zones string, test func(*testing.T, *smallFleet)) {
	t.Run(name, func(t *testing.T) { withSmallFleet(t, zones, 1, test) })
}

func (f *smallFleet) percent(counts int64) int64 { return 100 * counts / smallCapacity }

func (f *smallFleet) accounts(n int) []leaky.Check {
	checks := f.monthly(n)
	for i := range checks {
		checks[i].Fingerprint &^= 1 // see leaky.Invented
	}
	return checks
}

func TestReturningKeysOfRollingWindowsStayWithinTheCapacity(t *testing.T) {
	effort.Long(t)
	for _, c := range []struct{ requests, accounts int }{{1, 0}, {2, 0}, {1, 8000}} {
		runSmallFleet(t, fmt.Sprintf("%+v", c), "-", func(t *testing.T, f *smallFleet) {
			const span = 200 * time.Second
			f.spend(f.accounts(c.accounts), 1)
			keys := f.newKeys(6000, ruleOf(t, leaky.Rolling, 1000, span))
			var peak int64
			for range 22 {
				for range c.requests {
					f.ask("n1", leaky.Take, keys, 1)
				}
				peak = max(peak, f.fullest())
				time.Sleep(span / 20)
			}
			same(t, "peak, in percent of the capacity", f.percent(peak), 100)
		})
	}
}

// The counters of an hour outlive it by a minute, so they crowd the nodes together with those of the next.
func TestEndOfAnHourCostsNoUnitsOfAQuotaByCost(t *testing.T) {
	withSmallFleet(t, "---", 1, func(t *testing.T, f *smallFleet) {
		hourly := ruleOf(t, leaky.Period, 1000, time.Hour)
		spend := func(customers []leaky.Check) {
			for batch := range slices.Chunk(customers, 100) {
				f.ask("n1", leaky.Take, batch, 50)
				time.Sleep(2 * shortBeat)
			}
		}
		ended := f.newKeys(8500, hourly.EndingIn(time.Second))
		spend(ended)
		spend(ended)
		running := f.newKeys(8500, hourly.EndingIn(time.Hour))
		spend(running)
		spend(running)
		f.expectKept("units", running, 100)
	})
}

// flooded returns the nodes that are flooded.
func (f *smallFleet) flooded() []string {
	return slices.DeleteFunc(f.names(), func(name string) bool { return !f.nodes[name].Flooded() })
}

// compact drops every empty word. A sweep leaves a few.
func (f *smallFleet) compact() {
	for _, n := range f.nodes {
		for i := range n.partitions {
			n.partitions[i].Table().Compact(n.clock())
		}
	}
}

// floodBriefly sends invented keys, and waits until they have expired. So no lot decides which counters remain.
func (f *smallFleet) floodBriefly(keys int) {
	f.spend(f.newKeys(keys, ruleOf(f.t, leaky.Period, 9, time.Hour).EndingIn(time.Second)), 1)
	time.Sleep(3 * time.Minute)
	f.compact()
}

func TestFloodedEndsBelowThreeEighths(t *testing.T) {
	withSmallFleet(t, "-", 1, func(t *testing.T, f *smallFleet) {
		const level = smallCapacity * 3 / 8
		f.spend(f.monthly(level-1), 2)
		last := f.spend(f.monthly(1), 2)
		f.floodBriefly(smallCapacity / 4)
		same(t, "at three eighths", fmt.Sprint(f.fullest(), f.flooded()), "7500 [n1]")
		f.ask("n1", leaky.Reset, last, 1)
		f.compact()
		same(t, "below", fmt.Sprint(f.fullest(), f.flooded()), "7499 []")
	})
}

func TestFurtherNodesEndAFlood(t *testing.T) {
	effort.Long(t)
	withSmallFleet(t, "---", 1, func(t *testing.T, f *smallFleet) {
		f.spend(f.monthly(16_000), 2)
		f.floodBriefly(6000)
		same(t, "flooded of three", fmt.Sprint(f.flooded()), "[n1 n2 n3]")
		f.configure = func(c *Config) { c.Room = shard.NewRoom(smallCapacity) }
		f.up("n4", "n5", "n6")
		time.Sleep(sweepParts * sweepEvery)
		same(t, "fullest, in percent of the capacity", f.percent(f.fullest()), 30)
		same(t, "flooded of six", fmt.Sprint(f.flooded()), "[]")
	})
}

func TestFloodedDoesNotFlapInAFlood(t *testing.T) {
	effort.Long(t)
	for _, c := range []struct {
		zones                 string
		accounts, keys, batch int
	}{
		{"-", 0, 20_000, 100},
		{"-", 10_000, 20_000, 100},
		{"---", 0, 25_000, 200},
		{"---", 15_000, 20_000, 200},
		{"------", 0, 60_000, 2000},
	} {
		runSmallFleet(t, fmt.Sprintf("%+v", c), c.zones, func(t *testing.T, f *smallFleet) {
			f.spend(f.accounts(c.accounts), 1)
			var flooded, ended []string
			for batch := range slices.Chunk(f.monthly(c.keys), c.batch) {
				f.ask("n1", leaky.Take, batch, 1)
				for range 4 {
					time.Sleep(shortBeat / 2)
					before := flooded
					flooded = f.flooded()
					ended = append(ended, slices.DeleteFunc(before, func(name string) bool { return slices.Contains(flooded, name) })...)
				}
			}
			same(t, "a node is flooded", len(flooded) > 0, true)
			same(t, "nodes whose fault has ended", fmt.Sprint(ended), "[]")
		})
	}
}
