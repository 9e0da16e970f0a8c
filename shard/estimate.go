package shard

import (
	"time"

	"weir/leaky"
)

// estimate is what the sketch knows at one instant about a key that has no count of its own.
type estimate struct {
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
func (e *estimate) read() {
	c, sketch := e.check, &e.table.room.sketch
	e.class = classOf(c)
	e.after = e.now
	if c.Rule.Traits().Calendar { // the sheets of the last period outlive it, and an edit may have moved the end of this one
		e.after += int64(max(c.Rule.Interval()-c.Rule.Window()/4, 0))
	}
	e.shared, e.sharedUntil = sketch.Count(sharedClass(c), c.Fingerprint, e.after, 0)
	e.units, _ = sketch.Count(e.class, c.Fingerprint, e.after, 0)
	e.units += e.shared
}

// waitFor returns the time until at most so many units count.
func (e *estimate) waitFor(most int64) time.Duration {
	if e.units <= most {
		return 0
	}
	if rule := &e.check.Rule; rule.Traits().Calendar {
		return max(rule.Interval(), 1)
	}
	_, until := e.table.room.sketch.Count(e.class, e.check.Fingerprint, e.after, max(most-e.shared, 0))
	if e.shared > most {
		until = max(until, e.sharedUntil)
	}
	return time.Duration(max(until-e.now, 1))
}

// result returns the result of a peek that needs so many units.
func (e *estimate) result(need int64) leaky.Result {
	rule := &e.check.Rule
	res := leaky.Result{Remaining: max(rule.Limit()-e.units, 0), ResetAfter: e.waitFor(0)}
	res.NoRoom = true
	res.Allowed = need == 0 || need <= res.Remaining
	if !res.Allowed {
		res.RetryAfter = e.waitFor(rule.Limit() - need)
	}
	if rule.Traits().Calendar {
		res.ResetAfter = rule.Interval()
	}
	return res
}

// balance returns the result of an action that cannot be refused.
func (e *estimate) balance(action leaky.Action) leaky.Result {
	rule := &e.check.Rule
	res := e.result(1)
	res.Allowed = true
	switch kind := rule.Traits(); {
	case action != leaky.Charge:
	case e.units > rule.Limit() && (kind.Counts || kind.Owes()): // only a charge states a debt, because Envoy's calls are refused by it
		res.Remaining = rule.Limit() - e.units
	case kind.Drains: // a later end would mean a debt
		res.ResetAfter = min(res.ResetAfter, time.Duration(rule.Limit())*rule.Interval())
	}
	return res
}

// need returns how many units must be left for a take.
func (e *estimate) need() int64 {
	switch e.check.Rule.Kind() {
	case leaky.CooldownStart:
		return 0
	case leaky.Lockout:
		return min(e.check.Cost, 1)
	}
	return e.check.Cost
}

// life returns for how long the check's cost counts. A debt, a pause and a delayed turn take longer than a window.
func (e *estimate) life() int64 {
	c := e.check
	switch window := int64(c.Rule.Window()); {
	case c.Rule.Traits().Calendar:
		return int64(c.Rule.Interval() + min(c.Rule.Window()/16, time.Minute)) // for nodes whose clocks are behind
	case c.Rule.Traits().Drains:
		return max(window, int64(c.Rule.Charge(0, e.now, e.units+c.Cost))-e.now) + int64(c.Until)
	default:
		return max(window, int64(c.Until))
	}
}

func (e *estimate) peek() leaky.Result {
	empty := e.table.applyToWords(leaky.Peek, e.check, e.now, ignoreChange)
	if empty.Never || e.units == 0 && !empty.NoRoom {
		return empty
	}
	res := e.result(e.need())
	if !res.Allowed {
		return res
	}
	if empty.NoRoom && !e.table.room.sketch.Accepts(e.class, e.now, e.life()) {
		res.Allowed = false
		return res
	}
	res.RetryAfter = empty.RetryAfter // the delay of a turn in another bucket
	return res
}

func (e *estimate) take(changed report) leaky.Result {
	c := e.check
	peeked := e.peek()
	if peeked.Never || c.Cost == 0 {
		return peeked
	}
	if !peeked.Allowed && !c.Rule.Traits().CountsLater {
		if e.table.peekAtUnit(c, e.now).NoRoom {
			e.table.room.countEstimate()
		}
		return peeked
	}
	res := e.spend(leaky.Take, changed)
	if !peeked.Allowed { // a lockout counts every failure
		res.Allowed = false
		res.RetryAfter = res.ResetAfter
	}
	return res
}

// spend counts the cost in the table if there is room, and else in the sketch.
func (e *estimate) spend(action leaky.Action, changed report) leaky.Result {
	if res, isStored := e.beginCount(action, changed); isStored {
		return res
	}
	c, room := e.check, e.table.room
	room.countEstimate()
	cost := c.Cost
	if pauses := action == leaky.Charge && c.Queues() && c.Until > 0; pauses {
		cost = max(cost, c.Rule.Limit())
	}
	isCounted := room.sketch.Add(e.class, c.Fingerprint, cost, e.now, e.life())
	e.units += cost
	if action == leaky.Charge {
		return e.balance(action)
	}
	res := e.result(0)
	res.Allowed = isCounted
	res.Remedy = leaky.Stored.If(isCounted)
	if isCounted && c.Queues() {
		res.RetryAfter = c.Until
	}
	return res
}

// beginCount gives the key a count with its estimate and the cost, if there is room.
func (e *estimate) beginCount(action leaky.Action, changed report) (_ leaky.Result, isStored bool) {
	t := e.table
	if t.peekAtUnit(e.check, e.now).NoRoom {
		return leaky.Result{}, false
	}
	c := *e.check
	t.inherit(&c, e.units, e.now, changed) // first, because other calls take no lock once there is a count
	if !c.Rule.Traits().Calendar && c.Rule.Kind() != leaky.CooldownStart {
		c.Cost += e.units
	}
	res := t.applyToOwn(action, &c, e.now, changed)
	if res.NoRoom {
		t.inherit(&c, 0, e.now, changed)
		return res, false
	}
	res.NoRoom = e.units > 0
	res.Remedy = leaky.Stored.If(res.NoRoom && res.Allowed && action.Takes())
	return res, true
}
