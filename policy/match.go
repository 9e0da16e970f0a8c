package policy

import (
	"strings"
)

// matcher finds the route for a method and a path. Proxies need it, because they do not know the route's name.
type matcher struct {
	// prefixes has what is stripped from the start of a path before matching: index.php, followed by the policy's strip_prefixes.
	prefixes []prefix
	roots    map[string]*branch // roots has a tree of routes for each method. Each tree also has the routes of AnyMethod.
	// suffixes has the suffixes of all parameters, such as .json. When fillPattern puts values into a framework's route name, it
	// keeps only these suffixes. Matching itself does not use them.
	suffixes map[string]bool

	// scriptDepth is the most segments that a path can have up to a script with a route. It bounds the search for such a script in
	// the middle of a path, as in /login.php/x, and is 0 without such a route.
	scriptDepth int
}

// AnyVersion matches a segment such as v1 in a prefix.
const AnyVersion = "v<digits>"

// prefix holds the segments of a path in [Namespace].StripPrefixes.
type prefix []string

// branch is a node in the tree of routes. It holds the routes that begin with the same segments.
type branch struct {
	literals   map[string]*branch // literals finds the next branch by the next segment in lower case.
	parameters []suffixed         // parameters has the branches for a parameter as the next segment, the longest suffix first.
	route      *Route             // route is the route that ends at this branch, or nil.
	rest       *Route             // rest is the route that has * as its next segment, or nil.
}

func newMatcher(prefixes []string, routes []*Route) matcher {
	// Every policy drops the front controller of PHP, which serves /index.php/orders as /orders.
	m := matcher{prefixes: []prefix{{"index.php"}}, roots: make(map[string]*branch), suffixes: make(map[string]bool)}
	for _, p := range prefixes {
		m.prefixes = append(m.prefixes, strings.Split(p[1:], "/"))
	}
	m.scriptDepth = scriptDepth(m.prefixes, routes)
	for _, route := range routes {
		at := m.roots[route.Method]
		if at == nil {
			at = new(branch)
			m.roots[route.Method] = at
		}
		at.insert(route, m.suffixes)
	}
	for _, route := range routes {
		if route.Method == AnyMethod {
			for _, root := range m.roots {
				root.insert(route, m.suffixes)
			}
		}
	}
	return m
}

// insert adds a route below the branch, and notes the suffixes of its parameters.
func (b *branch) insert(route *Route, suffixes map[string]bool) {
	for segment := range strings.SplitSeq(route.Path[1:], "/") {
		switch {
		case segment == "*": // A * is always the last segment.
			if b.rest == nil || route.Method != AnyMethod {
				b.rest = route
			}
			return
		case strings.HasPrefix(segment, ":"):
			suffix := suffixOf(segment)
			b, suffixes[suffix] = b.parameter(suffix), true
		default:
			segment = strings.ToLower(segment)
			if b.literals == nil {
				b.literals = make(map[string]*branch)
			}
			if b.literals[segment] == nil {
				b.literals[segment] = new(branch)
			}
			b = b.literals[segment]
		}
	}
	if b.route == nil { // Of two routes that differ only by letter case, the first wins.
		b.route = route
	}
}

// find returns the route for the remaining segments of a path. It appends the values of the route's parameters to values,
// followed by the rest of the path if the route names it.
//
// At each segment a literal wins over a parameter, and a parameter over *. Like many servers, find ignores the letter case of
// literals. It also ignores a trailing slash, unless two routes differ only by that slash. It enters no branch twice, so the
// policy's size bounds its time.
func (b *branch) find(segments, values []string) (*Route, []string) {
	if len(segments) == 0 {
		if slash := b.literals[""]; b.route == nil && slash != nil {
			return slash.route, values
		}
		return b.route, values
	}
	if next := b.literals[strings.ToLower(segments[0])]; next != nil {
		if route, values := next.find(segments[1:], values); route != nil {
			return route, values
		}
	}
	for _, next := range b.parameters {
		if value := next.value(segments[0]); value != "" {
			if route, values := next.find(segments[1:], append(values, value)); route != nil {
				return route, values
			}
		}
	}
	if b.route != nil && len(segments) == 1 && segments[0] == "" {
		return b.route, values
	}
	if b.rest != nil && b.rest.Rest != "" {
		values = append(values, strings.Join(segments, "/"))
	}
	return b.rest, values
}

// find returns the route for a whole path, and how many segments it has stripped as prefixes. Without a route for HEAD, the route for
// GET counts. That route also counts for CONNECT, which opens a WebSocket over HTTP/2.
func (m *matcher) find(method string, segments []string) (route *Route, values []string, stripped int) {
	if method == "CONNECT" {
		method = "GET"
	}
	root := m.roots[method]
	if root == nil {
		root = m.roots[AnyMethod]
	}
	if root != nil {
		route, values, stripped = root.findStripped(segments, m.prefixes)
	}
	if method != "HEAD" {
		return route, values, stripped
	}
	if route == nil || route.Method != method {
		return m.find("GET", segments)
	}
	return route, values, stripped
}

// findStripped returns the route for a path after removing the prefixes with which the path begins. A prefix stays if a route
// contains it, or if no route matches without it.
func (b *branch) findStripped(segments []string, prefixes []prefix) (route *Route, values []string, stripped int) {
	for i, p := range prefixes {
		if !p.begins(segments) {
			continue
		}
		if whole := b.literals[strings.ToLower(segments[0])]; whole != nil {
			if route, values := whole.find(segments[1:], nil); route != nil {
				return route, values, 0
			}
		}
		rest := segments[len(p):]
		if len(rest) == 0 {
			rest = []string{""} // Without its prefix, /api becomes /.
		}
		if route, values, stripped := b.findStripped(rest, prefixes[i+1:]); route != nil {
			return route, values, len(p) + stripped
		}
		break
	}
	route, values = b.find(segments, nil)
	return route, values, 0
}

func (p prefix) begins(segments []string) bool {
	if len(segments) < len(p) {
		return false
	}
	for i, want := range p {
		if want == AnyVersion {
			s := segments[i]
			if len(s) < 2 || s[0] != 'v' && s[0] != 'V' || strings.Trim(s[1:], "0123456789") != "" {
				return false
			}
		} else if want != anySegment && !strings.EqualFold(segments[i], want) {
			return false
		}
	}
	return true
}

// RouteFor returns the route for a method and a clean, decoded path, or else the fallback, which may be nil.
func (ns *Namespace) RouteFor(method, path string) *Route {
	if route, _, _ := ns.matcher.find(method, strings.Split(strings.TrimPrefix(path, "/"), "/")); route != nil {
		return route
	}
	return ns.Fallback
}

// RoutesFor returns the routes against which a request with that method and raw path counts, without the fallback.
// There are none if the path is malformed.
func (ns *Namespace) RoutesFor(method, target string) (routes []*Route) {
	matches, _ := ns.appendMatches(nil, method, target)
	for _, m := range matches {
		if m.route != nil {
			routes = append(routes, m.route)
		}
	}
	return routes
}
