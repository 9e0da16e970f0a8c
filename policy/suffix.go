package policy

import (
	"slices"
	"strings"
)

// suffixed is the branch for a parameter with a suffix, as in /models/:name:generate or /orders/:id.json.
type suffixed struct {
	suffix string
	*branch
}

// suffixOf returns the suffix of a segment such as :id.json or {id}.json, or "" if it has none.
func suffixOf(segment string) string {
	if end := strings.LastIndexAny(segment, "}>]"); end >= 0 {
		return segment[end+1:]
	}
	if end := strings.IndexAny(segment[1:], ".:"); end >= 0 {
		return segment[1+end:]
	}
	return ""
}

// parameter returns the branch for parameters with that suffix, and adds it if necessary.
func (b *branch) parameter(suffix string) *branch {
	for _, p := range b.parameters {
		if strings.EqualFold(p.suffix, suffix) {
			return p.branch
		}
	}
	next := new(branch)
	at, _ := slices.BinarySearchFunc(b.parameters, len(suffix), func(p suffixed, n int) int { return n - len(p.suffix) })
	b.parameters = slices.Insert(b.parameters, at, suffixed{suffix, next})
	return next
}

// value returns the parameter's value in a segment, or "" if the segment does not match.
func (s suffixed) value(segment string) string {
	end := max(0, len(segment)-len(s.suffix))
	if !strings.EqualFold(segment[end:], s.suffix) {
		return ""
	}
	return segment[:end]
}
