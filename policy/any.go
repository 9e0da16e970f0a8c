package policy

import "strings"

// AnyMethod is the method of a route that serves all methods.
const AnyMethod = "ANY"

// rival identifies a route by its method, and by the path of a route with [AnyMethod] that matches the same requests.
type rival struct{ method, anyPath string }

// findRivals returns the routes that take one method away from a route with [AnyMethod]. It is nil if there is no such route.
func findRivals(routes []*Route) map[rival]*Route {
	anyPaths := make(map[string]string) // by pattern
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
		return named, named.Path == route.Path // otherwise its parameters have other names than the request's
	}
	return route, true
}
