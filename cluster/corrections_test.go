package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
)

// counters returns 100 counts of each kind that keeps a number.
func (f *fleet) counters() (checks []leaky.Check) {
	for i, kind := range []leaky.Kind{leaky.Period, leaky.Fixed, leaky.Rolling} {
		checks = append(checks, f.orgs(kind, 10_000)[100*i:][:100]...)
	}
	return checks
}

func TestCorrectionsReachAcrossASplit(t *testing.T) {
	type step struct {
		node   string
		action leaky.Action
		cost   int64
	}
	const take, refund, reset = leaky.Take, leaky.Refund, leaky.Reset
	stories := []struct {
		name  string
		steps []step // after 100 were used
		want  int64
	}{
		{"settled on the small side", []step{{"n1", take, 500}, {"n3", refund, 499}}, 101},
		{"settled on the large side", []step{{"n3", take, 500}, {"n1", refund, 499}}, 101},
		{"settled to and fro", []step{{"n1", take, 500}, {"n3", refund, 499}, {"n3", take, 500}, {"n1", refund, 500}}, 101},
		{"both reset", []step{{"n1", reset, 0}, {"n3", reset, 0}, {"n1", take, 50}, {"n3", take, 50}}, 100},
		{"a reset between takes", []step{{"n1", take, 7}, {"n3", reset, 0}, {"n1", take, 50}}, 50},
		{"an excessive refund", []step{{"n1", take, 7}, {"n3", refund, 5000}, {"n3", take, 30}, {"n1", take, 50}}, 80},
	}
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		of := func(story int) []leaky.Check {
			checks := f.counters()
			for i := range checks {
				checks[i].Fingerprint += uint64(story) << 8
			}
			return checks
		}
		for i := range stories {
			f.ask("n1", take, of(i), 100)
		}
		f.split("n3", func() {
			for turn := range 4 {
				for i, story := range stories {
					if turn < len(story.steps) {
						f.ask(story.steps[turn].node, story.steps[turn].action, of(i), story.steps[turn].cost)
					}
				}
				time.Sleep(600 * time.Millisecond)
			}
		})
		for i, story := range stories {
			f.expect(story.name, of(i), story.want)
		}
	})
}

func TestRefundReachesAReservationThatTheReplicaLacks(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		f.ask("n1", leaky.Take, f.counters(), 10)
		f.rest()
		f.ask("n3", leaky.Take, f.counters(), 500)
		f.net.Isolate(hostOf("n3"))
		time.Sleep(5 * time.Second)
		f.ask("n1", leaky.Refund, f.counters(), 499)
		f.net.Reconnect(hostOf("n3"))
		time.Sleep(agreeing)
		f.rest()
		f.expect("settled", f.counters(), 11)
	})
}

// A node's failure must not overload the others: each copy of a journal has all its entries.
func TestJournalsOfManyBusyPartitionsTakeTurns(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		var checks []leaky.Check
		for n := range uint64(20) {
			for _, c := range f.orgs(leaky.Period, 10_000) {
				c.Fingerprint += n << 8
				checks = append(checks, c)
			}
		}
		var sent atomic.Int64
		f.net.Sent = func(_, _ string, bytes int) { sent.Add(int64(bytes)) }
		f.kill("n3")
		for round := range 20 {
			if round == 10 {
				sent.Store(0)
			}
			f.ask("n1", leaky.Take, checks, 1)
			time.Sleep(300 * time.Millisecond)
		}
		if perTake := sent.Load() / int64(10*len(checks)); perTake > 150 { // 94 are usual, and 345 without turns
			t.Errorf("nodes have sent %d bytes for each take", perTake)
		}
	})
}

func TestCorrectionsReachTheLastNodeThatReturns(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		refunded, reset := f.counters(), f.counters()
		for i := range reset {
			reset[i].Fingerprint += 1 << 8
		}
		all := append(f.counters(), reset...)
		f.ask("n1", leaky.Take, all, 100)
		f.saveChanges()
		f.kill("n2", "n3")
		f.ask("n1", leaky.Take, all, 800)
		f.saveChanges()
		f.kill("n1")
		f.up("n2", "n3")
		same(t, "absent nodes", f.awaited("n2"), `["n1"]`)
		f.ask("n2", leaky.Refund, refunded, 500)
		f.ask("n2", leaky.Reset, reset, 0)
		f.up("n1")
		same(t, "absent nodes afterwards", f.awaited("n2"), "[]")
		f.expect("refunded", refunded, 400)
		f.expect("reset", reset, 0)
	})
}

func TestCorrectionsOfLostCountsOutlastADismissal(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		refunded, reset := f.counters(), append(f.counters(), f.orgs(leaky.Meter, 1000)...)
		for i := range reset {
			reset[i].Fingerprint += 1 << 8
		}
		f.ask("n1", leaky.Take, append(f.counters(), reset...), 500)
		f.saveChanges()
		f.kill("n2", "n3")
		f.ask("n1", leaky.Refund, refunded, 400)
		f.ask("n1", leaky.Reset, reset[:450], 0)
		f.nodes["n1"].Dismiss(t.Context())
		f.ask("n1", leaky.Reset, reset[450:], 0)
		time.Sleep(45 * time.Second)
		f.up("n2", "n3")
		f.expect("refunded", refunded, 100)
		f.expect("reset", reset, 0)
	})
}

func TestFixedSpanThatBeginsDuringALossEndsWithTheLostOne(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		spans := func(length time.Duration) []leaky.Check {
			checks := f.orgs(leaky.Fixed, 1000)
			for i := range checks {
				checks[i].Fingerprint += uint64(length)
				checks[i].Rule = ruleOf(t, leaky.Fixed, 1000, length)
			}
			return checks
		}
		running, ended, began := spans(30*time.Second), spans(10*time.Second), time.Now()
		f.ask("n1", leaky.Take, append(spans(30*time.Second), ended...), 999)
		f.saveChanges()
		f.kill("n2", "n3")
		time.Sleep(time.Until(began.Add(11 * time.Second)))
		f.ask("n1", leaky.Take, append(spans(30*time.Second), ended...), 1)
		f.up("n2", "n3")
		f.expect("a span that runs", running, 1000)
		f.expect("a span that has ended meanwhile", ended, 1)
		time.Sleep(time.Until(began.Add(31 * time.Second)))
		f.expect("after the first span", running, 0)
	})
}
