package openapi

import (
	"regexp"
	"slices"
	"strings"

	"weir/policy"
)

// target is an operation on one of its servers.
type target struct {
	*operation
	segments []string // In segments, a parameter such as {id} stands for its own value, since no literal of a route equals it.
}

// versionParam matches a segment whose values strip_prefixes may remove.
var versionParam = regexp.MustCompile(`(?i)^(v\{[^{}]*\}|\{(api.?)?version\})$`)

func targetsOf(operations []operation) (targets []target) {
	for i := range operations {
		o := &operations[i]
		for _, base := range o.bases {
			targets = append(targets, target{o, segmentsOf(base + o.path)})
		}
	}
	return targets
}

// bareTargetsOf returns a target for each operation, without the path of any server.
func bareTargetsOf(operations []operation) (targets []target) {
	for i := range operations {
		targets = append(targets, target{&operations[i], segmentsOf(operations[i].path)})
	}
	return targets
}

func segmentsOf(path string) []string {
	if end := strings.IndexAny(path, "?#"); end >= 0 { // Some documents distinguish operations by a query or fragment.
		path = path[:end]
	}
	return strings.Split(path[1:], "/")
}

// routes returns the routes that count a request for the target.
func (t target) routes(p *policy.Policy, method string) []*policy.Route {
	return p.RoutesFor(method, "/"+strings.Join(t.segments, "/"))
}

// certainRoutes returns the routes that count a request for the target, however many segments its parameters span.
func (t target) certainRoutes(p *policy.Policy, method string) []*policy.Route {
	routes := t.routes(p, method)
	if !spans(t.path) {
		return routes
	}
	return slices.DeleteFunc(routes, func(route *policy.Route) bool {
		hasRest := strings.HasSuffix(route.Path, "/*")
		return !hasRest || !slices.Contains(t.widen(1).routes(p, method), route)
	})
}

// withVersion returns the targets with v1 for each parameter that looks like a version.
func withVersion(targets []target) (filled []target) {
	for _, t := range targets {
		t.segments = slices.Clone(t.segments)
		for i, segment := range t.segments {
			if versionParam.MatchString(segment) {
				t.segments[i] = "v1"
			}
		}
		filled = append(filled, t)
	}
	return filled
}

// findServing returns an operation that reaches the route with some values of its parameters, as /models/{name}
// reaches /models/large, or nil.
func findServing(targets *targetSet, p *policy.Policy, route *policy.Route) *operation {
	wanted := strings.Split(strings.TrimRight(route.Path[1:], "/*"), "/")
	for _, t := range widths(targets.candidates(route), len(wanted)) {
		method := t.method
		if method == policy.AnyMethod {
			method = route.Method
		}
		if method != route.Method && route.Method != policy.AnyMethod {
			continue
		}
		for start := 0; start+len(wanted) <= len(t.segments); start++ { // the matcher may strip a prefix
			if filled, ok := t.fill(start, wanted); ok && slices.Contains(filled.routes(p, method), route) {
				return t.operation
			}
		}
	}
	return nil
}

// fill returns the target with the route's segments in place of its parameters, from the index start on. ok is false if a literal
// of the target differs from that of the route.
func (t target) fill(start int, wanted []string) (_ target, ok bool) {
	for i, want := range wanted {
		have := t.segments[start+i]
		areLiterals := !strings.Contains(have, "{") && !strings.HasPrefix(want, ":")
		if areLiterals && !strings.EqualFold(have, want) {
			return t, false
		}
	}
	t.segments = slices.Clone(t.segments)
	for i, want := range wanted {
		if canBe(t.segments[start+i], want) {
			t.segments[start+i] = want
		}
	}
	return t, true
}

// canBe reports whether a segment has a parameter, and the value has the text around it.
func canBe(segment, value string) bool {
	before, _, hasParam := strings.Cut(segment, "{")
	after := segment[strings.LastIndexByte(segment, '}')+1:]
	return hasParam && strings.HasPrefix(value, before) && strings.HasSuffix(value, after)
}
