package policy

// A count's key contains its namespace. So if a limit moves between default.yaml and another file, its counts start again from 0.

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
)

// moved returns the limits that an edit has moved between default.yaml and another file. had and has are the signatures before
// and after the edit, by name.
func moved(had, has map[string][]signature) (changes []signatureChange) {
	for own, inDefault := range replacing(has, had) {
		changes = append(changes, moveOf(inDefault, own))
	}
	for own, inDefault := range replacing(had, has) {
		changes = append(changes, moveOf(own, inDefault))
	}
	return changes
}

func moveOf(before, after signature) signatureChange {
	return signatureChange{before, after, fmt.Sprintf("it is in another file than %q, whose counts do not carry over", before.Name)}
}

// replacing compares the signatures of two policies. It yields each limit of a namespace that only the first policy has, together
// with its counterpart in the other policy's default.yaml. The counterpart has the same name in its file, and either the first
// policy lacks it, or the namespace shares it.
func replacing(one, other map[string][]signature) iter.Seq2[signature, signature] {
	return func(yield func(own, inDefault signature) bool) {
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
