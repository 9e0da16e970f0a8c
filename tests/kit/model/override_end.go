package model

import (
	"cmp"
	"slices"
	"time"
)

// laterLimit is the limit that a request has once an override has ended.
type laterLimit struct {
	limit
	after time.Duration
}

func (w *Weir) laterLimits(b *Bucket, k key, c claim) (limits []laterLimit) {
	for _, o := range w.overrides {
		if o.Until.After(w.now) && k.contains(o.Subject) {
			then := Weir{overrides: w.overrides, now: o.Until}
			limits = append(limits, laterLimit{limitOf(b, c, then.termsOf(b, k)), o.Until.Sub(w.now)})
		}
	}
	slices.SortFunc(limits, func(a, b laterLimit) int { return cmp.Compare(a.after, b.after) })
	return limits
}

// underLaterLimits shortens the wait of a refusal if the end of an override lets the request pass earlier.
func (c *check) underLaterLimits(r Result) Result {
	if !r.refuses() || c.BlockFor != nil {
		return r
	}
	for i, l := range c.later {
		wait, fits := c.untilFitsUnder(l.limit)
		wait = max(wait, l.after)
		isReplaced := i+1 < len(c.later) && c.later[i+1].after <= wait
		if fits && !isReplaced && roundUp(wait) < c.waitAfter(r) {
			r.RetryAfter = roundUp(wait)
			r.Never = false
			break
		}
	}
	return r
}

func (c *check) untilFitsUnder(l limit) (wait time.Duration, fits bool) {
	switch {
	case l.unlimited:
		return 0, true
	case l.units < max(c.cost, 1):
		return 0, false
	case c.Kind != Window:
		return 0, c.cost == 0 || c.counter.used()+c.cost <= l.units
	case c.bans():
		return 0, true
	}
	return window{level: &c.count.level, burst: l.units}.untilFits(c.cost), true
}
