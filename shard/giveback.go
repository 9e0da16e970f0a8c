package shard

import "weir/leaky"

// This file applies refunds and resets to keys that may have an estimate.
//
// A key with a count of its own does not read its estimate, but it will again once that count is empty. So the estimate
// falls to what the key has left, wherever its units were taken. Otherwise a unit that was taken in the sketch and refunded
// in the table would come back.

// giveBack applies a refund, a reset or a release to the key's count and to its estimate. The caller must hold estimating.
func (e *estimate) giveBack(action leaky.Action, changed report) leaky.Result {
	t, c := e.table, e.check
	own := c.Rule.Used(t.peekAtUnit(c, e.now))
	switch action {
	case leaky.Reset:
		e.reset()
		t.inherit(c, 0, e.now, changed)
	case leaky.Refund:
		e.refund(own)
		if c.Cost >= own {
			t.inherit(c, 0, e.now, changed)
		}
	}
	res := t.applyToOwn(action, c, e.now, changed)
	e.read()
	if e.units == 0 || t.hasCount(c, e.now) {
		return res
	}
	return e.balance(action)
}

func (e *estimate) reset() {
	c, sketch := e.check, &e.table.room.sketch
	sketch.Reset(e.class.Group, c.Fingerprint, e.after)
	sketch.Reset(sharedClass(c).Group, c.Fingerprint, e.after)
	for class := range e.table.room.otherWindows(c) {
		sketch.Reset(class.Group, c.Fingerprint, e.after)
	}
}

// refund lowers the estimate of a key whose own count has so many units, before that count gets the refund.
func (e *estimate) refund(own int64) {
	c, sketch := e.check, &e.table.room.sketch
	held := e.units
	if own > 0 {
		held = own + e.table.inherited(c)
	}
	mayBePaused := c.Queues() && held >= c.Rule.Limit() // a sheet cannot tell a pause from a whole limit of units
	if mayBePaused || c.Rule.Traits().NoRefund || c.Cost <= 0 {
		return
	}
	left := max(held-c.Cost, 0)
	refunded := sketch.Refund(e.class, c.Fingerprint, e.units-left, e.after)
	if sharedClass(c) == Unmarked {
		sketch.Refund(Unmarked, c.Fingerprint, e.units-left-refunded, e.after)
	}
	for class := range e.table.room.otherWindows(c) {
		sketch.Refund(class, c.Fingerprint, c.Cost, e.after)
	}
}
