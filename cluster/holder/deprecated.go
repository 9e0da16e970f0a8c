package holder

import (
	"weir/internal/features"
	"weir/internal/storage/roster"
	"weir/leaky"
)

// Take decides the check.
//
// Deprecated: Use [Partition.Apply].
func (p *Partition) Take(check *leaky.Check, at int64) leaky.Result {
	return p.Apply(leaky.Take, check, at)
}

// Peek returns the result that Take would.
//
// Deprecated: Use [Partition.Apply].
func (p *Partition) Peek(check *leaky.Check, at int64) leaky.Result {
	return p.Apply(leaky.Peek, check, at)
}

// Charge spends the check's cost, room or not.
//
// Deprecated: Use [Partition.Apply].
func (p *Partition) Charge(check *leaky.Check, at int64) leaky.Result {
	return p.Apply(leaky.Charge, check, at)
}

// Refund gives the check's cost back.
//
// Deprecated: Use [Partition.Apply].
func (p *Partition) Refund(check *leaky.Check, at int64) leaky.Result {
	return p.Apply(leaky.Refund, check, at)
}

// Reset empties the check's bucket and its former bucket.
//
// Deprecated: Use [Partition.Apply].
func (p *Partition) Reset(check *leaky.Check, at int64) leaky.Result {
	return p.Apply(leaky.Reset, check, at)
}

// Slots applies an action to a bucket of slots.
//
// Deprecated: Use [Partition.Apply].
func (p *Partition) Slots(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	return p.Apply(action, check, at)
}

// Span applies an action to a fixed or rolling bucket, or for a check that waits.
//
// Deprecated: Use [Partition.Apply].
func (p *Partition) Span(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	return p.Apply(action, check, at)
}

// ShareExtended sets whether heartbeats say that this node uses periods or slots. It reports whether
// this node or any living member does.
//
// Deprecated: Use [Detector.ShareFlags].
func (d *Detector) ShareExtended(uses bool) bool { return d.shareOne(features.Periods.Flags(), uses) }

// ShareSpans is [Detector.ShareExtended] for fixed and rolling limits, and for turns.
//
// Deprecated: Use [Detector.ShareFlags].
func (d *Detector) ShareSpans(uses bool) bool { return d.shareOne(features.Spans.Flags(), uses) }

func (d *Detector) shareOne(flag uint8, uses bool) bool {
	if uses {
		return d.share(flag, flag) != 0
	}
	return d.share(flag, 0) != 0
}

// Attendance returns which members from before this node's start are missing, for an hour after that start.
//
// Deprecated: Use the Attendance of cluster.Cluster.Status, which knows what other nodes have seen.
func (d *Detector) Attendance(now int64) (a roster.Attendance) {
	d.mu.Lock()
	defer d.mu.Unlock()
	a.Awaited = d.absence.awaitedAt(now)
	for _, m := range d.members {
		a.Met = append(a.Met, nameHash(m.Node))
	}
	return a
}
