package limiter

// The requests of a batch take each step together, which saves round trips. But some steps read what earlier requests
// leave behind: a charge has the plan of the take before it, and a peek must find the share that this take has moved. So
// a batch is decided in stages, and such a request begins a new one.

import "weir/leaky"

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
		if !sameAction || b.windows.changedBy(item) {
			return items[:n]
		}
		b.windows.add(item)
	}
	return items
}

// windowsInUse has the fingerprints in which the requests of a stage count, if their buckets have several windows. The
// value says whether those requests leave the share where it is.
type windowsInUse map[uint64]bool

func (w *windowsInUse) add(item *Item) {
	for i := range item.plan.Checks {
		c := &item.plan.Checks[i]
		if c.Former.Window == 0 && c.Elsewhere == nil {
			continue
		}
		if *w == nil {
			*w = make(windowsInUse)
		}
		(*w)[c.Fingerprint] = c.Elsewhere != nil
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
	if leaves, used := w[c.Fingerprint]; used && leaves != (c.Elsewhere != nil) {
		return true
	}
	if c.Elsewhere == nil {
		_, used := w[c.Former.Fingerprint]
		return used
	}
	for _, other := range *c.Elsewhere {
		if _, used := w[other.Fingerprint]; used {
			return true
		}
	}
	return false
}
