// Package leakytest lists the kinds of package leaky, for tests that must cover each of them.
package leakytest

import "weir/leaky"

// AllKinds returns the traits of all kinds, in the order of their numbers.
func AllKinds() []*leaky.Traits {
	var all []*leaky.Traits
	for kind := leaky.Kind(0); *kind.Traits() != (leaky.Traits{}); kind++ {
		all = append(all, kind.Traits())
	}
	return all
}
