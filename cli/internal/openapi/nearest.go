package openapi

import (
	"regexp"
	"slices"
	"strings"

	"weir/internal/english"
	"weir/policy"
)

// index finds the operation that the author of a route has probably meant.
type index struct {
	shapes     []string
	operations map[string][]*operation // by shape
}

// newIndex lists each target with and without the prefixes that a route may leave out.
func newIndex(targets []target, prefixes []string) *index {
	pattern := "(?i)^"
	for _, prefix := range prefixes {
		pattern += "(" + strings.ReplaceAll(regexp.QuoteMeta(prefix), policy.AnyVersion, `v\d+`) + ")?"
	}
	stripped := regexp.MustCompile(pattern + "/")
	x := &index{operations: make(map[string][]*operation)}
	for _, t := range targets {
		whole := "/" + strings.Join(t.segments, "/")
		for _, path := range slices.Compact([]string{whole, stripped.ReplaceAllString(whole, "/"), t.path}) {
			shape := shapeOf(placeholder.ReplaceAllString(path, ":"))
			if x.operations[shape] == nil {
				x.shapes = append(x.shapes, shape)
			}
			x.operations[shape] = append(x.operations[shape], t.operation)
		}
	}
	return x
}

var routeParam = regexp.MustCompile(`/(:[^/.:]+|\*)`)

// nearest returns an operation with the most similar path. isTypo means that it has the route's method, and that
// the paths differ by one letter, or by two if they are long.
func (x *index) nearest(route *policy.Route) (_ *operation, isTypo bool) {
	written := shapeOf(routeParam.ReplaceAllString(route.Path, "/:"))
	shape, distance := english.Nearest(written, x.shapes)
	found := x.operations[shape]
	if i := slices.IndexFunc(found, func(o *operation) bool { return o.method == route.Method }); i >= 0 {
		return found[i], distance <= min(2, 1+len(written)/12)
	}
	// PUT is more often mistaken for POST than for GET.
	i := slices.IndexFunc(found, func(o *operation) bool { return hasBody(o.method) == hasBody(route.Method) })
	return found[max(i, 0)], false
}

func hasBody(method string) bool { return slices.Contains([]string{"POST", "PUT", "PATCH"}, method) }

// shapeOf removes the differences that the matcher ignores.
func shapeOf(path string) string { return strings.ToLower(strings.TrimSuffix(path, "/")) }
