package merge

import (
	"maps"
	"time"
)

// Loss says that a partition was opened without its counts. The zero Loss says that nothing is missing.
type Loss struct {
	At int64 // At is when the partition was opened, on the deciding clock like the other times.
	// Since is when the nodes with the counts went missing. Only a copy that was current at about that time, or later, ends the
	// loss.
	Since int64
	Until int64 // Until is when the last of the lost counts will have expired. It is no later than At if the loss is dismissed.

	// Resets has the version of each reset since the loss, by fingerprint, so that the reset also applies to the lost units if
	// they return. Counts that drain need it, because the journal has only counters.
	Resets map[uint64]Version
}

const (
	// maxResets bounds Resets.
	maxResets = 1024
	// maxCopyAge is how long before a loss a copy may have been saved, and still end that loss. A disk notes the time every 30
	// seconds.
	maxCopyAge = 2 * time.Minute
)

// Lost reports whether the partition lacks counts, and no operator has dismissed that.
func (l *Lineage) Lost() bool { return l.Loss.Until > l.Loss.At }

// ResetLost notes the reset of a count whose units may be lost, so that it still applies if they return. It reports whether it
// has noted the reset. counts is true if the count is a counter. Other kinds are noted only until an eighth of maxResets is used,
// which leaves the rest to counters.
func (l *Lineage) ResetLost(fingerprint uint64, counts bool) bool {
	limit := maxResets / 8
	if counts {
		limit = maxResets
	}
	_, known := l.Loss.Resets[fingerprint]
	if known || l.Loss.At == 0 || len(l.Loss.Resets) >= limit {
		return false
	}
	l.Head.Number++
	l.Loss.Resets = union(l.Loss.Resets, map[uint64]Version{fingerprint: l.Head})
	return true
}

// union returns a new map, in which the values of b prevail.
func union[V any](a, b map[uint64]V) map[uint64]V {
	both := make(map[uint64]V, len(a)+len(b))
	maps.Copy(both, a)
	maps.Copy(both, b)
	return both
}

// Dismiss ends the loss. The journal stays open, so corrections still apply if the counts return.
func (l *Lineage) Dismiss() {
	l.Journal.Open(nil, l.Loss.Until)
	l.Loss.Until = l.Loss.At
	l.Revise()
}

// predates reports whether l has counts from before the given loss. l itself may have an earlier loss.
func (l *Lineage) predates(loss *Loss) bool {
	// The second of slack is there because different clocks shift the same loss a little.
	earlier := !l.Lost() || l.Loss.At < loss.Since-int64(time.Second)
	return loss.At != 0 && earlier && l.Begun != 0 && l.Begun <= loss.At
}

// resetsOf returns the resets that have yet to apply to the counts of the other lineage.
func (l *Lineage) resetsOf(other *Lineage) map[uint64]Version {
	if !other.predates(&l.Loss) {
		return nil
	}
	resets := maps.Clone(l.Loss.Resets)
	maps.DeleteFunc(resets, func(_ uint64, v Version) bool { return other.Covers(v) })
	return resets
}

// lossAfter returns what remains of l's loss after a merge with the other lineage.
func (l *Lineage) lossAfter(other *Lineage) Loss {
	loss := l.Loss
	upToDate := other.Saved == 0 || other.Saved >= loss.Since-int64(maxCopyAge)
	if other.predates(&loss) && upToDate {
		return Loss{}
	}
	return loss
}

// mergeLoss returns the loss of the merged lineage. If both losses remain, it begins with the earlier one.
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
	// The resets of a loss that has ended also apply to an earlier loss.
	first.Resets = union(a.Loss.Resets, b.Loss.Resets)
	return first
}
