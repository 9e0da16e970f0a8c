package policy

import "strings"

// AnyMethod is the method of a route that serves all methods.
const AnyMethod = "ANY"

// A policy can list both "ANY /help/*" and "POST /help/*". The second route is a rival of the first, because it serves the POST
// requests instead. A rival is identified by its own method, and by the path of the route with [AnyMethod].
type rival struct{ method, anyPath string }

// findRivals indexes the routes that have the same path pattern as a route with [AnyMethod]. The result is nil if no route has
// that method.
func findRivals(routes []*Route) map[rival]*Route {
	anyPaths := make(map[string]string) // anyPaths maps the pattern of each route with AnyMethod to its path.
	for _, r := range routes {
		if r.Method == AnyMethod {
			anyPaths[r.pattern()] = r.Path
		}
	}
	if len(anyPaths) == 0 {
		return nil
	}
	rivals := make(map[rival]*Route)
	for _, r := range routes {
		if path, ok := anyPaths[AnyMethod+strings.TrimPrefix(r.pattern(), r.Method)]; ok {
			rivals[rival{r.Method, path}] = r
		}
	}
	return rivals
}

// routeOfAnyMethod returns the route for a name such as "POST /help/*" if the policy lists "ANY /help/*".
func (ns *Namespace) routeOfAnyMethod(name string) (*Route, bool) {
	if ns.rivals == nil {
		return nil, false
	}
	method, path, _ := strings.Cut(name, " ")
	route, ok := ns.routeNamed[string(append(append(make([]byte, 0, 256), AnyMethod+" "...), path...))]
	if !ok {
		return nil, false
	}
	method = strings.ToUpper(method)
	named := ns.rivals[rival{method, route.Path}]
	if named == nil && method == "HEAD" {
		named = ns.rivals[rival{"GET", route.Path}]
	}
	if named != nil {
		// A rival with another path has other names for its parameters than the request uses.
		return named, named.Path == route.Path
	}
	return route, true
}
