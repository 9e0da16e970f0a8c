package shard

import (
	"fmt"
	"testing"
	"time"

	"weir/leaky"
	"weir/tests/kit/leakytest"
)

// checksWithPenalty returns a check of 2 units a minute for each kind that a policy can choose.
func checksWithPenalty(lengths ...time.Duration) (checks []leaky.Check) {
	for _, kind := range leakytest.AllKinds() {
		if kind.Field == 0 {
			continue
		}
		c := spanCheck(kind.Kind, 2, time.Minute)
		c.Rule = c.Rule.EndingIn(time.Minute)
		c.Penalty = &leaky.Penalty{Fingerprint: 4, For: lengths}
		checks = append(checks, c)
	}
	return checks
}

// exceed takes from an emptied count until it refuses, and returns the wait. It leaves the penalty alone.
func exceed(table *Table, c leaky.Check, now int64) time.Duration {
	plain := c
	plain.Penalty = nil
	table.Apply(leaky.Reset, &plain, now, ignoreChange)
	for {
		c.Ticket = leaky.NewTicket()
		if res := table.Apply(leaky.Take, &c, now, ignoreChange); !res.Allowed {
			return res.RetryAfter
		}
	}
}

func TestBlocksOfEveryKindEscalateAndAreForgotten(t *testing.T) {
	const m = time.Minute
	for _, c := range checksWithPenalty(2*m, 60*m, 10*m) {
		table, now := NewTable(NewRoom(0)), spanStart
		for i, step := range []struct{ pause, want time.Duration }{
			{0, 2 * m},
			{m, m}, // a take does not lengthen the penalty
			{m, 60 * m},
			{60 * m, 10 * m},
			{10*m + 59*m, 10 * m}, // the last duration repeats
			{10*m + 60*m, 2 * m},  // the longest has passed without a penalty
		} {
			now += int64(step.pause)
			table = handOver(table, now, 0)
			if got := exceed(table, c, now); got != step.want {
				t.Errorf("%s, step %d: a wait of %s, want %s", c.Rule.Kind(), i, got, step.want)
			}
		}
		table.Apply(leaky.Reset, &c, now, ignoreChange)
		table.Range(now, func(fingerprint uint64, _ leaky.Word) bool {
			if c.Penalty.Has(fingerprint) {
				t.Errorf("%s: a reset has left a word of the block", c.Rule.Kind())
			}
			return true
		})
	}
}

func TestOnlyExceedingTheLimitStartsABlock(t *testing.T) {
	for _, c := range checksWithPenalty(time.Hour) {
		if c.Rule.Traits().Tickets { // slots have no costs
			continue
		}
		ban := c
		ban.Rule, _ = leaky.NewRule(c.Rule.Kind(), 0, time.Minute)
		for _, last := range []struct {
			name      string
			action    leaky.Action
			check     leaky.Check
			cost      int64
			attempt   bool
			penalties bool
		}{
			{"the last unit", leaky.Take, c, 1, false, false},
			{"a take of too much", leaky.Take, c, 2, false, true},
			{"a peek", leaky.Peek, c, 2, false, false},
			{"the peek of a take", leaky.Peek, c, 2, true, true},
			{"a cost above the limit", leaky.Take, c, 3, false, false},
			{"a ban", leaky.Take, ban, 1, false, false},
			{"a charge in a ban", leaky.Charge, ban, 5, false, false},
			{"a charge of the last unit", leaky.Charge, c, 1, false, false},
			{"a charge of too much", leaky.Charge, c, 2, false, true},
			{"a charge above the limit", leaky.Charge, c, 3, false, true},
		} {
			table := NewTable(NewRoom(0))
			table.Apply(leaky.Take, &c, spanStart, ignoreChange)
			last.check.Cost, last.check.Attempt = last.cost, last.attempt
			table.Apply(last.action, &last.check, spanStart, ignoreChange)
			free := c
			free.Cost = 0
			got := table.Apply(leaky.Take, &free, spanStart+int64(time.Second), ignoreChange)
			want := "true 0s"
			if last.penalties {
				want = "false 59m59s"
			}
			if fmt.Sprint(got.Allowed, got.RetryAfter) != want {
				t.Errorf("%s, after %s: %+v, want %s", c.Rule.Kind(), last.name, got, want)
			}
		}
	}
}

func TestBlocksLeaveCapacityLikeLongLivedBuckets(t *testing.T) {
	room := NewRoom(160)
	table, c := NewTable(room), checksWithPenalty(time.Minute)[0]
	for i := range uint64(139) {
		table.Set(100+2*i, leaky.Word(spanStart+int64(48*time.Hour)), spanStart)
	}
	if got := exceed(table, c, spanStart); got != 30*time.Second {
		t.Errorf("a wait of %s, want that of the bucket", got)
	}
	if _, refused := room.TurnedAway(); refused != 1 || room.Held() != 140 {
		t.Errorf("%d turned away, %d held; want 1 and 140", refused, room.Held())
	}
}

func TestApplyAllocatesNothing(t *testing.T) {
	for _, c := range checksWithPenalty(time.Minute) {
		table := NewTable(NewRoom(0))
		table.Apply(leaky.Take, &c, spanStart, ignoreChange)
		allocations := testing.AllocsPerRun(10, func() {
			changes := 0
			table.Apply(leaky.Peek, &c, spanStart, func(uint64) { changes++ })
		})
		if allocations != 0 {
			t.Errorf("%s: %v allocations", c.Rule.Kind(), allocations)
		}
	}
}

func TestRefusedPeeksAreCountedButAreNoFlood(t *testing.T) {
	room := NewRoom(160)
	room.SetOnFull(Refuse)
	table := NewTable(room)
	for i := range uint64(160) {
		table.Set(100+2*i, leaky.Word(spanStart+int64(48*time.Hour)), spanStart)
	}
	gauge := room.Inflow()
	gauge.Expect()
	c := spanCheck(leaky.Bucket, 2, 2*time.Hour)
	for range 10 {
		table.Apply(leaky.Peek, &c, spanStart, ignoreChange)
	}
	if _, refused := room.TurnedAway(); refused != 10 || gauge.Overrun() {
		t.Errorf("%d turned away, overrun: %t; want 10 and false", refused, gauge.Overrun())
	}
	for range 10 {
		table.Apply(leaky.Take, &c, spanStart, ignoreChange)
	}
	if _, refused := room.TurnedAway(); refused != 20 || !gauge.Overrun() {
		t.Errorf("%d turned away, overrun: %t; want 20 and true", refused, gauge.Overrun())
	}
}
