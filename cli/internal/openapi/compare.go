package openapi

import (
	"fmt"
	"slices"

	"weir/policy"
)

// Options has what the user knows, and the document does not say.
type Options struct {
	BasePaths []string // BasePaths replace the paths of all servers.
	Ignored   []string // Ignored has the names of routes that need no operation.
}

// maxSearches is the number of misses for which Compare searches all operations for the nearest one. Later misses get a hint only
// for a typo.
const maxSearches = 100

// Compare matches each operation as a node matches the path of a request.
func (d *Document) Compare(p *policy.Policy, options Options) *Report {
	c := newComparison(d, p, options.BasePaths)
	r := &Report{operations: len(d.operations), hasFallback: p.Fallback != nil, gaps: slices.Compact(slices.Clone(d.gaps))}
	r.neglected = c.neglectedServers()
	if !c.knowsBase {
		for _, url := range d.relative {
			r.gaps = append(r.gaps, "the server "+url+", whose prefix depends on the document's URL (--base-path)")
		}
	}
	if d.unresolved != "" {
		r.gaps = append(r.gaps, fmt.Sprintf("whether parameters span segments, behind references such as %.200s", d.unresolved))
	}
	for i := range c.operations {
		o := &c.operations[i]
		switch {
		case c.withBase.routed[o], c.withVersion.routed[o]:
		case spans(o.path):
			r.gaps = append(r.gaps, o.String()+", whose parameter can span segments")
		default:
			r.unrouted = append(r.unrouted, o.String())
		}
	}
	for _, route := range p.Routes {
		if slices.Contains(options.Ignored, route.Name) || c.isCertain(route) {
			continue
		}
		nearest, isTypo := c.index.similar(route)
		if reason := c.whyMayMatch(route, nearest, isTypo); reason != "" {
			r.gaps = append(r.gaps, "the route "+route.Name+", "+reason)
			continue
		}
		if nearest == nil && len(r.misses) < maxSearches {
			nearest = c.index.nearest(route)
		}
		m := miss{route: route.Name}
		if nearest != nil {
			m.nearest = nearest.String()
		}
		if o := c.withoutBase.reaching[route]; o != nil {
			m.nearest = o.String()
			m.prefixes = append([]string{o.bases[0]}, p.StripPrefixes...)
		}
		r.misses = append(r.misses, m)
	}
	return r
}

// comparison holds the possible readings of a document. A proxy or a framework may remove a server's path, the base, before weir
// sees a request, and the document does not say so. So the operations are matched with their bases, without them, and with v1 in
// place of a version parameter.
type comparison struct {
	policy     *policy.Policy
	operations []operation
	knowsBase  bool // knowsBase is true if --base-path has given the bases.
	index      *index

	withBase, withoutBase, withVersion matches
	// These sets have the targets of all possible readings: those with a fixed number of segments, those with a parameter that
	// spans segments, and those whose methods are unknown.
	fixed, spanning, unread *targetSet
}

func newComparison(d *Document, p *policy.Policy, basePaths []string) *comparison {
	c := &comparison{policy: p, operations: rebase(d.operations, basePaths), knowsBase: len(basePaths) > 0}
	known := targetsOf(c.operations)
	possible := c.readings(c.operations)
	c.withBase = match(p, known)
	c.withoutBase = match(p, bareTargetsOf(c.operations))
	c.withVersion = match(p, withVersion(known))
	var fixed, spanning []target
	for _, t := range possible {
		if spans(t.path) {
			spanning = append(spanning, t)
		} else {
			fixed = append(fixed, t)
		}
	}
	unread := c.readings(rebase(d.unread, basePaths))
	c.fixed = newTargetSet(fixed, p.StripPrefixes)
	c.spanning = newTargetSet(spanning, p.StripPrefixes)
	c.unread = newTargetSet(unread, p.StripPrefixes)
	c.index = newIndex(slices.Concat(known, unread), p.StripPrefixes)
	return c
}

// readings returns each form in which weir may see the operations.
func (c *comparison) readings(operations []operation) []target {
	targets := targetsOf(operations)
	for _, t := range bareTargetsOf(operations) {
		if !c.knowsBase && !slices.Contains(t.bases, "") {
			targets = append(targets, t)
		}
	}
	versioned := slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return !slices.ContainsFunc(t.segments, versionParam.MatchString) })
	return append(targets, withVersion(versioned)...)
}

// isCertain reports whether the route matches an operation, whatever happens to the server's path.
func (c *comparison) isCertain(route *policy.Route) bool {
	if c.withBase.reaching[route] == nil {
		return false
	}
	return c.knowsBase || c.withoutBase.reaching[route] != nil
}

// whyMayMatch explains why a route that is not certain to match may still do so. It returns "" if the route cannot match.
func (c *comparison) whyMayMatch(route *policy.Route, nearest *operation, isTypo bool) string {
	if o := c.withBase.reaching[route]; o != nil {
		return fmt.Sprintf("which matches if weir sees paths with %[1]s (--base-path %[1]s), and limits nothing if it does not (--base-path /)", c.baseFor(route, o))
	}
	if o := c.withoutBase.reaching[route]; o != nil && !c.knowsBase {
		return fmt.Sprintf("which limits nothing if weir sees paths with %[1]s (--base-path %[1]s), and matches if it does not (--base-path /)", o.bases[0])
	}
	if o := c.withVersion.reaching[route]; o != nil {
		return "which matches " + o.String() + " only for a version such as v1"
	}
	general := findServing(c.fixed, c.policy, route)
	if meansAnother := isTypo && nearest != general; general != nil && !meansAnother {
		return "which matches only some values of " + general.String()
	}
	if o := findServing(c.spanning, c.policy, route); o != nil {
		return "which matches " + o.String() + " only for values with the route's segments"
	}
	if o := findServing(c.unread, c.policy, route); o != nil {
		return "whose path is behind " + o.hidden
	}
	return ""
}

// baseFor returns the path of the server on which an operation reaches the route.
func (c *comparison) baseFor(route *policy.Route, o *operation) string {
	for _, base := range o.bases {
		if match(c.policy, []target{{o, segmentsOf(base + o.path)}}).reaching[route] != nil {
			return base
		}
	}
	return o.bases[0]
}

// matches is the result of one reading.
type matches struct {
	reaching map[*policy.Route]*operation // reaching has, for each route, one of the operations that it counts.
	routed   map[*operation]bool          // routed has the operations that some route counts.
}

func match(p *policy.Policy, targets []target) matches {
	m := matches{make(map[*policy.Route]*operation), make(map[*operation]bool)}
	for _, t := range targets {
		for _, route := range t.certainRoutes(p, t.method) {
			m.reaching[route] = t.operation
			m.routed[t.operation] = true
		}
		if t.method == "GET" { // servers answer HEAD there too, and documents seldom say so
			for _, route := range t.certainRoutes(p, "HEAD") {
				m.reaching[route] = t.operation
			}
		}
	}
	return m
}
