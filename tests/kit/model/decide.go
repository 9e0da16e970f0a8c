package model

import (
	"slices"
	"strings"
	"time"
)

// Decide answers a request. It must name buckets, or a route that its namespace has. Both use the names of that file.
func (w *Weir) Decide(r Request) Decision {
	r = w.policy.Files.qualifyRequest(r)
	if field := w.policy.unknownField(&r); field != "" {
		return Decision{Invalid: field}
	}
	if r.Receipts != nil {
		return w.undo(&r)
	}
	checks, invalid := w.plan(&r)
	if invalid != "" {
		return Decision{Invalid: invalid}
	}
	blocked := max(w.blockedByOperator(checks), w.barredFor(r.Caller))
	checks = slices.DeleteFunc(checks, func(c *check) bool { return c.skipped })
	if slices.ContainsFunc(checks, func(c *check) bool { return r.isForbiddenReset(c.Bucket) }) {
		return Decision{Invalid: "buckets"}
	}
	if r.Action.asks() && r.CanWait && !w.lineUp(checks) {
		return Decision{Invalid: "can_wait"}
	}
	if r.Action == Take && blocked > 0 {
		return Decision{Reason: "blocked", RetryAfter: blocked}
	}
	for _, c := range checks {
		if c.Kind == Period && r.Action.counts() {
			c.draft(&r)
		}
	}
	w.leases.noteArrival(checks, w.now)
	switch r.Action {
	case Take:
		return w.take(checks, &r)
	case Peek:
		return peek(checks, blocked)
	case Release, Renew:
		return w.endOrRenew(checks, &r)
	}
	return w.correct(checks, &r)
}

// plan returns a check for each bucket that the action concerns, or else the field that the request lacks.
func (w *Weir) plan(r *Request) (checks []*check, invalid string) {
	for _, b := range w.policy.bucketsOf(r) {
		if lacked := b.lackedPlaceholder(r); lacked != "" && !b.Shadow {
			return nil, lacked
		}
	}
	view := w.policy.views[r.Namespace]
	for name := range r.Limits {
		if view.Bucket(name) == nil {
			return nil, "limits." + localName(r.Namespace, name)
		}
	}
	route := view.routeOf(r)
	skipped := skippedByPreflight(w.policy.bucketsOf(r), r)
	for _, b := range w.policy.bucketsOf(r) {
		if slices.Contains(skipped, b) {
			checks = append(checks, w.skippedCheck(b, r))
			continue
		}
		cost, concerned := costIn(b, r, route)
		if !concerned || b.skipsAccount(r) {
			continue
		}
		k, missing := keyOf(b, r)
		switch {
		case missing != "" && b.Optional, missing != "" && b.Shadow:
		case missing != "":
			return nil, missing
		default:
			checks = append(checks, w.newCheck(b, k, r, cost))
		}
	}
	return checks, ""
}

// isForbiddenReset reports whether the request is a reset that reaches a long quota through its route, or a shared bucket
// from within a namespace.
func (r *Request) isForbiddenReset(b *Bucket) bool {
	isUnnamedQuota := r.Buckets == nil && b.IsLongQuota()
	isShared := b.Namespace != r.Namespace
	return r.Action == Reset && (isUnnamedQuota || isShared)
}

func (b *Bucket) skipsAccount(r *Request) bool {
	return b.keyHas("anonymous") && r.Caller.Account != ""
}

func (p *Policy) routeOf(r *Request) Route {
	if i := slices.IndexFunc(p.Routes, func(route Route) bool { return route.Name == r.Route }); i >= 0 {
		return p.Routes[i]
	}
	return Route{Buckets: r.Buckets}
}

// bucketsOfRequest returns the buckets of a request, in the order in which it counts.
func (p *Policy) bucketsOfRequest(r *Request) []*Bucket {
	return p.inCountingOrder(p.bucketsOf(p.routeOf(r).Buckets), r.CanWait)
}

// costIn returns the units of a request in a bucket, and whether its action concerns that bucket.
func costIn(b *Bucket, r *Request, route Route) (units int64, concerned bool) {
	switch {
	case r.Action == Release || r.Action == Renew:
		return 1, b.Kind == Hold
	case b.Shadow && r.isForbiddenReset(b):
		return 0, false
	case b.Kind == Hold:
		return 1, !r.Action.corrects()
	case r.Undo != nil:
		units, _ = costIn(b, &Request{Action: Take, Cost: r.Cost, Costs: r.Costs}, route)
		return units, slices.Contains(r.Undo, b.Name)
	}
	if own, ok := ownCost(b, r); ok {
		return own, true
	}
	units, priced := route.Costs[b.Name]
	if !priced {
		units = 1
	}
	if !r.Action.corrects() {
		return units, true
	}
	settlesCost := r.Cost != nil || r.Costs != nil // that must not count the request again
	countsRequests := b.Counts == "" || priced
	return units, countsRequests && !settlesCost
}

// ownCost returns the cost that a request brings for a bucket.
func ownCost(b *Bucket, r *Request) (units int64, ok bool) {
	if name, isNamed := strings.CutPrefix(b.Counts, "costs."); isNamed {
		units, ok = r.Costs[name]
		return units, ok
	}
	correctsQuota := r.Action.corrects() && len(r.Buckets) == 1 && r.ReservedAt.IsZero() && b.Kind != Window
	applies := b.Counts == "cost" || correctsQuota
	if r.Cost == nil || !applies {
		return 0, false
	}
	return *r.Cost, true
}

// blockedByOperator returns how long an operator has blocked a customer in the checks' keys.
func (w *Weir) blockedByOperator(checks []*check) (longest time.Duration) {
	for _, c := range checks {
		if !c.Shadow {
			longest = max(longest, c.terms.blockedUntil.Sub(w.now))
		}
	}
	return roundUp(longest)
}

// lineUp lets a request wait for the shortest wait of its buckets, and never beyond the end of a period. It
// reports whether the buckets can be combined.
func (w *Weir) lineUp(checks []*check) bool {
	var spending []*Bucket
	var waits []time.Duration
	for _, c := range checks {
		if c.cost > 0 || c.hasLine() {
			spending = append(spending, c.asCaller())
		}
		if c.hasLine() {
			waits = append(waits, c.Wait)
		}
		if c.Kind == Period && !c.Shadow && !c.limit.unlimited {
			waits = append(waits, max(c.period.ends.Sub(w.now)-time.Millisecond, 1))
		}
	}
	for _, c := range checks {
		if c.hasLine() {
			c.patience = slices.Min(waits)
		}
	}
	return conflictInLine(spending) == nil
}

// asCaller returns the bucket with caller in place of a first part anonymous. In a request that both apply to, they
// have the same value.
func (b *Bucket) asCaller() *Bucket {
	if b.firstPart() != "anonymous" {
		return b
	}
	alike := *b
	alike.Key = []string{"caller"}
	return &alike
}
