package cli

import (
	"fmt"
	"io"
	"slices"

	"weir/internal/apikey"
	"weir/policy"
)

// noteSharedQueues prints a line for the shared queues in which one caller can take all places. That is harmless if a route has a
// single caller, so [file.Parse] does not warn of it.
func noteSharedQueues(w io.Writer, path string, ns *policy.Namespace) {
	var open, routes []string
	for _, route := range ns.AllRoutes() {
		if b := openQueue(spendingBuckets(route)); b != nil {
			open = append(open, b.LocalName())
			routes = append(routes, route.Name)
		}
	}
	if open != nil {
		fmt.Fprintf(w, "%s: note: one caller can take all places in the queue of %s, as on %q; "+
			"also list slots for each caller there, such as own: {limit: 2, hold: 5m, wait: 30s}\n", path, quoteFew(open), routes[0])
	}
}

// openQueue returns a bucket of a route whose queue several callers share. It returns nil if there is none, or if another
// concurrency limit divides that bucket's callers.
func openQueue(buckets []*policy.Bucket) (open *policy.Bucket) {
	for _, b := range buckets {
		if !b.HasQueue() || !b.NamesNoCaller() || slices.Contains(b.KeyParams, apikey.Param) {
			continue
		}
		divides := func(other *policy.Bucket) bool {
			hasKey := len(other.Parts()) > 0 || len(other.Placeholders) > 0
			return other.Rule.Traits().Tickets && hasKey && !hasSameKey(other, b)
		}
		if slices.ContainsFunc(buckets, divides) {
			return nil
		}
		open = b
	}
	return open
}

// spendingBuckets returns the enforced buckets in which a route's requests spend units.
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

func hasSameKey(a, b *policy.Bucket) bool {
	return slices.Equal(a.Parts(), b.Parts()) && slices.Equal(a.KeyParams, b.KeyParams) && slices.Equal(a.Placeholders, b.Placeholders)
}
