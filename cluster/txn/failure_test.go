package txn

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
)

// withSlots adds a count of one slot in its own partition, at that index.
func withSlots(t *Txn, at int) *Txn {
	rule, _ := leaky.NewRule(leaky.Slots, 1, time.Minute)
	t.Checks = slices.Insert(t.Checks, at, leaky.Check{Partition: 50, Fingerprint: 100, Rule: rule, Cost: 1, Ticket: leaky.NewTicket()})
	return t
}

func (s *testStore) freeSlots() int64 {
	return s.Apply(leaky.Peek, &withSlots(new(Txn), 0).Checks[0], 0).Remaining
}

func TestRefusedTakeKeepsNoSlot(t *testing.T) {
	for _, action := range []leaky.Action{leaky.Take, leaky.TakeAll} {
		for _, partition := range []uint32{50, 1} { // apart from the count, or in its group
			s, first, second := newStore(), over(action, 2, 2), withSlots(over(action, 1, 2), 0)
			second.Checks[0].Partition = partition
			NewExecutor(s).Run(t.Context(), []*Txn{first, second}, Options{})
			if got := fmt.Sprint(second.Refused(), s.freeSlots(), second.Outcomes[0].Remaining); got != "true 1 1" {
				t.Errorf("action %d, partition %d: refused, free and shown are %s", action, partition, got)
			}
		}
	}
}

// Only releases always arrive.
func TestRefusedTakeKeepsNoSlotWhateverFails(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		action := rapid.SampledFrom([]leaky.Action{leaky.Take, leaky.TakeAll}).Draw(t, "action")
		s, take := newStore(), withSlots(over(action, 1, 2, 4), rapid.IntRange(0, 2).Draw(t, "at"))
		s.before = func(int) { s.Set(4, leaky.Word(rapid.Int64Range(3, 4).Draw(t, "used")*1e9), 0) }
		s.fails = func(_ []leaky.Check, r Round) fault {
			if r.Action == leaky.Release {
				return none
			}
			return fault(rapid.IntRange(0, 2).Draw(t, "fault"))
		}
		onUnreachable := rapid.SampledFrom([]OnUnreachable{Allow, Deny}).Draw(t, "on_unreachable")
		NewExecutor(s).Run(t.Context(), []*Txn{take}, Options{OnUnreachable: onUnreachable})
		if take.Refused() && s.freeSlots() != 1 || take.Taken() && s.freeSlots() != 0 {
			t.Fatalf("refused: %t, with %d free slots", take.Refused(), s.freeSlots())
		}
		if used := s.Get(2); !take.Degraded && action == leaky.TakeAll && (used == 0) != take.Refused() {
			t.Fatalf("refused: %t, with the word %d", take.Refused(), used)
		}
	})
}

func TestLostGroup(t *testing.T) {
	for _, c := range []struct {
		name   string
		action leaky.Action
		lost   uint64       // the count whose calls fail
		in     leaky.Action // with this action
		how    fault
		then   OnUnreachable
		spent  leaky.Word // of count 8
		want   string     // refused, taken, causes, words
	}{
		{"fails open", leaky.Take, 2, leaky.Take, requestLost, Allow, 0, "false false [1 5] map[8:1000000000]"},
		{"fails closed", leaky.Take, 2, leaky.Take, requestLost, Deny, 0, "true false [1 5] map[]"},
		{"finds the exhausted bucket behind it", leaky.Take, 2, leaky.Take, requestLost, Deny, 8e9, "true false [1 5] map[8:8000000000]"},
		{"in the peek takes nothing", leaky.TakeAll, 8, leaky.Peek, requestLost, Deny, 0, "true false [5 1] map[]"},
		{"is not refunded, and the rest is", leaky.TakeAll, 8, leaky.Take, answerLost, Deny, 0, "true false [5 1] map[8:1000000000]"},
	} {
		s, take := newStore(), over(c.action, 1, 2, 8)
		s.Set(8, c.spent, 0)
		failures := 0
		s.fails = func(g []leaky.Check, r Round) fault {
			if g[0].Fingerprint != c.lost || r.Action != c.in {
				return none
			}
			failures++
			return c.how
		}
		NewExecutor(s).Run(t.Context(), []*Txn{take}, Options{OnUnreachable: c.then})
		got := fmt.Sprint(take.Refused(), take.Taken(), []Cause{take.Outcomes[0].Cause, take.Outcomes[1].Cause}, s.words())
		if got != c.want || !take.Degraded || failures != 1 {
			t.Errorf("a lost group %s: got %s after %d failures, want %s", c.name, got, failures, c.want)
		}
	}
}
