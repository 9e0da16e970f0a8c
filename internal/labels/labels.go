// Package labels bounds the number of series in metrics.
//
// A node keeps 10,000 labels with values of Envoy's descriptors, of up to 256 bytes, until it restarts; further hits
// count under the path of the rule. Control characters become "?". Of more than 2,000 rules, the first 2,000 with
// traffic get series, and the rest count as "(other)".
package labels

import "sync"

// MaxRules is how many rules for Envoy have series of their own. If a policy has more, these are the
// first rules with traffic, and the rest count under the label Other.
const (
	MaxRules = 2000
	Other    = "(other)"
)

// Set admits the first labels that it sees, up to a limit, and never forgets one. The zero Set is empty. It is safe for
// concurrent use.
type Set[L comparable] struct {
	mu       sync.Mutex
	admitted map[L]bool
}

// Admit adds the label if the set has fewer than limit, and reports whether it is in the set.
func (s *Set[L]) Admit(label L, limit int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.admitted == nil {
		s.admitted = make(map[L]bool)
	}
	if len(s.admitted) >= limit {
		return s.admitted[label]
	}
	s.admitted[label] = true
	return true
}

// Has reports whether the label is in the set.
func (s *Set[L]) Has(label L) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.admitted[label]
}
