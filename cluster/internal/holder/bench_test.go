package holder

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
	"weir/tests/kit/leakytest"
)

// BenchmarkCounters measures a holder whose cluster is undisturbed.
func BenchmarkCounters(b *testing.B) {
	for _, kind := range leakytest.AllKinds() {
		if !kind.Counts {
			continue
		}
		rule, err := leaky.NewRule(kind.Kind, leaky.MaxPeriodLimit, 24*time.Hour)
		if err != nil {
			b.Fatal(err)
		}
		run := func(name string, actions ...leaky.Action) {
			b.Run(kind.Name+"/"+name, func(b *testing.B) {
				p := New(0, NewPeers(id("A"), 1, SilenceLimit, firstTime), func() int64 { return firstTime }, shard.NewRoom(0))
				p.open(1)
				check := leaky.Check{Rule: rule}
				for i := uint64(0); b.Loop(); i++ {
					check.Fingerprint, check.Cost = leaky.Derive(2, i%1024), 500
					for _, action := range actions {
						p.Apply(action, &check, firstTime)
						check.Cost--
					}
				}
			})
		}
		run("take", leaky.Take)
		run("settle", leaky.Take, leaky.Refund)
	}
}
