package shard

import (
	"time"

	"weir/leaky"
)

// approximation is the approximate count of one key at one instant: what the sketch knows about a key that has no count in the
// table. The sketch can count too many units, but never too few. The sketch consists of grids, which are arrays of counters that
// many keys share.
type approximation struct {
	// table is the table of the key's partition. The key gets an exact count there once the node has capacity.
	table *Table
	// check has the key, the rule and the cost to decide.
	check *leaky.Check
	// now is the instant of the decision, in Unix nanoseconds.
	now int64

	// class selects the grids of the sketch in which the check's rule counts.
	class Class
	// after excludes old units: only units that return after this instant count. It is now, or later for a period.
	after int64
	// units is how many units the key seems to have spent, including shared.
	units int64
	// shared is the part of units that was counted under another class, which [sharedClass] chooses: the waits that a
	// CooldownStart has begun for a cooldown, or the units of a counter that was dropped under an unknown rule.
	shared int64
	// sharedUntil is when the last of the shared units return, or 0 if there are none. A wait that depends on these units must
	// last until then.
	sharedUntil int64
}

// read queries the sketch, and sets all other fields from table, check and now.
func (a *approximation) read() {
	c, sketch := a.check, &a.table.room.sketch
	a.class = classOf(c)
	a.after = a.now
	// The grids of the previous period outlive it, and must not count. So only units count that return near the end of this
	// period or later. A quarter of the window is the tolerance, because an edit may have moved that end.
	if c.Rule.Traits().Calendar {
		a.after += int64(max(c.Rule.Interval()-c.Rule.Window()/4, 0))
	}
	a.shared, a.sharedUntil = sketch.Count(sharedClass(c), c.Fingerprint, a.after, 0)
	a.units, _ = sketch.Count(a.class, c.Fingerprint, a.after, 0)
	a.units += a.shared
}

// waitFor returns the time until the key's approximate count has fallen to most units.
func (a *approximation) waitFor(most int64) time.Duration {
	if a.units <= most {
		return 0
	}
	if rule := &a.check.Rule; rule.Traits().Calendar {
		return max(rule.Interval(), 1)
	}
	_, until := a.table.room.sketch.Count(a.class, a.check.Fingerprint, a.after, max(most-a.shared, 0))
	if a.shared > most {
		until = max(until, a.sharedUntil)
	}
	return time.Duration(max(until-a.now, 1))
}

// result returns the result of a peek that requires need remaining units.
func (a *approximation) result(need int64) leaky.Result {
	rule := &a.check.Rule
	res := leaky.Result{Remaining: max(rule.Limit()-a.units, 0), ResetAfter: a.waitFor(0)}
	res.NoCapacity = true
	res.Allowed = need == 0 || need <= res.Remaining
	if !res.Allowed {
		res.RetryAfter = a.waitFor(rule.Limit() - need)
	}
	if rule.Traits().Calendar {
		res.ResetAfter = rule.Interval()
	}
	return res
}

// balance returns the result of an action that cannot be refused.
func (a *approximation) balance(action leaky.Action) leaky.Result {
	rule := &a.check.Rule
	res := a.result(1)
	res.Allowed = true
	switch kind := rule.Traits(); {
	case action != leaky.Charge:
	// Only a charge reports a debt, because a debt refuses Envoy's calls.
	case a.units > rule.Limit() && (kind.Counts || kind.Owes()):
		res.Remaining = rule.Limit() - a.units
	case kind.Drains: // Callers would take a later ResetAfter for a debt.
		res.ResetAfter = min(res.ResetAfter, time.Duration(rule.Limit())*rule.Interval())
	}
	return res
}

// need returns how many units must be left for a take.
func (a *approximation) need() int64 {
	switch a.check.Rule.Kind() {
	case leaky.CooldownStart:
		return 0
	case leaky.Lockout:
		return min(a.check.Cost, 1)
	}
	return a.check.Cost
}

// life returns for how many nanoseconds the check's cost must count. A debt, a pause and a delayed turn take longer than a
// window.
func (a *approximation) life() int64 {
	c := a.check
	switch window := int64(c.Rule.Window()); {
	case c.Rule.Traits().Calendar:
		// The margin is for nodes whose clocks are behind.
		return int64(c.Rule.Interval() + min(c.Rule.Window()/16, time.Minute))
	case c.Rule.Traits().Drains:
		return max(window, int64(c.Rule.Charge(0, a.now, a.units+c.Cost))-a.now) + int64(c.Until)
	default:
		return max(window, int64(c.Until))
	}
}

// peek returns the result that take would, and changes nothing.
func (a *approximation) peek() leaky.Result {
	empty := a.table.applyToWords(leaky.Peek, a.check, a.now, ignoreChange)
	if empty.Never || a.units == 0 && !empty.NoCapacity {
		return empty
	}
	res := a.result(a.need())
	if !res.Allowed {
		return res
	}
	if empty.NoCapacity && !a.table.room.sketch.Accepts(a.class, a.now, a.life()) {
		res.Allowed = false
		return res
	}
	res.RetryAfter = empty.RetryAfter // This is the delay of a turn in another bucket, or 0.
	return res
}

// take decides the check by the approximate count, and spends its cost if it is allowed.
func (a *approximation) take(changed changeFunc) leaky.Result {
	c := a.check
	peeked := a.peek()
	if peeked.Never || c.Cost == 0 {
		return peeked
	}
	if !peeked.Allowed && !c.Rule.Traits().CountsLater {
		if a.table.peekAtUnit(c, a.now).NoCapacity {
			a.table.room.countApproximated()
		}
		return peeked
	}
	res := a.spend(leaky.Take, changed)
	if !peeked.Allowed { // A lockout counts every failure, even while it refuses.
		res.Allowed = false
		res.RetryAfter = res.ResetAfter
	}
	return res
}

// spend counts the cost in the table if there is capacity, and else in the sketch.
func (a *approximation) spend(action leaky.Action, changed changeFunc) leaky.Result {
	if res, isStored := a.beginCount(action, changed); isStored {
		return res
	}
	c, room := a.check, a.table.room
	room.countApproximated()
	cost := c.Cost
	if pauses := action == leaky.Charge && c.UsesTurns() && c.Until > 0; pauses {
		cost = max(cost, c.Rule.Limit())
	}
	isCounted := room.sketch.Add(a.class, c.Fingerprint, cost, a.now, a.life())
	a.units += cost
	if action == leaky.Charge {
		return a.balance(action)
	}
	res := a.result(0)
	res.Allowed = isCounted
	res.Remedy = leaky.Stored.If(isCounted)
	if isCounted && c.UsesTurns() {
		res.RetryAfter = c.Until
	}
	return res
}

// beginCount gives the key a count in the table, if there is capacity. The count begins with the approximate units plus the cost.
func (a *approximation) beginCount(action leaky.Action, changed changeFunc) (_ leaky.Result, isStored bool) {
	t := a.table
	if t.peekAtUnit(a.check, a.now).NoCapacity {
		return leaky.Result{}, false
	}
	c := *a.check
	// The inherited units are stored first, because other calls take no lock once the count exists.
	t.inherit(&c, a.units, a.now, changed)
	if !c.Rule.Traits().Calendar && c.Rule.Kind() != leaky.CooldownStart {
		c.Cost += a.units
	}
	res := t.applyToOwn(action, &c, a.now, changed)
	if res.NoCapacity {
		t.inherit(&c, 0, a.now, changed)
		return res, false
	}
	res.NoCapacity = a.units > 0
	res.Remedy = leaky.Stored.If(res.NoCapacity && res.Allowed && action.Takes())
	return res, true
}
