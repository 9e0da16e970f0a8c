package merge

import (
	"maps"
	"time"
)

// Loss says that a partition was opened without its counts. The zero Loss says that nothing is missing.
type Loss struct {
	At    int64 // At is when the partition was opened, on the deciding clock like the other times.
	Since int64 // Since is when the nodes with the counts went missing.
	Until int64 // Until is when the last of the lost counts will have expired. It is no later than At if the loss is dismissed.

	// Resets has the version of each reset since the loss, by fingerprint. Counts that drain need it, because the journal has
	// only counters.
	Resets map[uint64]Version
}

const (
	// maxResets bounds Resets.
	maxResets = 1024
	// lately is how much older than a loss a copy may be, and still end it. A disk notes the time every
	// 30 seconds.
	lately = 2 * time.Minute
)

// Lost reports whether the partition lacks counts, and no operator has dismissed that.
func (h *Lineage) Lost() bool { return h.Loss.Until > h.Loss.At }

// ResetLost notes the reset of a count whose units may be lost, and reports whether it did. counts says that the count is a
// counter. Other kinds are noted only until an eighth of maxResets is used, which leaves the rest to counters.
func (h *Lineage) ResetLost(fingerprint uint64, counts bool) bool {
	room := maxResets / 8
	if counts {
		room = maxResets
	}
	_, known := h.Loss.Resets[fingerprint]
	if known || h.Loss.At == 0 || len(h.Loss.Resets) >= room {
		return false
	}
	h.Head.Number++
	h.Loss.Resets = union(h.Loss.Resets, map[uint64]Version{fingerprint: h.Head})
	return true
}

// union returns a new map, in which the values of b prevail.
func union[V any](a, b map[uint64]V) map[uint64]V {
	both := make(map[uint64]V, len(a)+len(b))
	maps.Copy(both, a)
	maps.Copy(both, b)
	return both
}

// Dismiss ends the loss. Corrections still apply if the counts return.
func (h *Lineage) Dismiss() {
	h.Journal.Open(nil, h.Loss.Until)
	h.Loss.Until = h.Loss.At
	h.Revise()
}

// predates reports whether h has counts from before the loss l. h itself may have an earlier loss.
func (h *Lineage) predates(l *Loss) bool {
	earlier := !h.Lost() || h.Loss.At < l.Since-int64(time.Second) // clocks shift the same loss a little
	return l.At != 0 && earlier && h.Begun != 0 && h.Begun <= l.At
}

// resetsOf returns the resets that have yet to apply to the counts of the other lineage.
func (h *Lineage) resetsOf(other *Lineage) map[uint64]Version {
	if !other.predates(&h.Loss) {
		return nil
	}
	resets := maps.Clone(h.Loss.Resets)
	maps.DeleteFunc(resets, func(_ uint64, v Version) bool { return other.Covers(v) })
	return resets
}

// lossAfter returns what remains of h's loss after a merge with the other lineage.
func (h *Lineage) lossAfter(other *Lineage) Loss {
	l := h.Loss
	upToDate := other.Saved == 0 || other.Saved >= l.Since-int64(lately)
	if other.predates(&l) && upToDate {
		return Loss{}
	}
	return l
}

// mergeLoss returns the loss of the merged lineage.
func mergeLoss(a, b *Lineage) Loss {
	first, second := a.lossAfter(b), b.lossAfter(a)
	secondIsEarlier := second.At != 0 && second.At < first.At
	if first.At == 0 || secondIsEarlier {
		first, second = second, first
	}
	if first.At == 0 {
		return Loss{}
	}
	if second.Until > second.At {
		first.Until = max(first.Until, second.Until)
	}
	first.Resets = union(a.Loss.Resets, b.Loss.Resets) // those of a loss that has ended also apply to an earlier one
	return first
}
