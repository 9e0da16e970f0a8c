package model

import (
	"cmp"
	"slices"
	"time"
)

// claim is what a request says about its limit in one bucket.
type claim struct {
	flags []string
	limit *int64
}

func claimOf(b *Bucket, r *Request) (c claim) {
	if limit, ok := r.Limits[b.Name]; ok {
		c.limit = &limit
	}
	if r.Caller.Account != "" || !b.keyHas("caller") {
		c.flags = r.Caller.Flags
	}
	return c
}

// limit is the limit that applies to one request in one bucket.
type limit struct {
	units     int64         // that an empty bucket admits at once; 0 is a ban
	window    time.Duration // as the policy states it
	drains    time.Duration // the time in which a full bucket becomes empty
	unlimited bool
}

// limitOf chooses the limit: the first of an override's, the request's own, the best plan's and the bucket's.
// Extras come on top, except on an override's ban.
func limitOf(b *Bucket, c claim, t terms) limit {
	if t.flags != nil {
		c.flags = t.flags
	}
	if !t.blockedUntil.IsZero() {
		t.limit = new(int64)
	}
	plan := b.bestPlan(c.flags)
	chosen := cmp.Or(t.limit, c.limit)
	if chosen == nil && plan.Unlimited {
		return limit{units: b.highestLimit(), unlimited: true}
	}
	units := *cmp.Or(chosen, &plan.Limit)
	if bannedByOverride := t.limit != nil && units == 0; !bannedByOverride {
		units += t.extra
	}
	multiple := b.burstMultiple(plan)
	return limit{
		units:  whole(units).times(multiple).ceil(),
		window: plan.Window,
		drains: time.Duration(whole(plan.Window).times(multiple).ceil()),
	}
}

// bestPlan returns the plan with the highest rate among the flags, or else the bucket's own limit as a plan.
func (b *Bucket) bestPlan(flags []string) Plan {
	var plans []Plan
	for _, p := range b.Plans {
		if slices.Contains(flags, p.Flag) {
			p.Window = cmp.Or(p.Window, b.Span)
			plans = append(plans, p)
		}
	}
	if len(plans) == 0 {
		return Plan{Limit: b.Limit, Window: b.Span}
	}
	if i := slices.IndexFunc(plans, func(p Plan) bool { return p.Unlimited }); i >= 0 {
		return plans[i]
	}
	return slices.MaxFunc(plans, b.compareRates)
}

// compareRates orders plans by their rates. Of two with the same limit and window, the higher burst wins.
func (b *Bucket) compareRates(p, q Plan) int {
	if p.Window != q.Window {
		return cmp.Compare(p.Limit*int64(q.Window), q.Limit*int64(p.Window))
	}
	burst := func(p Plan) int64 { return whole(p.Limit).times(b.burstMultiple(p)).ceil() }
	return cmp.Or(cmp.Compare(p.Limit, q.Limit), cmp.Compare(burst(p), burst(q)))
}

// highestLimit returns the limit that a quota or slots show for an unlimited plan.
func (b *Bucket) highestLimit() int64 {
	if b.Kind == Hold {
		return 1000
	}
	return 50_000_000_000
}

// burstMultiple returns a plan's burst in relation to its limit. A plan without a burst has the bucket's multiple.
func (b *Bucket) burstMultiple(p Plan) fraction {
	switch {
	case p.Burst != 0:
		return ratio(p.Burst, p.Limit)
	case b.Burst != 0:
		return ratio(b.Burst, b.Limit)
	}
	return whole[int64](1)
}
