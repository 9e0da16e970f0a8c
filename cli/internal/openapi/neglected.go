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
	hasLimit := func(t target) bool { return slices.ContainsFunc(t.certainRoutes(p, o.method), isSpecificLimit) }
	without := slices.DeleteFunc(slices.Clone(o.bases), func(base string) bool {
		t := []target{{o, segmentsOf(base + o.path)}}
		return slices.ContainsFunc(append(t, withVersion(t)...), hasLimit)
	})
	if len(without) == len(o.bases) {
		return nil
	}
	return without
}

func isSpecificLimit(r *policy.Route) bool { return r.Path != "/*" && len(r.Buckets) > 0 }
