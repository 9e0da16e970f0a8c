package txn

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
)

// vary makes count 5 a shadow, and gives the counts 6 to 8 a penalty, of which 7 is a shadow, too. A larger limit makes
// each unit half a second.
func vary(t *Txn, larger bool) *Txn {
	for i := range t.Checks {
		c := &t.Checks[i]
		c.Shadow = c.Fingerprint == 5 || c.Fingerprint == 7
		if 6 <= c.Fingerprint && c.Fingerprint <= 8 {
			c.Penalty = &leaky.Penalty{Fingerprint: 100 * c.Fingerprint, For: []time.Duration{time.Hour}}
		}
		if larger {
			c.Rule, _ = leaky.NewRule(leaky.Bucket, 2*c.Rule.Limit(), c.Rule.Window())
		}
	}
	return t
}

func TestBatchStartsTheBlocksOfSingleCalls(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		together, singly := newStore(), newStore()
		action := rapid.SampledFrom([]leaky.Action{leaky.Take, leaky.TakeAll, leaky.TakeAll}).Draw(t, "action")
		var batch, singles []*Txn
		for range rapid.IntRange(1, 20).Draw(t, "count") {
			counts := rapid.SliceOfNDistinct(rapid.IntRange(3, 9), 1, 4, rapid.ID).Draw(t, "buckets")
			cost := rapid.Int64Range(0, 5).Draw(t, "cost")
			larger := rapid.Bool().Draw(t, "larger")
			batch = append(batch, vary(over(action, cost, counts...), larger))
			singles = append(singles, vary(over(action, cost, counts...), larger))
		}
		NewExecutor(together).Run(t.Context(), batch, Options{})
		for i, want := range singles {
			NewExecutor(singly).Run(t.Context(), singles[i:i+1], Options{})
			if batch[i].Refused() != want.Refused() {
				t.Fatalf("transaction %d: %v, want %v", i, batch[i].Outcomes, want.Outcomes)
			}
		}
		if !maps.Equal(together.words(), singly.words()) {
			t.Fatalf("spent %v, want %v", together.words(), singly.words())
		}
	})
}

// A client in a loop must not cost its batch a round for each of its requests.
func TestCallerInALoopAddsFewRounds(t *testing.T) {
	for _, c := range []struct {
		name            string
		count           int
		allowed, rounds int
	}{
		{"a block", 6, 6, 5},
		{"a shadow", 5, 100, 6},
		{"a shadow with a block", 7, 100, 6},
	} {
		var batch []*Txn
		for range 100 {
			batch = append(batch, vary(over(leaky.TakeAll, 1, c.count, 200), false))
		}
		s := newStore()
		NewExecutor(s).Run(t.Context(), batch, Options{})
		allowed := len(slices.DeleteFunc(batch, (*Txn).Refused))
		if allowed != c.allowed || s.rounds != c.rounds {
			t.Errorf("%s: %d allowed in %d rounds, want %d in %d", c.name, allowed, s.rounds, c.allowed, c.rounds)
		}
	}
}

func TestTransactionDoesNotWaitForItself(t *testing.T) {
	twice := vary(over(leaky.TakeAll, 4, 6, 200, 6), false)
	NewExecutor(newStore()).Run(t.Context(), []*Txn{twice}, Options{})
	if !twice.Refused() {
		t.Errorf("it has taken 8 units of 6: %v", twice.Outcomes)
	}
}
