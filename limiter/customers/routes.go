package customers

import (
	"cmp"
	"slices"

	"weir/limiter/customers/preview"
	"weir/limiter/engine"
	"weir/policy"
)

// RouteCost is what a route spends in a bucket, unless the request brings a cost.
type RouteCost struct {
	Route string `json:"route"`
	Cost  int64  `json:"cost"`
}

// routeCosts returns the routes of each bucket, the cheapest first.
func routeCosts(p *policy.Policy) map[*policy.Bucket][]RouteCost {
	found := make(map[*policy.Bucket][]RouteCost)
	for _, route := range preview.RoutesOf(p) {
		for _, listed := range route.Buckets {
			cost, hasCost := route.Costs[listed.Bucket.Name]
			if !hasCost {
				cost = 1
			}
			found[listed.Bucket] = append(found[listed.Bucket], RouteCost{route.Name, cost})
		}
	}
	for _, routes := range found {
		slices.SortStableFunc(routes, func(a, b RouteCost) int { return cmp.Compare(a.Cost, b.Cost) })
	}
	return found
}

// costsNothing reports whether all routes of a bucket ask it at a cost of 0.
func (r *examiner) costsNothing(b *policy.Bucket) bool {
	routes := r.routes[b]
	return len(routes) > 0 && routes[len(routes)-1].Cost == 0
}

// isUnlisted reports whether a policy has routes, of which none counts in the bucket.
func isUnlisted(p *policy.Policy, b *policy.Bucket) bool {
	lists := func(route *policy.Route) bool {
		return slices.ContainsFunc(route.Buckets, func(listed policy.RouteBucket) bool { return listed.Bucket == b })
	}
	routes := preview.RoutesOf(p)
	return b != p.Global && len(routes) > 0 && !slices.ContainsFunc(routes, lists)
}

// tooCostly returns the cheapest route that a counter refuses although it admits one unit, or the zero value.
func (r *examiner) tooCostly(c *engine.Count) RouteCost {
	if c.Check.Shadow || c.Unread() || r.waitOf(c) > 0 {
		return RouteCost{}
	}
	for _, route := range r.routes[c.Bucket] {
		if route.Cost > max(c.Outcome.Remaining, 1) {
			return route
		}
	}
	return RouteCost{}
}

// fits reports whether there is a route, and whether the unused limit would admit it.
func (c RouteCost) fits(limit int64) bool { return c.Route != "" && c.Cost <= limit }
