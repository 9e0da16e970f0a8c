package txn

import (
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"weir/leaky"
)

func TestRoundsOfTakeAllFollowWhatIsLeft(t *testing.T) {
	s := newStore()
	for i, step := range []struct {
		used leaky.Word // of count 100
		want string
	}{
		{0, "1 rounds, taken true, left 99 199"},
		{49, "1 rounds, taken true, left 50 198"},
		{50, "3 rounds, taken true, left 49 197"}, // known to be scarce
		{0, "3 rounds, taken true, left 99 196"},
		{50, "2 rounds, taken true, left 49 195"}, // not known
		{0, "3 rounds, taken true, left 99 194"},
		{100, "3 rounds, taken false, left 0 194"}, // with a refund
		{100, "1 rounds, taken false, left 0 194"},
	} {
		s.rounds = 0
		s.Set(100, step.used*1e9, 0)
		x := over(leaky.TakeAll, 1, 100, 200)
		NewExecutor(s).Run(t.Context(), []*Txn{x}, Options{})
		if got := fmt.Sprintf("%d rounds, taken %t, left %d %d", s.rounds, x.Taken(), x.Outcomes[0].Remaining, x.Outcomes[1].Remaining); got != step.want {
			t.Errorf("step %d: %s, want %s", i, got, step.want)
		}
	}
}

func TestLargeBucketsAdmitInOrderAndRefusalsSpendNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newStore()
		for n := uint64(200); n <= 205; n++ {
			s.Set(n, 1e9*rapid.SampledFrom([]leaky.Word{0, 95, 100, 195, 200}).Draw(t, "used"), 0)
		}
		want := maps.Clone(s.words())
		var batch []*Txn
		for range rapid.IntRange(1, 120).Draw(t, "count") {
			counts := rapid.SliceOfNDistinct(rapid.IntRange(200, 205), 1, 3, rapid.ID).Draw(t, "buckets")
			batch = append(batch, over(leaky.TakeAll, rapid.Int64Range(1, 2).Draw(t, "cost"), counts...))
		}
		NewExecutor(s).Run(t.Context(), batch, Options{})
		for i, x := range batch {
			after, fits := maps.Clone(want), true
			for _, c := range x.Checks {
				after[c.Fingerprint] += leaky.Word(c.Cost * 1e9)
				fits = fits && after[c.Fingerprint] <= leaky.Word(c.Rule.Limit()*1e9)
			}
			if x.Taken() != fits {
				t.Fatalf("transaction %d: taken %t, want %t", i, x.Taken(), fits)
			}
			if fits {
				want = after
			}
		}
		if !maps.Equal(s.words(), want) {
			t.Fatalf("spent %v, want %v", s.words(), want)
		}
	})
}
