package shard

import (
	"slices"
	"sync"
	"time"

	"weir/leaky"
)

// This file empties the counts of one-second periods early. A tally expires at a whole minute, so they would otherwise use
// capacity for up to two minutes.
//
// Only the table that has begun such a count knows its end. The table empties the count when it begins a later one, and reports
// that like any change, so that the replica follows. A sweep also empties the count, but reports nothing. So the counts of the
// last three seconds stay until they expire in the replica of a table that has fallen idle. They also stay in a table that has
// got them by a hand-over or from a snapshot.

// secondGrace is how long such a count outlives its second, for nodes whose wall clocks are behind.
const secondGrace = int64(2 * time.Second)

// secondCount is the count of a one-second period that this table has begun.
type secondCount struct {
	fingerprint uint64
	// due is when to empty the count: secondGrace after the end of its period.
	due int64
	// expiry is the latest expiry that the count's tally can have, unless an edit of the calendar has prolonged the period. A
	// count with a later expiry is therefore not emptied.
	expiry int64
}

// secondCounts has a table's counts of one-second periods that it has not yet reported as empty.
type secondCounts struct {
	// mu protects list. Lock it before Table.mu.
	mu sync.Mutex
	// list is in the order in which the counts began.
	list []secondCount
}

// isOfASecond reports whether the check counts in a period of one second whose count is not needed after its end.
func isOfASecond(c *leaky.Check) bool {
	return c.Zoned.Fingerprint != 0 && c.Rule.Window() == time.Second
}

// applyToSecond is applyToCount for a check in a one-second period. If that begins a count, it notes when to empty it.
func (t *Table) applyToSecond(action leaky.Action, c *leaky.Check, now int64, changed changeFunc) leaky.Result {
	isNew := t.Get(c.Fingerprint) == 0
	res := t.applyToCount(action, c, now, changed)
	if !isNew {
		return res
	}
	if word := t.Get(c.Fingerprint); word != 0 {
		due := now + int64(c.Rule.Interval()) + secondGrace
		t.beginSecond(secondCount{c.Fingerprint, due, leaky.TallyExpiry(word) + int64(time.Minute)}, now, changed)
	}
	return res
}

// beginSecond notes a new count, and empties and reports those that are due.
func (t *Table) beginSecond(begun secondCount, now int64, changed changeFunc) {
	s := &t.seconds
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; len(s.list) > 0 && s.list[0].due <= now; s.list = s.list[1:] {
		// A node whose clock is far behind can begin an ended count again, which must then stay.
		if ended := s.list[0]; ended.fingerprint != begun.fingerprint {
			t.emptySecond(ended, now)
			changed(ended.fingerprint)
		}
	}
	s.list = append(s.list, begun)
}

// sweepSeconds empties the counts that are due, and forgets those that have expired on the replica, too.
func (t *Table) sweepSeconds(now int64) {
	s := &t.seconds
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, each := range s.list {
		if each.due <= now {
			t.emptySecond(each, now)
		}
	}
	s.list = slices.DeleteFunc(s.list, func(each secondCount) bool { return each.expiry <= now })
	if len(s.list) == 0 {
		s.list = nil
	}
}

// emptySecond empties an ended count, unless an edit of the calendar has prolonged its period.
func (t *Table) emptySecond(ended secondCount, now int64) {
	if word := t.Get(ended.fingerprint); word != 0 && leaky.TallyExpiry(word) <= ended.expiry {
		t.Set(ended.fingerprint, 0, now)
	}
}
