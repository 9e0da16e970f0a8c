package model

import (
	"cmp"
	"time"
)

// counter is what all kinds of limit can do.
type counter interface {
	used() int64 // rounded up
	untilFits(units int64) time.Duration
	untilEmpty() time.Duration

	spend(units int64, delay time.Duration)
	charge(units int64)
	refund(units int64)
	reset()
}

// check is the part of a request that concerns one bucket.
type check struct {
	*Bucket
	now      time.Time
	count    *count
	period   *period // nil for other kinds
	leases   *leases
	terms    terms
	limit    limit
	brought  limit // by the request's own flags and limits, whatever weir remembers
	cost     int64
	skipped  bool          // only an operator's block applies
	patience time.Duration // for which the request may wait here
	guesses  bool          // the request may have another plan than its customer

	later []laterLimit // in the order of time

	counter counter // nil until open
	before  int64   // the units that were used then
	ranOut  bool    // a take has found too few units
}

// newCheck finds the count, the period and the limit.
func (w *Weir) newCheck(b *Bucket, k key, r *Request, cost int64) *check {
	c := &check{Bucket: b, now: w.now, count: w.countOf(b, k), leases: &w.leases, terms: w.termsOf(b, k), cost: cost}
	if !r.Action.asks() { // an operator's block does not keep a request from being settled
		c.terms.blockedUntil = time.Time{}
	}
	claim := claimOf(b, r)
	c.brought = limitOf(b, claim, c.terms)
	if b.Kind == Period {
		c.period = c.count.periodAt(cmp.Or(r.ReservedAt, w.now), w.now, b, r.BillingDay, c.terms)
		if r.Action == Charge && c.isNewCustomer() {
			c.rememberClaim(r)
		}
		bringsNothing := r.Caller.Flags == nil && claim.limit == nil
		isLikeTake := r.Action == Take || r.Undo != nil
		usesRemembered := !isLikeTake || r.Known
		if b.Report && bringsNothing && usesRemembered && r.Receipts == nil {
			claim = c.period.last.claim
		}
	}
	c.limit = limitOf(b, claim, c.terms)
	c.later = w.laterLimits(b, k, claim)
	if b.Report && c.period.keepsLimit(w.now) {
		c.limit = c.period.last.limit
	}
	c.guesses = r.GuessesPlan() && (r.Known || c.terms.flags == nil)

	// An unlimited plan skips a bucket, unless its usage is reported, or the request may still hold a slot.
	mustCount := b.Report || r.Hold != ""
	c.skipped = b.exempts(r.Caller.IP) || (c.limit.unlimited && !mustCount)
	return c
}

// open brings the count up to date.
func (c *check) open(hold string) {
	if c.Kind == Hold {
		c.lapse()
	}
	if c.Kind == Window {
		if c.leavesShare() {
			c.limit.drains = c.count.level.drains
		}
		c.counter = openWindow(c.Bucket, &c.count.level, c.limit, c.now)
	} else {
		c.counter = openBook(c, hold)
	}
	c.before = c.counter.used()
}

// leavesShare reports whether the request counts in the window that has the spent share, instead of moving it to its own.
func (c *check) leavesShare() bool {
	return c.guesses && c.HasSeveralWindows() && !c.bans() && !c.count.level.isEmpty(c.now)
}

// mayMoveShare reports whether the request would move a share to another window. It may do so even if an earlier
// bucket refuses it.
func (c *check) mayMoveShare() bool {
	v := &c.count.level
	return c.Kind == Window && !c.leavesShare() && !v.isEmpty(c.now) && v.drains != c.limit.drains
}

func (c *check) bans() bool { return c.limit.units == 0 }

// countsAllServed reports whether the bucket also counts what it would have refused. In shadow mode, lists and
// notices must show what a customer has really used.
func (c *check) countsAllServed() bool { return c.Shadow && (c.Report || c.Notify != nil) }

// state returns an allowed result that describes the count.
func (c *check) state() Result {
	used := c.counter.used()
	r := Result{
		Bucket: c.LocalName(), Allowed: true, Shadow: c.Shadow, Unlimited: c.limit.unlimited && c.Kind == Period, Limit: c.limit.units,
		Remaining: max(c.limit.units-used, 0), ResetAfter: roundUp(c.counter.untilEmpty()),
	}
	if c.Kind != Window {
		r.Used = used
	}
	if c.Kind != Window || c.Counts != "" {
		r.Debt = max(used-c.limit.units, 0)
	}
	return r
}

// answer returns what the bucket would say to a take of so many units, if it had no penalty.
func (c *check) answer(units int64) Result {
	r := c.state()
	switch {
	case c.bans():
		r.Allowed = false
		r.RetryAfter = c.untilPeriodEndsOr(c.limit.window)
	case units > c.limit.units:
		r.Allowed = false
		r.Never = true
	case c.isExhaustedFor(units):
		r.Allowed = false
		r.RetryAfter = roundUp(c.counter.untilFits(units) - c.patience)
	}
	return r
}

// isExhaustedFor reports whether the bucket refuses these units now, and would admit them later.
func (c *check) isExhaustedFor(units int64) bool {
	switch {
	case units == 0 || units > c.limit.units:
		return false
	case c.patience > 0:
		return c.counter.untilFits(units) > c.patience
	}
	return c.counter.used()+units > c.limit.units
}

func (c *check) peek() Result { return c.underPenalty(c.underLaterLimits(c.answer(c.cost))) }

// attempt is a peek on behalf of a take, so it can start a penalty.
func (c *check) attempt() Result {
	if c.ranOut = c.isExhaustedFor(c.cost); c.ranOut {
		c.startPenalty()
	}
	return c.peek()
}

// take spends the cost if it fits. The request goes ahead after the delay.
func (c *check) take(delay time.Duration) Result {
	r := c.attempt()
	if !r.Allowed || c.cost == 0 {
		return r
	}
	if c.patience == 0 {
		delay = 0
	}
	c.counter.spend(c.cost, delay)
	return c.state()
}

// delay returns how long an admitted request waits for its turn in this bucket.
func (c *check) delay() time.Duration {
	if c.patience == 0 || c.cost == 0 {
		return 0
	}
	return c.counter.untilFits(c.cost)
}

// correct applies a charge, a refund or a reset. Its result is that of a peek at one unit, but always allowed.
func (c *check) correct(action Action) Result {
	if c.hasLine() {
		c.patience = c.Wait
	}
	switch {
	case action == Reset:
		c.counter.reset()
		c.liftPenalty()
	case c.bans() && !c.countsAllServed():
	case action == Refund:
		c.counter.refund(c.cost)
	default:
		if beyondLimit := !c.answer(c.cost).Allowed; beyondLimit && !c.bans() {
			c.startPenalty()
		}
		c.counter.charge(c.cost)
	}
	r := c.answer(1)
	if c.hasLine() || c.Kind == Hold {
		r = c.state()
	}
	r = c.underPenalty(r)
	r.Allowed = true
	return r
}

// release frees the request's slot. It is safe to repeat.
func (c *check) release() Result {
	c.counter.(*book).release()
	return c.state()
}

// renew keeps the request's slot for another hold. It is refused if the slot has expired, but an enforced lease gets a new one.
func (c *check) renew() Result {
	b := c.counter.(*book)
	held := b.release() || c.leases.holds[b.hold] && !c.Shadow
	if held {
		c.counter.charge(1)
	}
	r := c.state()
	r.Allowed = held
	return r
}

// waitAfter returns the wait that the client of a refusal is told. No wait helps a cost above the limit, but the
// client must not retry in a loop.
func (c *check) waitAfter(r Result) time.Duration {
	if r.Never {
		return c.untilPeriodEndsOr(c.limit.drains)
	}
	return r.RetryAfter
}

func (c *check) untilPeriodEndsOr(d time.Duration) time.Duration {
	if c.Kind == Period {
		d = c.counter.untilEmpty()
	}
	return roundUp(d)
}
