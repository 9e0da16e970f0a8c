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
	"weir/shard"
)

// testStore decides at the instant 0, as nodes do.
type testStore struct {
	TableStore
	rounds int
	before func(round int)                          // runs before each round
	fails  func(group []leaky.Check, r Round) fault // nil if the store never fails
}

type fault uint8

const (
	none fault = iota
	requestLost
	answerLost
)

func newStore() *testStore {
	return &testStore{Table: shard.NewTable(shard.NewRoom(0)), before: func(int) {}}
}

func (s *testStore) Decide(_ context.Context, groups [][]leaky.Check, round Round) []Reply {
	s.rounds++
	s.before(s.rounds)
	replies := make([]Reply, len(groups))
	for i, g := range groups {
		f := none
		if s.fails != nil {
			f = s.fails(g, round)
		}
		if f != requestLost {
			replies[i].Results = Apply(round.Action, s, g, nil, 0)
		}
		if f != none {
			replies[i] = Reply{Degraded: true, Unreached: true}
		}
	}
	return replies
}

// words returns the counts that are not empty.
func (s *testStore) words() map[uint64]leaky.Word {
	words := make(map[uint64]leaky.Word)
	s.Range(0, func(fingerprint uint64, w leaky.Word) bool { words[fingerprint] = w; return true })
	return words
}

// over returns a transaction over counts. Count n has the limit n, and lies in partition n/2. A unit adds
// one second to its word.
func over(action leaky.Action, cost int64, counts ...int) *Txn {
	t := &Txn{Action: action}
	for _, n := range counts {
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
				counts := rapid.SliceOfNDistinct(rapid.IntRange(1, 9), 0, 4, rapid.ID).Draw(t, "buckets")
				cost := rapid.Int64Range(1, 3).Draw(t, "cost")
				batch, singles = append(batch, over(action, cost, counts...)), append(singles, over(action, cost, counts...))
			}
		}
		NewExecutor(together).Run(t.Context(), batch, Options{})
		for i, want := range singles {
			NewExecutor(singly).Run(t.Context(), singles[i:i+1], Options{})
			if got := batch[i]; got.Taken() != want.Taken() || got.Action != leaky.TakeAll && !slices.Equal(got.Outcomes, want.Outcomes) {
				t.Fatalf("transaction %d: %v, want %v", i, got.Outcomes, want.Outcomes)
			}
		}
		if !maps.Equal(together.words(), singly.words()) {
			t.Fatalf("spent %v, want %v", together.words(), singly.words())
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

// A rival fills count 8 between the peek and the take, and may refund it.
func TestLoserOfRaceRefundsAndTriesAgain(t *testing.T) {
	for refunds, want := range map[bool]string{false: "true map[8:8000000000]", true: "false map[2:1000000000 8:1000000000]"} {
		s, loser := newStore(), over(leaky.TakeAll, 1, 2, 8)
		s.before = func(round int) {
			if round == 3 {
				s.Set(8, 8e9, 0)
			} else if round == 4 && refunds {
				s.Set(8, 0, 0)
			}
		}
		NewExecutor(s).Run(t.Context(), []*Txn{loser}, Options{})
		if got := fmt.Sprint(loser.Refused(), s.words()); got != want {
			t.Errorf("rival refunds: %t: got %s, want %s", refunds, got, want)
		}
	}
}

// A rival fills one count after the peek. A unit in a larger one, even for a moment, could refuse another caller.
func TestLoserOfRaceTouchesNoLargerBucket(t *testing.T) {
	for _, lost := range []uint64{2, 4, 6} {
		s, loser := newStore(), over(leaky.TakeAll, 1, 8, 2, 6, 4)
		s.before = func(round int) {
			if round == 2 {
				s.Set(lost, leaky.Word(lost*1e9), 0)
			}
			for count := range s.words() {
				if count > lost {
					t.Errorf("round %d: the loser of bucket %d has a unit of bucket %d", round, lost, count)
				}
			}
		}
		NewExecutor(s).Run(t.Context(), []*Txn{loser}, Options{})
		if got, want := fmt.Sprint(loser.Refused(), s.words()), fmt.Sprintf("true map[%d:%d]", lost, lost*1e9); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestManySmallBucketsNeedFewRounds(t *testing.T) {
	s, x := newStore(), over(leaky.TakeAll, 1, 2, 4, 6, 8, 10, 12, 14, 16)
	NewExecutor(s).Run(t.Context(), []*Txn{x}, Options{})
	if s.rounds != 5 || len(s.words()) != 8 {
		t.Errorf("%d rounds have taken %v, want 5 rounds and 8 buckets", s.rounds, s.words())
	}
}

func TestOutcomeStatesExcessOfPeriod(t *testing.T) {
	rule, _ := leaky.NewRule(leaky.Period, 10, time.Hour)
	s, peek := newStore(), &Txn{Action: leaky.Peek, Checks: []leaky.Check{{Fingerprint: 2, Rule: rule, Cost: 1}}}
	s.Set(2, rule.Charge(0, 0, 13), 0)
	NewExecutor(s).Run(t.Context(), []*Txn{peek}, Options{})
	if o := peek.Outcomes[0]; o.Allowed || o.Remaining != 0 || o.Excess != 3 {
		t.Errorf("got %+v, want a refusal with an excess of 3", o)
	}
}
