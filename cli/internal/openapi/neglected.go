package openapi

import (
	"slices"

	"weir/policy"
)

// neglected is a server with operations that have their limit only on other servers.
type neglected struct {
	base  string
	first string // of those operations
	more  int
}

// neglectedServers returns them in the order of the document.
func (c *comparison) neglectedServers() (servers []neglected) {
	positions := make(map[string]int) // by base
	for i := range c.operations {
		o := &c.operations[i]
		for _, base := range neglectedBases(c.policy, o) {
			if at, isListed := positions[base]; isListed {
				servers[at].more++
				continue
			}
			positions[base] = len(servers)
			servers = append(servers, neglected{base: base, first: o.method + " " + base + o.path})
		}
	}
	return servers
}

func neglectedBases(p *policy.Policy, o *operation) []string {
	if len(o.bases) == 1 {
		return nil
	}
	routes := make(map[string][]*policy.Route, len(o.bases))
	var wanted []policy.RouteBucket // of the first server with a limit of its own
	for _, base := range o.bases {
		plain := []target{{o, segmentsOf(base + o.path)}}
		for _, t := range append(plain, withVersion(plain)...) {
			routes[base] = append(routes[base], t.certainRoutes(p, o.method)...)
		}
		if at := slices.IndexFunc(routes[base], isSpecificLimit); at >= 0 && wanted == nil {
			wanted = routes[base][at].Buckets
		}
	}
	return slices.DeleteFunc(slices.Clone(o.bases), func(base string) bool { return isLimited(p, routes[base], wanted) })
}

// isLimited reports whether the routes have a limit of their own, or a catch-all has the wanted buckets.
func isLimited(p *policy.Policy, routes []*policy.Route, wanted []policy.RouteBucket) bool {
	if slices.ContainsFunc(routes, isSpecificLimit) {
		return true
	}
	var general []policy.RouteBucket
	if len(routes) > 0 {
		general = routes[0].Buckets
	} else if p.Fallback != nil {
		general = p.Fallback.Buckets
	}
	return !slices.ContainsFunc(wanted, func(b policy.RouteBucket) bool { return !slices.Contains(general, b) })
}

func isSpecificLimit(r *policy.Route) bool { return r.Path != "/*" && len(r.Buckets) > 0 }
