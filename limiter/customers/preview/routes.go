package preview

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"weir/internal/apikey"
	"weir/internal/english"
	"weir/policy"
)

// listRouteEdits notes the edits of routes that could refuse a request, or make it invalid. weir does not know which
// customers use a route, so it evaluates none.
func (c *fileComparison) listRouteEdits() {
	for _, r := range c.before.AllRoutes() {
		switch next, kept := c.after.Route(r.Name); {
		case kept:
			c.compareRoute(r, next)
		case c.after.Fallback == nil:
			c.invalidates(c.label(r.Name), "the route is removed")
		default:
			c.leaveUnchecked(c.label(r.Name), "the route is removed")
			c.reviewFallback(r)
			c.warnOfLostUsage(r.Name, r, c.after.Fallback)
		}
	}
	for _, r := range c.after.AllRoutes() {
		_, existed := c.before.Route(r.Name)
		counts := len(r.Buckets) > 0 || r.Global
		switch {
		case existed:
		case counts:
			c.compareNewRoute(r)
		default:
			for _, before := range c.formerRoutes(r) {
				c.warnOfLostUsage(r.Name, before, r)
			}
		}
	}
	c.listShadowEndRisks()
}

// reviewFallback notes what the requests of a removed route may lack for the buckets of "*".
func (c *fileComparison) reviewFallback(removed *policy.Route) {
	fallen := policy.Route{Name: removed.Name} // The removed route's path no longer supplies params.
	for _, b := range certainBuckets(c.after.Fallback) {
		c.reviewKey(removed, &fallen, b)
	}
}

func (c *fileComparison) compareRoute(before, after *policy.Route) {
	// compareBuckets covers these fields.
	c.compareFields(c.label(after.Name), before, after, harmless{"Buckets": true, "Costs": true, "Global": true})
	c.compareBuckets(before, after)
}

// compareBuckets compares the buckets in which a request counts, if it has these routes in the two policies.
func (c *fileComparison) compareBuckets(before, after *policy.Route) {
	for _, listed := range after.Buckets {
		b := listed.Bucket
		switch {
		case c.isNew(b): // listBucketEdits gives a new bucket a line of its own, if it is enforced.
			c.reviewKey(before, after, b)
		case !lists(before, listed):
			c.reviewKey(before, after, b)
			c.leaveUnchecked(c.label(after.Name), "it now counts in "+b.Name)
		default:
			c.compareCost(before, after, b)
			if was, _ := c.world.policy.Bucket(b.Name); was.Shadow {
				c.reviewEndOfShadow(before, after, was, b)
			} else if !containsAll(neededParts(was), neededParts(b)) {
				c.reviewKey(before, after, b)
			}
		}
	}
	for _, listed := range before.Buckets {
		if listed.Condition != "" && !lists(after, listed) {
			c.invalidates(c.label(after.Name), "its condition "+listed.Condition+" is removed")
		}
	}
	c.warnOfLostUsage(after.Name, before, after)
	if c.after.Global == nil || c.before.Global == nil {
		return
	}
	c.compareCost(before, after, c.after.Global)
	sameList := before.Global == after.Global && slices.EqualFunc(before.Buckets, after.Buckets, isSameEntry)
	if !sameList && !alwaysInGlobal(before) && !neverInGlobal(after) {
		c.leaveUnchecked(c.label(after.Name), "it may now count in "+c.after.Global.Name)
	}
}

// warnOfLostUsage warns of each reported quota in which the requests of a route stop counting, if they have these routes in the
// two policies. That refuses no request, but the operator may bill by the quota. before may be nil.
func (c *fileComparison) warnOfLostUsage(route string, before, after *policy.Route) {
	if before == nil {
		return
	}
	for _, listed := range before.Buckets {
		b, next := listed.Bucket, c.successor(listed.Bucket)
		if !b.Report || next == nil { // A removed bucket has a line of its own.
			continue
		}
		change := ""
		switch {
		case !after.Lists(next):
			change = "it no longer counts in " + b.Name
		case costOf(before, b) > 0 && costOf(after, next) == 0:
			change = "its cost in " + b.Name + " falls to 0"
		default:
			continue
		}
		c.effect.Warnings = appendNew(c.effect.Warnings, c.label(route)+": "+change+", so weir usage will lack its requests")
	}
}

func isSameEntry(a, b policy.RouteBucket) bool {
	return a.Bucket.Name == b.Bucket.Name && a.Condition == b.Condition
}

// lists reports whether a route has an entry of another policy's route.
func lists(r *policy.Route, entry policy.RouteBucket) bool {
	return slices.ContainsFunc(r.Buckets, func(own policy.RouteBucket) bool { return isSameEntry(own, entry) })
}

func (c *fileComparison) compareCost(before, after *policy.Route, b *policy.Bucket) {
	if was, is := costOf(before, b), costOf(after, b); is > was {
		cause := fmt.Sprintf("its cost in %s rises from %s to %s", b.Name, english.Number(was), english.Number(is))
		c.leaveUnchecked(c.label(after.Name), cause)
	}
}

// costOf returns the units that a route's requests spend in a bucket, unless they bring a cost.
func costOf(r *policy.Route, b *policy.Bucket) int64 {
	if cost, ok := r.CostIn(b); ok {
		return cost
	}
	return 1
}

// certainBuckets returns the buckets of a route that have no condition.
func certainBuckets(r *policy.Route) (buckets []*policy.Bucket) {
	for _, listed := range r.Buckets {
		if listed.Condition == "" {
			buckets = append(buckets, listed.Bucket)
		}
	}
	return buckets
}

// alwaysInGlobal reports whether all requests of a route count in the global bucket, whatever their conditions are.
func alwaysInGlobal(r *policy.Route) bool {
	return r.Global || slices.ContainsFunc(certainBuckets(r), func(b *policy.Bucket) bool { return !b.ExemptFromGlobal })
}

// neverInGlobal reports whether no request of a route counts in the global bucket, whatever its conditions are.
func neverInGlobal(r *policy.Route) bool {
	if r.Global || slices.ContainsFunc(r.Buckets, func(l policy.RouteBucket) bool { return !l.Bucket.ExemptFromGlobal }) {
		return false
	}
	return len(r.Buckets) == 0 || len(certainBuckets(r)) > 0
}

// reviewKey notes the parts of a bucket's key that valid requests of a route may lack today.
func (c *fileComparison) reviewKey(before, r *policy.Route, b *policy.Bucket) {
	if b.Shadow { // Shadow mode skips requests that lack the key.
		return
	}
	for part, isInPath := range c.missingParts(before, r, b) {
		if !isInPath {
			c.invalidates(c.label(r.Name), describeNeed(part, b.Name))
			return
		}
		c.warnOfNaming(r.Name, part, b.Name)
	}
}

func describeNeed(parts, buckets string) string {
	return fmt.Sprintf("its requests now need %s for %s, unless that is optional", parts, buckets)
}

func (c *fileComparison) warnOfNaming(routes, parts, buckets string) {
	warning := fmt.Sprintf("%s: requests that name this route instead of a path must send %s for %s",
		c.label(routes), parts, buckets)
	c.effect.Warnings = appendNew(c.effect.Warnings, warning)
}

// missingParts yields the parts of a bucket's key that valid requests of a route may lack today, and whether its path has them.
func (c *fileComparison) missingParts(before, r *policy.Route, b *policy.Bucket) iter.Seq2[string, bool] {
	required := c.requiredParts(before)
	return func(yield func(part string, isInPath bool) bool) {
		for _, part := range neededOn(r, b) {
			name, isParam := strings.CutPrefix(part, "params.")
			isInPath := isParam && (r.HasParam(name) || name == r.Rest)
			leavesPath := isParam && !isInPath && segmentOf(before, name) >= 0
			switch {
			case slices.Contains(required, part) && !leavesPath:
			case c.proxySends(part, isInPath):
			case !yield(part, isInPath):
				return
			}
		}
	}
}

// proxySends reports whether the node is inside a proxy, all of whose requests have a part.
func (c *fileComparison) proxySends(part string, isInPath bool) bool {
	if part == "params."+apikey.Param && c.engine.HashesKeys() {
		return true
	}
	return c.engine.Proxy.Load() != nil && (isInPath || part == aCaller || part == "caller.ip")
}

// neededOn is neededParts with the placeholders of a route's path, which even an optional bucket needs.
func neededOn(r *policy.Route, b *policy.Bucket) []string {
	needed := neededParts(b)
	for _, name := range b.Placeholders {
		if r.HasParam(name) {
			needed = append(needed, "params."+name)
		}
	}
	return needed
}

// requiredParts returns what each valid request of a route has, under the policy in force.
func (c *fileComparison) requiredParts(r *policy.Route) (parts []string) {
	buckets := certainBuckets(r)
	if global := c.before.Global; global != nil && alwaysInGlobal(r) {
		buckets = append(buckets, global)
	}
	for _, other := range buckets {
		if other.Shadow {
			continue
		}
		skipsAccounts := slices.Contains(other.Key, policy.KeyAnonymous)
		for _, part := range neededParts(other) {
			if part == aCaller || !skipsAccounts {
				parts = append(parts, part)
			}
		}
	}
	return parts
}

const aCaller = "a caller"

// neededParts returns what a request of a route must have, or else the bucket makes it invalid.
func neededParts(b *policy.Bucket) (parts []string) {
	if b.Key == nil {
		return []string{aCaller}
	}
	if b.Optional {
		return nil
	}
	for _, part := range b.Key {
		switch part {
		case policy.KeyRoute, policy.KeyParam:
		case policy.KeyCaller, policy.KeyAnonymous:
			parts = append(parts, aCaller)
		case policy.KeyIP, policy.KeyIP64, policy.KeySubnet:
			parts = append(parts, "caller.ip", aCaller)
		case policy.KeyAccount:
			parts = append(parts, "caller.account", aCaller)
		default:
			parts = append(parts, part.String())
		}
	}
	for _, name := range b.KeyParams {
		parts = append(parts, "params."+name)
	}
	return parts
}
