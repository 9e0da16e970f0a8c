package limiter

// The requests of a batch take each step together, which saves round trips. But some steps read what earlier requests leave
// behind: a charge uses the plan of the take before it, and a peek must find the spent share that this take has moved to another
// window. So a batch is decided in stages, and such a request begins a new stage. So does a request whose namespace has another
// on_unreachable.

import (
	"slices"

	"weir/leaky"
	"weir/policy"
)

// nextStage returns the longest prefix of the items that can take their steps together. It has at least one item.
func (b *Batch) nextStage(items []*Item) []*Item {
	if len(items) == 1 {
		return items
	}
	clear(b.windows)
	first := items[0]
	for n, item := range items {
		// Each action needs rounds of its own anyway.
		sameAction := item.plan.Action == first.plan.Action && item.Request.Known == first.Request.Known
		// The executor takes the leading buckets of all items before any other bucket.
		sameLead := slices.Equal(item.leadingBuckets(), first.leadingBuckets())
		if !sameAction || !sameLead || !item.policy.RunsLike(first.policy) || b.windows.changedBy(item) {
			return items[:n]
		}
		b.windows.add(item)
	}
	return items
}

func (i *Item) leadingBuckets() []*policy.Bucket { return i.plan.Buckets[:i.plan.Leading] }

// windowsInUse has the fingerprints in which the requests of a stage count, if their buckets have several windows. A value is true if
// those requests leave the spent share in the window where they find it, and false if they move it.
type windowsInUse map[uint64]bool

func (w *windowsInUse) add(item *Item) {
	for i := range item.plan.Checks {
		c := &item.plan.Checks[i]
		if c.Former.Window == 0 && c.OtherWindows == nil {
			continue
		}
		if *w == nil {
			*w = make(windowsInUse)
		}
		(*w)[c.Fingerprint] = c.OtherWindows != nil
	}
}

// changedBy reports whether a request depends on where an earlier request of the stage leaves a spent share.
func (w windowsInUse) changedBy(item *Item) bool {
	if len(w) == 0 {
		return false
	}
	for _, checks := range [...][]leaky.Check{item.plan.Checks, item.plan.PeeksAtOtherPlans} {
		for i := range checks {
			if w.differsFrom(&checks[i]) {
				return true
			}
		}
	}
	return false
}

// differsFrom is changedBy for one check. It reports true if the check moves its spent share although an earlier request with the
// same count leaves it in place, or the reverse. It also reports true if the check looks for a share in a window in which an
// earlier request counts.
func (w windowsInUse) differsFrom(c *leaky.Check) bool {
	if leaves, used := w[c.Fingerprint]; used && leaves != (c.OtherWindows != nil) {
		return true
	}
	if c.OtherWindows == nil {
		_, used := w[c.Former.Fingerprint]
		return used
	}
	for _, other := range *c.OtherWindows {
		if _, used := w[other.Fingerprint]; used {
			return true
		}
	}
	return false
}
