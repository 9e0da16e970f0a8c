package openapi

import (
	"regexp"
	"slices"
	"sort"
	"strings"

	"weir/internal/english"
	"weir/policy"
)

// index finds the operation that the author of a route has probably meant. It compares shapes: paths in lower case, without a
// final slash, and with a colon for each parameter.
type index struct {
	shapes     []string                // shapes are in the order of the document.
	sorted     []string                // sorted has the same shapes in lexical order, for speller.
	positions  map[string]int          // positions has the index of each shape in shapes.
	operations map[string][]*operation // operations has the operations of each shape.
}

// newIndex lists each target with and without the prefixes that a route may leave out.
func newIndex(targets []target, prefixes []string) *index {
	pattern := "(?i)^"
	for _, prefix := range prefixes {
		pattern += "(" + strings.ReplaceAll(regexp.QuoteMeta(prefix), policy.AnyVersion, `v\d+`) + ")?"
	}
	stripped := regexp.MustCompile(pattern + "/")
	x := &index{positions: make(map[string]int), operations: make(map[string][]*operation)}
	for _, t := range targets {
		whole := "/" + strings.Join(t.segments, "/")
		for _, path := range slices.Compact([]string{whole, stripped.ReplaceAllString(whole, "/"), t.path}) {
			shape := shapeOf(placeholder.ReplaceAllString(path, ":"))
			if x.operations[shape] == nil {
				x.positions[shape] = len(x.shapes)
				x.shapes = append(x.shapes, shape)
			}
			x.operations[shape] = append(x.operations[shape], t.operation)
		}
	}
	x.sorted = slices.Sorted(slices.Values(x.shapes))
	return x
}

var routeParam = regexp.MustCompile(`/(:[^/.:]+|\*)`)

// similar returns an operation with the most similar path, or nil if all differ by more than two letters. isTypo means that it
// has the route's method, and that the paths differ by one letter, or by two if they are long.
func (x *index) similar(route *policy.Route) (_ *operation, isTypo bool) {
	written := shapeOfRoute(route)
	start := make([]int, len(written)+1)
	for i := range start {
		start[i] = i
	}
	for distance := range 3 {
		if shapes := (speller{written, distance}).within(x.sorted, 0, start); shapes != nil {
			o := x.operationOf(slices.MinFunc(shapes, func(a, b string) int { return x.positions[a] - x.positions[b] }), route.Method)
			return o, o.method == route.Method && distance <= 1+len(written)/12
		}
	}
	return nil, false
}

// nearest returns an operation with the most similar path, however different that is. It reads all paths.
func (x *index) nearest(route *policy.Route) *operation {
	shape, _ := english.Nearest(shapeOfRoute(route), x.shapes)
	return x.operationOf(shape, route.Method)
}

func (x *index) operationOf(shape, method string) *operation {
	found := x.operations[shape]
	if i := slices.IndexFunc(found, func(o *operation) bool { return o.method == method }); i >= 0 {
		return found[i]
	}
	// PUT is more often mistaken for POST than for GET.
	i := slices.IndexFunc(found, func(o *operation) bool { return hasBody(o.method) == hasBody(method) })
	return found[max(i, 0)]
}

// speller finds the texts that differ from written by at most the given number of inserted, removed or replaced bytes.
type speller struct {
	written string
	most    int
}

// within returns the close texts among sorted, whose first n bytes are all equal. distances[i] is the edit distance between these
// n bytes and the first i bytes of s.written. within walks the texts like a trie, and gives up on a prefix that already differs
// too much, so it reads few of them.
func (s speller) within(sorted []string, n int, distances []int) (found []string) {
	if slices.Min(distances) > s.most {
		return nil
	}
	if len(sorted) > 0 && len(sorted[0]) == n {
		if distances[len(s.written)] <= s.most {
			found = append(found, sorted[0])
		}
		sorted = sorted[1:]
	}
	next := make([]int, len(distances))
	for len(sorted) > 0 {
		letter := sorted[0][n]
		end := sort.Search(len(sorted), func(i int) bool { return sorted[i][n] > letter })
		next[0] = n + 1
		for i := range len(s.written) {
			next[i+1] = distances[i]
			if s.written[i] != letter {
				next[i+1] = 1 + min(distances[i], distances[i+1], next[i])
			}
		}
		found = append(found, s.within(sorted[:end], n+1, next)...)
		sorted = sorted[end:]
	}
	return found
}

func shapeOfRoute(route *policy.Route) string {
	return shapeOf(routeParam.ReplaceAllString(route.Path, "/:"))
}

func hasBody(method string) bool { return slices.Contains([]string{"POST", "PUT", "PATCH"}, method) }

// shapeOf removes the differences that the matcher ignores.
func shapeOf(path string) string { return strings.ToLower(strings.TrimSuffix(path, "/")) }
