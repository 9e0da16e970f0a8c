package policy

// The name of a count has its namespace, so a limit that moves between default.yaml and another file begins anew.

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
)

// moved returns the counters that an edit has moved between default.yaml and another file. It takes the counters before and
// after the edit, by their names.
func moved(had, has map[string][]counter) (changes []counterChange) {
	for own, inDefault := range replacing(has, had) {
		changes = append(changes, moveOf(inDefault, own))
	}
	for own, inDefault := range replacing(had, has) {
		changes = append(changes, moveOf(own, inDefault))
	}
	return changes
}

func moveOf(before, after counter) counterChange {
	return counterChange{before, after, fmt.Sprintf("it is in another file than %q, whose counts do not carry over", before.Name)}
}

// replacing compares the counters of two policies. It yields each counter of a namespace that only the first policy has, with the
// counter in the other policy's default.yaml that stands in its place. A counter stands in if it has the same name in its file, and
// either the first policy lacks it, or the namespace shares it.
func replacing(one, other map[string][]counter) iter.Seq2[counter, counter] {
	return func(yield func(own, inDefault counter) bool) {
		for _, name := range slices.Sorted(maps.Keys(one)) {
			own := one[name][0]
			if own.Namespace == "" || other[name] != nil {
				continue
			}
			localName := strings.TrimPrefix(name, own.Namespace+"/")
			if other[localName] == nil || other[localName][0].Namespace != "" {
				continue
			}
			inDefault := other[localName][0]
			isShared := slices.Contains(strings.Fields(inDefault.SharedBy), own.Namespace)
			standsIn := one[localName] == nil || isShared
			if standsIn && !yield(own, inDefault) {
				return
			}
		}
	}
}
