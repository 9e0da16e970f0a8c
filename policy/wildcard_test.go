package policy

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestWildcardsMatchAlikeWithAndWithoutIndex(t *testing.T) {
	values, patterns := rapid.StringMatching(`[abc]{65,80}`), rapid.StringMatching(`[ab]?\*([abc]{0,4}\*){0,4}[ab]?`)
	rapid.Check(t, func(t *rapid.T) {
		value := values.Draw(t, "value")
		indexed := wildcardMatcher{value: value, scans: scansBeforeIndex}
		for _, pattern := range rapid.SliceOfN(patterns, 20, 20).Draw(t, "patterns") {
			plain := wildcardMatcher{value: value}
			if want, _ := path.Match(pattern, value); plain.matches(pattern) != want || indexed.matches(pattern) != want {
				t.Fatalf("%s: want %t", pattern, want)
			}
		}
	})
}

func BenchmarkLongValueAgainstManyWildcards(b *testing.B) {
	var rules []*DescriptorRule
	for i := range 20_000 {
		rules = append(rules, &DescriptorRule{Key: "k", Value: fmt.Sprintf("*aa%d*", i)})
	}
	d, entries := NewDomain("d", rules), []Entry{{"k", strings.Repeat("a", 8<<10)}}
	for b.Loop() {
		d.find(entries)
	}
}
