package replay

import "strings"

// noteRoutes notes the routes that an entry matches, even if it cannot be decided.
func (r *run) noteRoutes(e *plannedEntry) {
	r.matched[e.plan.Route] = true
	path, _, _ := strings.Cut(e.target, "?")
	mayHaveOtherReadings := strings.ContainsAny(path, `.%;\`) || strings.Contains(path, "//")
	if e.err != nil || mayHaveOtherReadings { // a plan names only one route
		for _, route := range r.Policy.RoutesFor(e.method, path) {
			r.matched[route.Name] = true
		}
	}
}

// unmatchedRoutes returns the routes that no entry has matched, in the order of the policy.
func (r *run) unmatchedRoutes() (names []string) {
	for _, route := range r.Policy.Routes {
		if !r.matched[route.Name] {
			names = append(names, printable(route.Name))
		}
	}
	return names
}
