package file

import (
	"weir/leaky"
	"weir/policy"
)

// listed is a bucket in the list of a route.
type listed struct {
	*value        // The value is the bucket's name, optionally with a condition.
	cost   *value // cost is nil if the route gives the bucket no cost.
}

// listedBuckets returns the buckets of a route. An item is a name, or a mapping from names to costs.
func (r *reader) listedBuckets(v *value) (buckets []listed) {
	if v.kind == mapping && len(v.values) > 0 {
		item := *v
		v = &value{name: v.name, kind: list, values: []*value{&item}}
	}
	for _, item := range r.oneOrMore(v, "bucket", `["guild:read::guild_id"], or []`) {
		if item.kind != mapping || len(item.values) == 0 {
			buckets = append(buckets, listed{value: item})
			continue
		}
		for _, cost := range r.entries(item, "bucket", "") {
			cost.name = "the cost of " + v.name + " in " + cost.name
			buckets = append(buckets, listed{&value{name: item.name, line: cost.line, kind: text, text: cost.key}, cost})
		}
	}
	return buckets
}

// routeCost reads the cost of a route in a bucket, if it has one.
func (r *reader) routeCost(route *policy.Route, b *policy.Bucket, v *value) {
	cost := r.integer(v, 0, leaky.MaxPeriodLimit)
	switch {
	case cost == noNumber:
		return
	case b.Rule.Traits().Tickets:
		r.addError(v.line, "%s is %s, but a request holds one slot; write the bucket's name without a cost", v.name, v)
	case cost > b.Limit() && b.Limit() > 0 && len(b.Flags) == 0:
		r.warn(v.line, "%s is %d, so the limit of %d never admits it; lower the cost, or raise the limit", v.name, cost, b.Limit())
	}
	if route.Costs == nil {
		route.Costs = make(map[string]int64)
	}
	route.Costs[b.Name] = cost
}
