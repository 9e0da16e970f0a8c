package shard

import (
	"time"

	"weir/leaky"
)

// A period that gets room does not add its estimate to its count, because an edit of the policy can make that count
// somebody's bill. It keeps those units in a further tally, and lowers its limit by them while its rule has sheets.

// Inherited returns the fingerprint of that tally, given the count's. Snapshots hold the result.
func Inherited(fingerprint uint64) uint64 {
	const word = 1<<60 + 2 // follows those of penalties
	return leaky.Derive(fingerprint, word)
}

// inherit sets the inherited units of a check, if it has a period.
func (t *Table) inherit(c *leaky.Check, units, now int64, changed report) {
	if !c.Rule.Traits().Calendar {
		return
	}
	var tally int64
	if units > 0 {
		tally = leaky.NewTally(min(units, leaky.MaxTallyUnits), now+int64(c.Rule.Interval()+time.Minute))
	}
	t.put(Inherited(c.Fingerprint), leaky.Word(tally), now, changed)
}

// applyToOwn applies an action to a key's own count. A refusal that only inherited units cause is an estimate.
func (t *Table) applyToOwn(action leaky.Action, c *leaky.Check, now int64, changed report) leaky.Result {
	var inherited int64
	if c.Rule.Traits().Calendar {
		inherited = leaky.TallyUnits(t.Get(Inherited(c.Fingerprint)))
	}
	if inherited == 0 {
		return t.applyToWords(action, c, now, changed)
	}
	left := c.Rule.Limit() - inherited
	rule, _ := leaky.NewRule(c.Rule.Kind(), max(left, 1), c.Rule.Window()) // 0 would be a ban; the count has at least one unit
	lowered := *c
	lowered.Rule = rule.EndingIn(c.Rule.Interval())
	res := t.applyToWords(action, &lowered, now, changed)
	res.Remaining += left - rule.Limit()
	if !res.Allowed && c.Cost <= c.Rule.Limit() {
		res.Never = false
		res.NoRoom = c.Cost <= res.Remaining+inherited
		res.RetryAfter = max(res.ResetAfter, 1)
	}
	return res
}
