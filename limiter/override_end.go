package limiter

import "weir/limiter/engine"

// If a refused request would pass once an override has ended, Retry-After names that moment. A bucket with block_for
// states the wait under the present limit. A ban hides what a window has spent, so the request after it may have to
// wait again.

// shortenWaits lowers the waits of a refused request if the end of an override lets it pass earlier.
func (l *Limiter) shortenWaits(item *Item) {
	plan := &item.plan
	if !plan.HasOverride() || plan.Action.Adjusts() {
		return
	}
	for at, b := range plan.Buckets {
		if o := &item.txn.Outcomes[at]; o.Exhausted() {
			from := engine.LimitSource{Bucket: b, Claim: plan.Claim(item.Request, at), Subjects: l.customersOf(plan, item.Request, b)}
			l.engine.ShortenWait(from, &plan.Checks[at], o, plan.Now)
		}
	}
}
