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

func TestJunkFromBeforeARestartMakesRoom(t *testing.T) {
	withFleet(t, 0, func(t *testing.T, f *fleet) {
		const capacity = 16_000
		f.configure = func(c *Config) { c.Room = shard.NewRoom(capacity) }
		f.up("n1")
		known, disposable := f.orgs(leaky.Period, 1000), uint64(0)
		flood := func(counters int) {
			for range counters / 100 {
				batch := f.orgs(leaky.Period, 1000)[:100]
				for i := range batch {
					disposable++
					batch[i].Partition, batch[i].Fingerprint = uint32(disposable%ring.Partitions), leaky.Derive(1, disposable)
				}
				f.ask("n1", leaky.Take, batch, 1)
				time.Sleep(2 * shortBeat)
			}
		}
		f.ask("n1", leaky.Take, known, 2)
		for range 4 {
			flood(capacity / 2)
			admitted, refused := f.nodes["n1"].Room().TurnedAway()
			same(t, "turned away", admitted+refused, 0)
			f.save("n1")
			f.kill("n1")
			f.up("n1")
		}
		f.expect("known customers", known, 2)
		held := f.nodes["n1"].Room().Counters()
		purged, _ := f.nodes["n1"].Purge(t.Context(), 1, false)
		same(t, "purged and left", fmt.Sprint(purged, f.nodes["n1"].Room().Counters()), fmt.Sprint(held-300, 300))
	})
}

// unbilled returns the checks as those of a limit that a full node counts approximately.
func unbilled(checks []leaky.Check) []leaky.Check {
	for i := range checks {
		checks[i].Billed = false
	}
	return checks
}

// passes returns how many of the checks a take admits.
func (f *smallFleet) passes(checks []leaky.Check) (n int) {
	for _, c := range checks {
		if f.nodes[f.names()[0]].Decide(f.t.Context(), one(c), atHolder(leaky.Take))[0].Results[0].Allowed {
			n++
		}
	}
	return n
}

// After a restart, a crowded node drops counters of one unit. The cell of a rolling count looks just like one.
func TestFloodAfterARestartLiftsNoRollingLimit(t *testing.T) {
	for _, zones := range []string{"-", "--"} {
		withSmallFleet(t, zones, 1, func(t *testing.T, f *smallFleet) {
			exhausted := f.spend(unbilled(f.newKeys(1000, ruleOf(t, leaky.Rolling, 1, 10*time.Hour))), 1)
			f.spend(f.monthly(8900), 1)
			names := f.names()
			for range 2 { // the second start finds the nodes crowded
				for _, name := range names {
					f.save(name)
				}
				f.kill(names...)
				for _, name := range names {
					f.up(name)
				}
				f.spend(f.monthly(1000), 1)
			}
			f.spend(f.monthly(smallCapacity/4), 2) // these are never disposable
			same(t, "some counters are dropped", f.nodes["n1"].Flooded(), true)
			same(t, "exhausted keys that pass", f.passes(exhausted), 0)
		})
	}
}

// The purge follows a handover, so the holder knows only the words.
func TestPurgeDropsNoPartOfACount(t *testing.T) {
	withSmallFleet(t, "--", 1, func(t *testing.T, f *smallFleet) {
		rolling := f.newKeys(50, ruleOf(t, leaky.Rolling, 9, 200*time.Second+time.Hour))
		for range 3 {
			f.spend(rolling, 1)
			time.Sleep(200 * time.Second) // for a further cell
		}
		f.ask("n1", leaky.Refund, rolling, 1) // the latest cell is then empty

		slots := f.newKeys(50, ruleOf(t, leaky.Slots, 9, time.Hour))
		withTicket := func(action leaky.Action, ticket uint64) {
			for i := range slots {
				slots[i].Ticket = ticket
			}
			f.ask("n1", action, slots, 1)
		}
		for ticket := range uint64(3) {
			withTicket(leaky.Take, 1+ticket)
		}
		withTicket(leaky.Release, 1) // only the length of the row then leads to the other two

		moving := f.spend(f.monthly(50), 4)
		receipts := slices.Clone(moving)
		for i := range receipts {
			receipts[i].Fingerprint = leaky.ReceiptOf(receipts[i].Fingerprint)
		}
		f.ask("n1", leaky.Charge, receipts, 1)

		f.spend(f.monthly(50), 3)
		f.spend(f.newKeys(50, ruleOf(t, leaky.Fixed, 9, time.Hour)), 3)
		f.down("n2")
		purged, _ := f.nodes["n1"].Purge(t.Context(), 3, false)
		same(t, "purged", purged, 100)
		f.expectKept("rolling counts", rolling, 2)
		f.expectKept("slots", slots, 2)
		f.expectKept("receipts", receipts, 1)
	})
}

// The keys have spent one unit in the sketch, and two in the table. A drop of that unit would show in no count.
func TestInheritedUnitsGoOnlyWithTheirCount(t *testing.T) {
	withSmallFleet(t, "-", 1, func(t *testing.T, f *smallFleet) {
		filler := shard.NewTable(f.nodes["n1"].Room())
		for key := range uint64(smallCapacity) {
			filler.Set(2*key+2, leaky.Word(time.Now().Add(24*time.Hour).UnixNano()), time.Now().UnixNano())
		}
		// A purge keeps the approximate counts of so short a period.
		rule := ruleOf(t, leaky.Period, 3, 2*time.Hour).EndingIn(2 * time.Hour)
		key := f.spend(unbilled(f.newKeys(1, rule)), 1)
		filler.Clear()
		f.spend(key, 2)
		purged, _ := f.nodes["n1"].Purge(t.Context(), 1, false)
		same(t, "purged", purged, 0)
		same(t, "a fourth request", f.passes(key), 0)
	})
}
