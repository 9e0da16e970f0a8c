package policy

import (
	"index/suffixarray"
	"slices"
	"strings"
)

// Building an index of a value costs about as much as scansBeforeIndex scans. A value of up to shortValue bytes gets no index.
const (
	scansBeforeIndex = 32
	shortValue       = 64
)

// wildcardMatcher matches one value against many patterns. Clients choose the value, so it indexes
// a long one: the cost then grows with the sum of value and patterns, not with their product.
type wildcardMatcher struct {
	value   string
	scans   int                // scans counts the searches so far. The index is built only after scansBeforeIndex of them.
	index   *suffixarray.Index // index finds the literal parts of patterns in value without a scan. It is nil until it is needed.
	offsets map[string][]int   // offsets has the sorted offsets of each part that the index has found.
}

// matches reports whether the value matches a pattern with at least one *.
func (m *wildcardMatcher) matches(pattern string) bool {
	prefix, pattern, _ := strings.Cut(pattern, "*")
	at, found := len(prefix), strings.HasPrefix(m.value, prefix)
	for found {
		part, rest, more := strings.Cut(pattern, "*")
		if !more {
			return strings.HasSuffix(m.value[at:], part)
		}
		at, found = m.find(part, at)
		at, pattern = at+len(part), rest
	}
	return false
}

// find returns the first offset of part that is not before from.
func (m *wildcardMatcher) find(part string, from int) (offset int, found bool) {
	if m.scans++; m.scans <= scansBeforeIndex || len(m.value) <= shortValue || part == "" {
		i := strings.Index(m.value[from:], part)
		return from + i, i >= 0
	}
	if m.index == nil {
		m.index, m.offsets = suffixarray.New([]byte(m.value)), make(map[string][]int)
	}
	offsets := m.offsets[part]
	if offsets == nil {
		if offsets = m.index.Lookup([]byte(part), -1); offsets != nil {
			slices.Sort(offsets)
			m.offsets[part] = offsets
		}
	}
	if i, _ := slices.BinarySearch(offsets, from); i < len(offsets) {
		return offsets[i], true
	}
	return 0, false
}
