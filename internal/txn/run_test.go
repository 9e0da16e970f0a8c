package txn

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
)

// mapStore decides at the instant 0.
type mapStore struct {
	words  map[uint64]leaky.Word
	rounds int
	scarce Scarce
	before func(round int) // runs before each round
}

func newStore() *mapStore { return &mapStore{words: map[uint64]leaky.Word{}, before: func(int) {}} }

func (s *mapStore) Scarce() *Scarce { return &s.scarce }

func (s *mapStore) Decide(_ context.Context, groups [][]leaky.Check, round Round) []Reply {
	s.rounds++
	s.before(s.rounds)
	peek := func(c leaky.Check) leaky.Result { return c.Rule.Peek(s.words[c.Fingerprint], 0, c.Cost) }
	replies := make([]Reply, len(groups))
	for i, g := range groups {
		action := round.Action
		if action == leaky.TakeAll && slices.ContainsFunc(g, func(c leaky.Check) bool { return !peek(c).Allowed }) {
			action = leaky.Peek
		}
		for _, c := range g {
			w, r := s.words[c.Fingerprint], peek(c)
			if action == leaky.Refund {
				s.words[c.Fingerprint], r.Allowed = c.Rule.Refund(w, 0, c.Cost), true
			} else if action.Takes() && r.Allowed && !c.PeekOnly {
				s.words[c.Fingerprint], r = c.Rule.Take(w, 0, c.Cost)
			}
			if replies[i].Results = append(replies[i].Results, r); action == leaky.Take && !r.Allowed {
				break
			}
		}
	}
	return replies
}

// over returns a transaction over buckets. Bucket n has the limit n, and lies in partition n/2. A unit adds
// one second to its word.
func over(action leaky.Action, cost int64, buckets ...int) *Txn {
	t := &Txn{Action: action}
	for _, n := range buckets {
		rule, _ := leaky.NewRule(leaky.Bucket, int64(n), time.Duration(n)*time.Second)
		t.Checks = append(t.Checks, leaky.Check{Partition: uint32(n / 2), Fingerprint: uint64(n), Rule: rule, Cost: cost})
	}
	return t
}

func TestBatchAdmitsWhatSingleCallsAdmit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		together, singly := newStore(), newStore()
		var batch, singles []*Txn
		for range 3 {
			action := rapid.SampledFrom([]leaky.Action{leaky.Take, leaky.TakeAll, leaky.Refund}).Draw(t, "action")
			for range rapid.IntRange(0, 15).Draw(t, "count") {
				buckets := rapid.SliceOfNDistinct(rapid.IntRange(1, 9), 0, 4, rapid.ID).Draw(t, "buckets")
				cost := rapid.Int64Range(1, 3).Draw(t, "cost")
				batch, singles = append(batch, over(action, cost, buckets...)), append(singles, over(action, cost, buckets...))
			}
		}
		NewExecutor(together).Run(t.Context(), batch, Options{})
		for i, want := range singles {
			NewExecutor(singly).Run(t.Context(), singles[i:i+1], Options{})
			if got := batch[i]; got.Taken() != want.Taken() || got.Action != leaky.TakeAll && !slices.Equal(got.Outcomes, want.Outcomes) {
				t.Fatalf("transaction %d: %v, want %v", i, got.Outcomes, want.Outcomes)
			}
		}
		if !maps.Equal(together.words, singly.words) {
			t.Fatalf("spent %v, want %v", together.words, singly.words)
		}
	})
}

func TestBatchNeedsTheRoundsOfOneTransaction(t *testing.T) {
	for action, want := range map[leaky.Action]int{leaky.Take: 3, leaky.TakeAll: 3, leaky.Peek: 1, leaky.Refund: 1} {
		var batch []*Txn
		for user := range 100 {
			batch = append(batch, over(action, 1, 1+user, 200, 300))
		}
		s := newStore()
		if NewExecutor(s).Run(t.Context(), batch, Options{}); s.rounds != want {
			t.Errorf("action %d: %d rounds, want %d", action, s.rounds, want)
		}
	}
}

// A rival fills bucket 8 between the peek and the take, and may refund it.
func TestLoserOfRaceRefundsAndTriesAgain(t *testing.T) {
	for refunds, want := range map[bool]string{false: "1 map[2:0 8:8000000000]", true: "-1 map[2:1000000000 8:1000000000]"} {
		s, loser := newStore(), over(leaky.TakeAll, 1, 2, 8)
		s.before = func(round int) {
			if round == 3 {
				s.words[8] = 8e9
			} else if round == 4 && refunds {
				s.words[8] = 0
			}
		}
		NewExecutor(s).Run(t.Context(), []*Txn{loser}, Options{})
		if got := fmt.Sprint(loser.Refusal(), s.words); got != want {
			t.Errorf("rival refunds: %t: got %s, want %s", refunds, got, want)
		}
	}
}

func TestOutcomeStatesExcessOfPeriod(t *testing.T) {
	rule, _ := leaky.NewRule(leaky.Period, 10, time.Hour)
	s, peek := newStore(), &Txn{Action: leaky.Peek, Checks: []leaky.Check{{Fingerprint: 2, Rule: rule, Cost: 1}}}
	s.words[2] = rule.Charge(0, 0, 13)
	NewExecutor(s).Run(t.Context(), []*Txn{peek}, Options{})
	if o := peek.Outcomes[0]; o.Allowed || o.Remaining != 0 || o.Excess != 3 {
		t.Errorf("got %+v, want a refusal with an excess of 3", o)
	}
}
