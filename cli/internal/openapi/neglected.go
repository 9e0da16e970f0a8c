package openapi

import (
	"cmp"
	"slices"

	"weir/policy"
)

// neglectedServer is a server with operations that have their limit only on other servers.
type neglectedServer struct {
	base  string
	first string // first is the first of those operations, and more counts the others.
	more  int
}

// neglectedServers returns the neglected servers, in the order of the document.
func (c *comparison) neglectedServers() (servers []neglectedServer) {
	positions := make(map[string]int) // positions has the index in servers of each base.
	for i := range c.operations {
		o := &c.operations[i]
		for _, base := range neglectedBases(c.policy, o) {
			if at, isListed := positions[base]; isListed {
				servers[at].more++
				continue
			}
			positions[base] = len(servers)
			servers = append(servers, neglectedServer{base: base, first: o.method + " " + base + o.path})
		}
	}
	return servers
}

func neglectedBases(p *policy.Policy, o *operation) []string {
	if len(o.bases) == 1 {
		return nil
	}
	routes := make(map[string][]*policy.Route, len(o.bases))
	var wanted []*policy.Route // wanted has one route for each server that has a specific limit.
	for _, base := range o.bases {
		plain := []target{{o, segmentsOf(base + o.path)}}
		for _, t := range append(plain, withVersion(plain)...) {
			routes[base] = append(routes[base], t.certainRoutes(p, o.method)...)
		}
		if at := slices.IndexFunc(routes[base], isSpecificLimit); at >= 0 && !slices.Contains(wanted, routes[base][at]) {
			wanted = append(wanted, routes[base][at])
		}
	}
	return slices.DeleteFunc(slices.Clone(o.bases), func(base string) bool { return isLimited(p, routes[base], wanted) })
}

// isLimited reports whether the routes of a server spend in a specific limit, or else spend at least what each wanted route
// spends.
func isLimited(p *policy.Policy, routes, wanted []*policy.Route) bool {
	if slices.ContainsFunc(routes, func(r *policy.Route) bool { return isSpecificLimit(r) && spends(r) }) {
		return true
	}
	general := cmp.Or(p.Fallback, new(policy.Route))
	if len(routes) > 0 {
		general = routes[0]
	}
	return !slices.ContainsFunc(wanted, func(r *policy.Route) bool { return spendsLess(general, r) })
}

func isSpecificLimit(r *policy.Route) bool { return r.Path != "/*" && len(r.Buckets) > 0 }

func spends(r *policy.Route) bool {
	return slices.ContainsFunc(r.Buckets, func(b policy.RouteBucket) bool { return costOf(r, b) > 0 })
}

// spendsLess reports whether a route lacks a bucket of the other one, or has a lower cost there.
func spendsLess(r, other *policy.Route) bool {
	return slices.ContainsFunc(other.Buckets, func(b policy.RouteBucket) bool {
		return !slices.Contains(r.Buckets, b) || costOf(r, b) < costOf(other, b)
	})
}

func costOf(r *policy.Route, b policy.RouteBucket) int64 {
	if cost, isNamed := r.Costs[b.Bucket.Name]; isNamed {
		return cost
	}
	return 1
}
