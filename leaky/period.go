package leaky

import (
	"time"
)

// periodGrace is how long a count outlives its period, for nodes whose wall clocks are behind.
const periodGrace = int64(time.Minute)

// InPeriod directs the check of a [Period] to the counter of the period with that end, which may be
// in the past. Call it once, after setting Fingerprint and Rule.
//
// The holder learns only the time that is left, so its own clock need not agree.
func (c *Check) InPeriod(end, now time.Time) {
	c.Fingerprint = PeriodOf(c.Fingerprint, end)
	c.Rule = c.Rule.EndingIn(end.Sub(now))
}

// InLabelledPeriod is [Check.InPeriod] for a period whose label differs from its end. The label is the instant that identifies
// the counter. It stays the same when an edit of the calendar moves the end.
func (c *Check) InLabelledPeriod(label, end, now time.Time) {
	c.Fingerprint = PeriodOf(c.Fingerprint, label)
	c.Rule = c.Rule.EndingIn(end.Sub(now))
}

// EndingIn returns the rule of a [Period] that ends after the given time, which [Rule.Interval]
// reports. It returns other rules unchanged.
func (r Rule) EndingIn(left time.Duration) Rule {
	if r.kind == Period {
		r.interval = int64(min(max(left, 0), MaxWindow))
	}
	return r
}

// peekPeriod ignores the word's expiry: each period has its own word, so its count is never stale.
func (r Rule) peekPeriod(w Word, cost int64) Result {
	res := Result{Remaining: r.limit - TallyUnits(w), ResetAfter: r.Interval()}
	switch {
	case r.Bans():
		res.RetryAfter = res.ResetAfter
	case cost < 0 || cost > r.limit:
		res.Never = true
	case cost == 0 || cost <= res.Remaining:
		res.Allowed = true
	default:
		res.RetryAfter = res.ResetAfter
	}
	return res
}

func (r Rule) takePeriod(w Word, now, cost int64) (Word, Result) {
	res := r.peekPeriod(w, cost)
	if !res.Allowed || cost == 0 {
		return w, res
	}
	res.Remaining -= cost
	return r.chargePeriod(w, now, cost), res
}

func (r Rule) chargePeriod(w Word, now, units int64) Word {
	used := TallyUnits(w)
	return Word(NewTally(used+min(units, MaxTallyUnits-used), max(TallyExpiry(w), now+r.interval+periodGrace)))
}

func refundPeriod(w Word, units int64) Word {
	if units >= TallyUnits(w) {
		return 0
	}
	return Word(NewTally(TallyUnits(w)-units, TallyExpiry(w)))
}
