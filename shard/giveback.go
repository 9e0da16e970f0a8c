package shard

import "weir/leaky"

// This file applies refunds and resets to keys that may have an approximate count.
//
// A key with a count in the table does not read its approximate count, but it will again once that count is empty. So a refund
// lowers the approximate count to the units that the key still has spent, wherever they were taken. Otherwise a unit that was
// taken in the sketch and refunded in the table would count again later.

// giveBack applies a refund, a reset or a release to the key's count and to its approximate count. The caller must hold
// Table.approximating.
func (a *approximation) giveBack(action leaky.Action, changed changeFunc) leaky.Result {
	t, c := a.table, a.check
	own := c.Rule.Used(t.peekAtUnit(c, a.now))
	switch action {
	case leaky.Reset:
		a.reset()
		t.inherit(c, 0, a.now, changed)
	case leaky.Refund:
		a.refund(own)
		if c.Cost >= own {
			t.inherit(c, 0, a.now, changed)
		}
	}
	res := t.applyToOwn(action, c, a.now, changed)
	a.read()
	if a.units == 0 || t.hasCount(c, a.now) {
		return res
	}
	return a.balance(action)
}

// reset empties the key's approximate count in every class that can have its units.
func (a *approximation) reset() {
	c, sketch := a.check, &a.table.room.sketch
	sketch.Reset(a.class.Group, c.Fingerprint, a.after)
	sketch.Reset(sharedClass(c).Group, c.Fingerprint, a.after)
	for class := range a.table.room.otherWindows(c) {
		sketch.Reset(class.Group, c.Fingerprint, a.after)
	}
}

// refund lowers the key's approximate count. own is the number of units in the key's count in the table, before that count gets
// the refund.
func (a *approximation) refund(own int64) {
	c, sketch := a.check, &a.table.room.sketch
	held := a.units
	if own > 0 {
		held = own + a.table.inherited(c)
	}
	// A refund must not shorten a pause, and a grid cannot distinguish a pause from a whole limit of units.
	mayBePaused := c.UsesTurns() && held >= c.Rule.Limit()
	if mayBePaused || c.Rule.Traits().NoRefund || c.Cost <= 0 {
		return
	}
	left := max(held-c.Cost, 0)
	refunded := sketch.Refund(a.class, c.Fingerprint, a.units-left, a.after)
	if sharedClass(c) == UnknownRule {
		sketch.Refund(UnknownRule, c.Fingerprint, a.units-left-refunded, a.after)
	}
	for class := range a.table.room.otherWindows(c) {
		sketch.Refund(class, c.Fingerprint, c.Cost, a.after)
	}
}
