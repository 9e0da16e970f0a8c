package preview

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/override"
	"weir/policy"
)

// findInert counts the overrides with a part that a policy cannot apply. Unless the earlier policy is nil, it
// ignores parts that were inert under that one, too.
func (v *Previewer) findInert(now time.Time, p, earlier *policy.Policy) (found Finding) {
	inertParts := v.InertParts(p)
	known := func(*override.Override) []*policy.FieldError { return nil }
	if earlier != nil {
		known = v.InertParts(earlier)
	}
	subjects := 0
	for s, terms := range v.Overrides.All(now.UnixNano()) {
		subjects++
		fair.Yield(subjects)
		for _, o := range terms.Overrides() {
			for _, part := range inertParts(&o) {
				if !slices.ContainsFunc(known(&o), func(old *policy.FieldError) bool { return isSamePart(old, part) }) {
					found.Add(1, Flaw{Describe(s, o.Name), part.Error()})
					break
				}
			}
		}
	}
	return found
}

// isSamePart compares two inert parts without their suggestions, which depend on the policy.
func isSamePart(a, b *policy.FieldError) bool {
	first, _, _ := strings.Cut(a.Detail, ";")
	second, _, _ := strings.Cut(b.Detail, ";")
	return a.Field == b.Field && first == second
}

// inertCache spares a node the pass over all overrides while the result cannot have changed. The pass finds the inert overrides,
// which have a part that the policy cannot apply, such as a limit for an unknown bucket.
type inertCache struct {
	changed atomic.Bool // changed is true if an override has changed since the last pass began, so that found may be too high.
	// allFit is true if no override that was set since the last pass began is inert, so that found cannot be too low. It is false
	// before the first pass.
	allFit atomic.Bool

	mu     sync.Mutex     // mu protects the fields below, and is held during a pass.
	policy *policy.Policy // policy is the policy of the last pass, or nil before the first one.
	found  Finding        // found is the result of the last pass: the number of inert overrides, with a few examples.
	// restsTo is the instant, by the system's clock, before which only a new policy causes another pass. It keeps passes to a tenth
	// of the node's time.
	restsTo time.Time
}

// NoteOverrides notes changes to overrides, so that [Previewer.Inert] counts again if necessary. The index must already have
// them.
func (v *Previewer) NoteOverrides(batch []records.Record) {
	v.inert.changed.Store(true)
	if !v.inert.allFit.Load() {
		return
	}
	inertParts := v.InertParts(v.Policy())
	for _, r := range batch {
		if r.Removed {
			continue
		}
		if o, err := override.Decode(r.Key, r.Value); err == nil && len(inertParts(&o)) > 0 {
			v.inert.allFit.Store(false)
			return
		}
	}
}

// Inert counts the overrides with a part that the policy in force cannot apply. After a change of overrides the result can be
// stale for a while, so that counting takes at most a tenth of the node's time.
func (v *Previewer) Inert() Finding {
	c := &v.inert
	c.mu.Lock()
	defer c.mu.Unlock()
	p := v.Policy()
	mayHaveShrunk := c.found.Count > 0 && c.changed.Load()
	isStale := mayHaveShrunk || !c.allFit.Load()
	isDue := isStale && !time.Now().Before(c.restsTo)
	if p == c.policy && !isDue {
		return c.found
	}
	c.changed.Store(false)
	c.allFit.Store(true)
	began := time.Now()
	c.policy = p
	c.found = v.findInert(v.Now(), p, nil)
	c.restsTo = time.Now().Add(9 * time.Since(began))
	return c.found
}
