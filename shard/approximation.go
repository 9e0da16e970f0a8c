package shard

import (
	"time"

	"weir/leaky"
)

// approximation is what the sketch knows at one instant about a key that has no count of its own.
type approximation struct {
	table *Table
	check *leaky.Check
	now   int64

	// class selects the sheets of the sketch in which the check's rule counts.
	class Class
	// after is the instant up to which returning units are ignored. It is now, or later for a period.
	after int64
	// units is how many units the key seems to have spent, including shared.
	units int64
	// shared is the part of units that comes from the sheets of another class, which [sharedClass] chooses.
	shared int64
	// sharedUntil is when the last of the shared units return, or 0 if there are none.
	sharedUntil int64
}

// read asks the sketch, and sets all other fields from table, check and now.
func (a *approximation) read() {
	c, sketch := a.check, &a.table.room.sketch
	a.class = classOf(c)
	a.after = a.now
	if c.Rule.Traits().Calendar { // the sheets of the last period outlive it, and an edit may have moved the end of this one
		a.after += int64(max(c.Rule.Interval()-c.Rule.Window()/4, 0))
	}
	a.shared, a.sharedUntil = sketch.Count(sharedClass(c), c.Fingerprint, a.after, 0)
	a.units, _ = sketch.Count(a.class, c.Fingerprint, a.after, 0)
	a.units += a.shared
}

// waitFor returns the time until at most so many units count.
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

// result returns the result of a peek that needs so many units.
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
	case a.units > rule.Limit() && (kind.Counts || kind.Owes()): // only a charge states a debt, because Envoy's calls are refused by it
		res.Remaining = rule.Limit() - a.units
	case kind.Drains: // a later end would mean a debt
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

// life returns for how long the check's cost counts. A debt, a pause and a delayed turn take longer than a window.
func (a *approximation) life() int64 {
	c := a.check
	switch window := int64(c.Rule.Window()); {
	case c.Rule.Traits().Calendar:
		return int64(c.Rule.Interval() + min(c.Rule.Window()/16, time.Minute)) // for nodes whose clocks are behind
	case c.Rule.Traits().Drains:
		return max(window, int64(c.Rule.Charge(0, a.now, a.units+c.Cost))-a.now) + int64(c.Until)
	default:
		return max(window, int64(c.Until))
	}
}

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
	res.RetryAfter = empty.RetryAfter // the delay of a turn in another bucket
	return res
}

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
	if !peeked.Allowed { // a lockout counts every failure
		res.Allowed = false
		res.RetryAfter = res.ResetAfter
	}
	return res
}

// spend counts the cost in the table if there is room, and else in the sketch.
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

// beginCount gives the key a count with its estimate and the cost, if there is room.
func (a *approximation) beginCount(action leaky.Action, changed changeFunc) (_ leaky.Result, isStored bool) {
	t := a.table
	if t.peekAtUnit(a.check, a.now).NoCapacity {
		return leaky.Result{}, false
	}
	c := *a.check
	t.inherit(&c, a.units, a.now, changed) // first, because other calls take no lock once there is a count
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
