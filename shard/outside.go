package shard

import (
	"weir/leaky"
)

// This file decides whether a key counts in the table or outside it.
//
// Under [Approximate], a key without capacity counts in the node's sketch, which can count too many units, but never too few.
// Each unit counts there for one to one and a half windows. So the key gets at most its limit in any window, which every kind
// permits.
//
// A key counts either in the table or in the sketch:
//
//   - A key with a count in the table never reads the sketch. So no flood affects it, and it takes no lock.
//   - If a key in the sketch finds capacity, its new count inherits its approximate count (inherited.go).
//   - A count moves back to the sketch if it is dropped (see [Table.KeepInSketch]), or if it is a rolling count and finds no
//     capacity for its next cell.
//
// A refund or a reset lowers the approximate count of its own key, and of no other (giveback.go). Other nodes get no copy of the
// sketch.
//
// One race is accepted. The first call that finds no capacity opens a grid of the sketch. A concurrent call for the same key that
// still finds capacity misses the units of that first call.

// applyToCount applies an action in the table or outside it, and ignores the check's penalty. The first branch is the usual case,
// in which no key of the check's rule counts outside the table.
func (t *Table) applyToCount(action leaky.Action, c *leaky.Check, now int64, changed changeFunc) leaky.Result {
	if isIdle := t.room.sketch.Idle() && !t.overflow.exist.Load(); isIdle || !t.mayCountOutside(action, c) {
		res := t.applyToWords(action, c, now, changed)
		if !res.NoCapacity {
			return res
		}
		if !t.room.approximates(c) {
			t.room.countUnstored(action, c, res)
			return res
		}
	}
	if c.Rule.Traits().Tickets {
		return t.applyWithOverflow(action, c, now, changed)
	}
	if !action.GivesBack() && t.hasCount(c, now) {
		if res := t.applyToOwn(action, c, now, changed); !isUnstored(res) {
			return res
		}
	}
	t.approximating.Lock()
	defer t.approximating.Unlock()
	return t.applyWithSketch(action, c, now, changed)
}

// mayCountOutside reports whether any key of the check's rule may count in the sketch, or has an overflow slot.
func (t *Table) mayCountOutside(action leaky.Action, c *leaky.Check) bool {
	switch {
	case !t.room.approximates(c):
		return false
	case c.Rule.Traits().Tickets:
		return t.overflow.exist.Load()
	}
	return !c.Rule.Bans() && t.room.hasGrids(action, c)
}

// isUnstored reports whether a result of the table admits units for which it has no capacity.
func isUnstored(res leaky.Result) bool { return res.NoCapacity && res.Allowed }

// peekAtUnit returns the table's result for a peek at one unit. The check must not be of [leaky.Slots].
func (t *Table) peekAtUnit(c *leaky.Check, now int64) leaky.Result {
	if c.Rule.Traits().Cells > 0 { // The two calls are separate because only this one makes its check escape to the heap.
		return t.applyToSpan(leaky.Peek, &leaky.Check{Fingerprint: c.Fingerprint, Rule: c.Rule, Cost: 1}, now, ignoreChange)
	}
	return t.peek(&leaky.Check{Fingerprint: c.Fingerprint, Rule: c.Rule, Cost: 1}, now)
}

// hasCount reports whether the key has units in the table.
func (t *Table) hasCount(c *leaky.Check, now int64) bool {
	return c.Rule.Used(t.peekAtUnit(c, now)) > 0
}

// applyWithSketch applies an action to a key that may have no count of its own. The caller must hold Table.approximating.
func (t *Table) applyWithSketch(action leaky.Action, c *leaky.Check, now int64, changed changeFunc) leaky.Result {
	if !action.GivesBack() && t.hasCount(c, now) {
		res := t.applyToOwn(action, c, now, changed)
		if !isUnstored(res) || action == leaky.Peek {
			return res
		}
		t.moveCells(c, now, changed)
	}
	a := approximation{table: t, check: c, now: now}
	a.read()
	kind := c.Rule.Traits()
	canBeCharged := kind.Drains || kind.Counts
	switch {
	case action == leaky.Peek:
		return a.peek()
	case action.Takes():
		return a.take(changed)
	case action.GivesBack():
		return a.giveBack(action, changed)
	case action == leaky.Charge && canBeCharged && c.Cost > 0:
		return a.spend(action, changed)
	}
	res := t.applyToOwn(action, c, now, changed)
	if t.hasCount(c, now) {
		return res
	}
	t.inherit(c, 0, now, changed)
	if a.units == 0 {
		return res
	}
	return a.balance(action) // The approximate units stay, so the result must show them.
}

// moveCells moves the units of a rolling count to the sketch, because the count has found no capacity for its next cell. If the
// sketch does not accept them all, the count stays as it is.
func (t *Table) moveCells(c *leaky.Check, now int64, changed changeFunc) {
	if c.Rule.Traits().Cells == 0 { // Other kinds get here only if their count has just expired.
		return
	}
	s := span{table: t, check: c, now: ceilTick(now)}
	s.locate()
	counts := s.counts(make([]int64, 0, maxLive))
	for age, units := range counts {
		if units > 0 && !t.room.sketch.Add(classOf(c), c.Fingerprint, units, now, s.returns(int64(age), units)-now) {
			return
		}
	}
	s.refund(counts, leaky.MaxCost, changed)
}
