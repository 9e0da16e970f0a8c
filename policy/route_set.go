package policy

import "slices"

// anySegment matches any one segment in a prefix. No policy file can contain it.
const anySegment = "<any>"

// A RouteSet recognizes the requests for some routes without knowing the rest of their policy, such as its strip_prefixes. In
// doubt, it reports a match.
//
// Its field routes is a namespace that has only a matcher for these routes, which skips any prefix of a path.
type RouteSet struct{ routes Namespace }

// NewRouteSet returns the set of these routes.
func NewRouteSet(routes []*Route) *RouteSet {
	prefixes := slices.Repeat([]string{"/" + anySegment}, MaxSegments)
	return &RouteSet{Namespace{matcher: newMatcher(prefixes, routes)}}
}

// MayMatch reports whether some server could find one of the routes for a raw path, below any prefix. A path that the policy
// would reject matches, too.
func (s *RouteSet) MayMatch(method, target string) bool {
	matches, err := s.routes.appendMatches(nil, method, target)
	return err != nil || slices.ContainsFunc(matches, func(m match) bool { return m.route != nil })
}
