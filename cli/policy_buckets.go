package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"weir/internal/english"
	"weir/policy"
	"weir/shard"
)

// writeBuckets prints a line for each bucket, with what weir derives from its fields and its routes.
func writeBuckets(w io.Writer, p *policy.Policy) error {
	routes := routesThatCountRefusals(p)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "BUCKET\tCOUNTS BY\tSNAPSHOT\tNEW KEYS ON A FULL NODE\tREFUSED REQUESTS COUNT ON")
	for _, b := range slices.Concat(p.Globals(), p.Buckets) {
		snapshot, refusals := "optional", "no route"
		if b.HasLongSpan() {
			snapshot = "needed"
		}
		if routes[b] != nil {
			refusals = quoteFew(routes[b])
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", b.Name, describeKey(b), snapshot, describeFullNode(p, b), refusals)
	}
	return table.Flush()
}

// routesThatCountRefusals returns the routes on which each bucket counts a request that another bucket refuses. It plans each
// route's requests with and without an account, and with various conditions.
func routesThatCountRefusals(p *policy.Policy) map[*policy.Bucket][]string {
	routes := make(map[*policy.Bucket][]string)
	for ns := range p.Namespaces() {
		for _, route := range ns.AllRoutes() {
			req := fullRequest(ns, route)
			req.CanWait = false // A request that waits spends nothing, but not every caller can wait.
			var plans []*policy.Plan
			for _, req.When = range choicesOf(req.When) {
				plans = append(plans, plansOf(p, req)...)
			}
			for _, plan := range plans {
				for i, b := range plan.Buckets {
					if plan.CountsRefusal(i) {
						routes[b] = append(routes[b], string(ns.AppendPrefix(nil))+route.Name)
					}
				}
			}
		}
	}
	return routes
}

// choicesOf returns all conditions, none, each single condition, and each pair. A pair selects a counting and a refusing bucket.
func choicesOf(conditions []string) [][]string {
	choices := [][]string{conditions, nil}
	for i, first := range conditions {
		for _, second := range conditions[i:] {
			choices = append(choices, []string{first, second})
		}
	}
	return choices
}

// describeKey lists the values of which each combination has its own count.
func describeKey(b *policy.Bucket) string {
	var words []string
	for _, part := range b.Parts() {
		switch part {
		case policy.KeyParam: // The params follow below, with those of the bucket's name.
		case policy.KeyCaller:
			words = append(words, "account and credential, or address")
		default:
			words = append(words, part.String())
		}
	}
	for _, name := range slices.Concat(b.KeyParams, b.Placeholders) {
		if !slices.Contains(words, "params."+name) {
			words = append(words, "params."+name)
		}
	}
	if words == nil {
		return "nothing: all share one count"
	}
	return strings.Join(words, "; ")
}

// describeFullNode says what a full node does with a request whose key has no count yet.
func describeFullNode(p *policy.Policy, b *policy.Bucket) string {
	const uncounted = "pass uncounted"
	switch {
	case p.OnFull == shard.Refuse && !b.Shadow:
		return "are refused"
	case p.OnFull != shard.Approximate:
		return uncounted
	case b.Rule.Traits().Tickets:
		return "get slots from a reserve"
	}
	ordinary, other := "are approximated", uncounted
	if b.IsBilled() {
		ordinary, other = other, ordinary
	}
	var otherPlans []string
	for _, plan := range b.Flags {
		if !plan.Unlimited && b.IsBilled(plan.Flag) != b.IsBilled() {
			otherPlans = append(otherPlans, plan.Flag)
		}
	}
	if otherPlans == nil {
		return ordinary
	}
	return fmt.Sprintf("%s, but %s with %s", ordinary, other, english.List(otherPlans, "or"))
}
