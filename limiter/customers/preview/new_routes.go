package preview

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"weir/internal/pathindex"
	"weir/policy"
)

// compareNewRoute compares a new route with each route that has some of its requests today.
func (c *fileComparison) compareNewRoute(r *policy.Route) {
	former := c.formerRoutes(r)
	if len(former) == 0 || slices.ContainsFunc(former, c.isMissing) {
		c.leaveUnchecked(c.label(r.Name), "the route is new")
		return
	}
	for _, before := range former {
		c.compareBuckets(before, r)
		for _, listed := range r.Buckets {
			if lists(before, listed) {
				c.compareKey(before, r, listed.Bucket)
			}
		}
	}
}

// isMissing reports whether a route of the policy in force is nil, or is removed.
func (c *fileComparison) isMissing(r *policy.Route) bool {
	if r == nil {
		return true
	}
	_, kept := c.after.Route(r.Name)
	return !kept
}

// compareKey notes whether a request that moves to another route may get another key, or none, in a bucket that both routes list.
func (c *fileComparison) compareKey(before, after *policy.Route, b *policy.Bucket) {
	for _, name := range slices.Concat(b.KeyParams, b.Placeholders) {
		was, is := segmentOf(before, name), segmentOf(after, name)
		isRequired := slices.Contains(b.KeyParams, name) && !b.Optional
		switch {
		case was == is:
		case isRequired && was < 0: // The requests already bring the param.
		case isRequired && is < 0:
			c.reviewKey(before, after, b)
		default:
			c.leaveUnchecked(c.label(after.Name), fmt.Sprintf("%s now gets params.%s from elsewhere", b.Name, name))
		}
	}
	joinsNames := after.Method == policy.AnyMethod || strings.HasSuffix(after.Path, "*")
	if joinsNames && slices.Contains(b.Key, policy.KeyRoute) {
		c.leaveUnchecked(c.label(after.Name), "its requests now share one count in "+b.Name)
	}
}

// maxSegments is more than the path of a route has in practice.
const maxSegments = 64

// segmentOf returns the position of a param in a route's path, or -1.
func segmentOf(r *policy.Route, param string) int {
	if param == r.Rest {
		return maxSegments + strings.Count(r.Path, "/") // The rest of a path differs from a param at that position.
	}
	names := r.Params
	for i, segment := range strings.Split(r.Path, "/") {
		if !strings.HasPrefix(segment, ":") {
			continue
		}
		if names[0] == param {
			return i
		}
		names = names[1:]
	}
	return -1
}

// formerRoutes returns the routes that lose requests to a new one, with nil for requests that have no route today. For each
// present route, it makes up a path that could match both, and asks both policies for the route of that path.
func (c *fileComparison) formerRoutes(r *policy.Route) (former []*policy.Route) {
	if r == c.after.Fallback {
		return nil
	}
	try := func(method, path string) {
		if path == "" || c.after.RouteFor(method, path) != r {
			return
		}
		if before := c.before.RouteFor(method, path); !slices.Contains(former, before) {
			former = append(former, before)
		}
	}
	try(r.Method, sharedPath(r.Path, r.Path))
	for _, prefix := range c.prefixes() {
		if c.Err() != nil {
			return nil
		}
		for _, other := range c.routesNear(r, prefix) {
			for _, path := range []string{sharedPath(prefix+r.Path, other.Path), sharedPath(r.Path, prefix+other.Path)} {
				try(r.Method, path)
				try(other.Method, path)
			}
		}
	}
	return former
}

// versionParam stands for policy.AnyVersion in a path.
const versionParam = ":version_of_prefix"

var versionSegment = regexp.MustCompile(`(?i)^v\d+$`)

// patternOf returns the pattern of a path for the index. It gives all versions one spelling, so that the version of a prefix
// matches them, but no other literal.
func patternOf(path string) pathindex.Pattern {
	p := pathindex.OfRoute(strings.ReplaceAll(path, versionParam, anyValue))
	for i, segment := range p.Segments {
		if versionSegment.MatchString(segment) {
			p.Segments[i] = anyValue
		}
	}
	return p
}

// prefixes returns the prefixes that the policy in force may strip from a path, written as in a route.
func (c *fileComparison) prefixes() (prefixes []string) {
	strip := c.before.StripPrefixes
	for _, prefix := range append([]string{"", strings.Join(strip, "")}, strip...) {
		prefixes = append(prefixes, strings.ReplaceAll(prefix, policy.AnyVersion, versionParam))
	}
	return prefixes
}

// routesNear returns the present routes that may share a path with a new one, if either follows the prefix.
func (c *fileComparison) routesNear(r *policy.Route, prefix string) (routes []*policy.Route) {
	numbers := c.routesAfter("").Candidates(patternOf(prefix + r.Path))
	numbers = append(numbers, c.routesAfter(prefix).Candidates(patternOf(r.Path))...)
	slices.Sort(numbers)
	for _, i := range slices.Compact(numbers) {
		routes = append(routes, c.before.Routes[i])
	}
	return routes
}

// routesAfter returns an index of the present routes, each after the prefix.
func (c *fileComparison) routesAfter(prefix string) *pathindex.Index {
	if c.paths[prefix] == nil {
		c.paths[prefix] = new(pathindex.Index)
		for i, r := range c.before.Routes {
			c.paths[prefix].Add(i, patternOf(prefix+r.Path))
		}
	}
	return c.paths[prefix]
}

// anyValue stands for the value of a param. It is also a version, and no route is likely to have it as a literal.
const anyValue = "v0000000"

// sharedPath returns a path that may match both patterns, or "" if their literals differ.
func sharedPath(a, b string) string {
	var path strings.Builder
	a = a[1:]
	b = b[1:]
	for {
		var x, y string
		x, a, _ = strings.Cut(a, "/")
		y, b, _ = strings.Cut(b, "/")
		switch {
		case isLiteral(x) && isLiteral(y) && !strings.EqualFold(x, y):
			return ""
		case isLiteral(x):
			path.WriteString("/" + x)
		case isLiteral(y):
			path.WriteString("/" + y)
		// The path must be deeper than other routes, which could hide these two.
		case x == "*" && y == "*":
			path.WriteString(strings.Repeat("/"+anyValue, maxSegments))
		default:
			path.WriteString("/" + anyValue + cmp.Or(suffixOf(x), suffixOf(y)))
		}
		if a == "" && b == "" {
			return path.String()
		}
	}
}

func isLiteral(segment string) bool {
	return segment != "" && segment != "*" && segment[0] != ':'
}

// suffixOf returns what follows the name of a param, such as .json.
func suffixOf(segment string) string {
	return paramPattern.ReplaceAllString(segment, "")
}

var paramPattern = regexp.MustCompile(`^[:*]\w*`)
