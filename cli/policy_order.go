package cli

import (
	"fmt"
	"io"
	"slices"

	"weir/policy"
)

// noteOrder prints a line for each pair of buckets in which the refusals of the second use up the first. Some policies
// want refused requests to count, so [file.Parse] does not warn of it.
func noteOrder(w io.Writer, path string, ns *policy.Namespace) {
	if ns.TakeAll {
		return
	}
	noted := map[[2]*policy.Bucket]bool{}
	for _, route := range ns.AllRoutes() {
		buckets := spendingBuckets(route)
		ns.ReorderSpared(buckets)
		inOrder := buckets
		if leading, spares := ns.Spares(buckets); spares {
			inOrder = buckets[:leading]
		}
		for i, first := range inOrder {
			for _, second := range buckets[i+1:] {
				pair := [2]*policy.Bucket{first, second}
				if noted[pair] || !isUsedUpBy(first, second) {
					continue
				}
				noted[pair] = true
				fmt.Fprintf(w, "%s: note: requests that %q refuses still spend %q, as on %q; list %[2]q first, or write mode: all\n",
					path, second.LocalName(), first.LocalName(), route.Name)
			}
		}
	}
}

// spendingBuckets returns the enforced buckets in which a route's requests spend units, in their order.
func spendingBuckets(route *policy.Route) (buckets []*policy.Bucket) {
	for _, listed := range route.Buckets {
		cost, hasCost := route.CostIn(listed.Bucket)
		isFree := hasCost && cost == 0
		if !isFree && !listed.Bucket.Shadow {
			buckets = append(buckets, listed.Bucket)
		}
	}
	return buckets
}

// isUsedUpBy reports whether a caller who keeps hitting the shorter limit of second would exhaust first. It is false if first has
// block_for, because being exhausted is then its purpose, or if first has slots, which return at a refusal.
func isUsedUpBy(first, second *policy.Bucket) bool {
	if first.BlockFor != nil || first.Rule.Traits().Tickets || !hasSameKey(first, second) {
		return false
	}
	hasSameUnit := first.Metered == second.Metered && first.Cost == second.Cost
	if hasSameUnit && second.Rule.Limit() >= first.Rule.Limit() {
		return false
	}
	return second.Rule.Window() < first.Rule.Window()
}

func hasSameKey(a, b *policy.Bucket) bool {
	return slices.Equal(a.Parts(), b.Parts()) && slices.Equal(a.KeyParams, b.KeyParams) && slices.Equal(a.Placeholders, b.Placeholders)
}
