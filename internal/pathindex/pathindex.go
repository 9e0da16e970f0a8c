// Package pathindex finds the few path patterns that may match the same path as a given pattern. So comparing two lists of routes
// need not look at every pair.
package pathindex

import (
	"slices"
	"strings"
)

// Any stands for a segment with any value.
const Any = ""

// Pattern matches a set of paths. Letter case does not matter, nor does a slash at the end.
type Pattern struct {
	Segments []string
	Open     bool // Open is true if further segments may follow.
}

// OfRoute returns the pattern of a route's path, such as /orgs/:org/*.
func OfRoute(path string) Pattern {
	var p Pattern
	for segment := range strings.FieldsFuncSeq(path, func(c rune) bool { return c == '/' }) {
		switch {
		case segment == "*":
			p.Open = true
		case segment[0] == ':':
			p.Segments = append(p.Segments, Any)
		default:
			p.Segments = append(p.Segments, segment)
		}
	}
	return p
}

// Index holds numbered patterns. The zero Index is empty.
type Index struct {
	groups map[size]*group
}

// size is the number of a pattern's segments, and whether further ones may follow.
type size struct {
	segments int
	open     bool
}

// meets reports whether one path can match patterns of both sizes.
func (s size) meets(other size) bool {
	if s.segments < other.segments {
		return s.open
	}
	return s.segments == other.segments || other.open
}

// group has the numbers of the patterns of one size.
type group struct {
	all  []int
	with map[place][]int // with has the numbers of the patterns that have a given segment at a given position.
}

type place struct {
	position int
	segment  string // segment is in lower case.
}

// Add adds a pattern. Several may have the same number.
func (x *Index) Add(number int, p Pattern) {
	if x.groups == nil {
		x.groups = make(map[size]*group)
	}
	s := size{len(p.Segments), p.Open}
	g := x.groups[s]
	if g == nil {
		g = &group{with: make(map[place][]int)}
		x.groups[s] = g
	}
	g.all = append(g.all, number)
	for i, segment := range p.Segments {
		at := place{i, strings.ToLower(segment)}
		g.with[at] = append(g.with[at], number)
	}
}

// Candidates returns the sorted numbers of all patterns that match some path which p also matches. The result may include other
// patterns, too.
func (x *Index) Candidates(p Pattern) (numbers []int) {
	for s, g := range x.groups {
		if s.meets(size{len(p.Segments), p.Open}) {
			numbers = append(numbers, g.withRarest(p.Segments[:min(len(p.Segments), s.segments)])...)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// withRarest finds the segment that the fewest patterns of the group accept, and returns those patterns.
func (g *group) withRarest(segments []string) []int {
	equal, variable := g.all, []int(nil)
	for i, segment := range segments {
		if segment == Any {
			continue
		}
		e, v := g.with[place{i, strings.ToLower(segment)}], g.with[place{i, Any}]
		if len(e)+len(v) < len(equal)+len(variable) {
			equal, variable = e, v
		}
	}
	return slices.Concat(equal, variable)
}
