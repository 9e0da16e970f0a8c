package limiter

// The requests of a batch take each step together, which saves round trips. But some steps read what earlier requests
// leave behind: a charge has the plan of the take before it, and a peek must find the share that this take has moved. So
// a batch is decided in stages, and such a request begins a new one. So does a request whose namespace has another on_unreachable.

import (
	"slices"

	"weir/leaky"
	"weir/policy"
)

// nextStage returns the first of the items, and those after it that can take their steps together with it.
func (b *Batch) nextStage(items []*Item) []*Item {
	if len(items) == 1 {
		return items
	}
	clear(b.windows)
	first := items[0]
	for n, item := range items {
		// Each action needs rounds of its own anyway.
		sameAction := item.plan.Action == first.plan.Action && item.Request.Known == first.Request.Known
		sameLead := slices.Equal(item.leadingBuckets(), first.leadingBuckets()) // the executor takes these for all items first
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

// changedBy reports whether a request looks for a spent share in another way than an earlier one of the stage.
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
