package engine

import (
	"slices"
	"time"

	"weir/cluster/txn"
	"weir/internal/records/override"
	"weir/leaky"
	"weir/policy"
)

// LimitSource has what determines the limit of a check, so that the limit can be computed for any instant.
type LimitSource struct {
	Bucket *policy.Bucket
	// Claim is the plan or the limit that the request states for Bucket, or that the customer's name remembers from the last
	// take.
	Claim    policy.Claim
	Subjects []override.Subject // Subjects has the account and the params in the count's key, whose overrides can change the limit.
}

// ShortenWait lowers the wait of a refusal if the check would pass earlier because an override ends. The holder cannot do that,
// because it knows only the present limit.
func (e *Engine) ShortenWait(from LimitSource, c *leaky.Check, o *txn.Outcome, now time.Time) {
	if c.Penalty != nil { // The outcome does not say how much of its wait is a penalty.
		return
	}
	if o.Cause == txn.Approximated { // The outcome does not say when the units of an approximate count return.
		return
	}
	ends := make([]int64, 0, 8)
	for _, s := range from.Subjects {
		ends = override.AppendEnds(ends, e.Overrides.Terms(s, now.UnixNano()))
	}
	stated := now.Add(RetryAfter(c.Rule, o.Result)).UnixNano()
	ends = append(ends, stated)
	slices.Sort(ends)
	for i := 0; ends[i] < stated; i++ {
		wait, known := waitUnder(e.limitAt(from, ends[i]), c, o)
		passes := max(ends[i], now.Add(wait).UnixNano())
		if known && passes < ends[i+1] {
			o.RetryAfter = time.Duration(passes - now.UnixNano())
			o.Never = false
			return
		}
	}
}

// limitAt returns the limit under the overrides that are in force at an instant in Unix nanoseconds.
func (e *Engine) limitAt(from LimitSource, instant int64) policy.CustomerLimit {
	terms := make([]*override.Terms, 0, 4)
	for _, s := range from.Subjects {
		if t := e.Overrides.Terms(s, instant); t != nil {
			terms = append(terms, t)
		}
	}
	return from.Bucket.LimitFor(from.Claim, terms)
}

// waitUnder returns the wait that a refused check would have under a later limit. known is false if that limit would refuse it,
// too, for a time that the outcome does not show.
func waitUnder(later policy.CustomerLimit, c *leaky.Check, o *txn.Outcome) (wait time.Duration, known bool) {
	switch {
	case later.Unlimited:
		return 0, true
	case later.Rule.Bans(), c.Cost > later.Rule.Limit():
		return 0, false
	case !c.Rule.Traits().Drains:
		return 0, c.Cost == 0 || Used(&c.Rule, o)+c.Cost <= later.Rule.Limit()
	case c.Rule.Bans(): // A ban hides the spent share, so the next request must find out.
		return 0, true
	}
	// A new limit keeps the spent share, which drains in the present window until the next request.
	limit := later.Rule.Limit()
	interval := c.Rule.Window() / time.Duration(limit)
	return o.ResetAfter - time.Duration(limit-c.Cost)*interval, true
}
