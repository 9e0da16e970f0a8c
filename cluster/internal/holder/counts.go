package holder

import (
	"math"

	"weir/leaky"
	"weir/shard"
)

// Apply applies an action to a count, and notes the changed words for the replica, the disk and the lineage. Call it only after
// Route has returned [Decide], or Decides has returned true.
//
// Calls may run at the same time as far as [shard.Table.Apply] allows, unless the action gives units back. The caller
// of such an action usually waits until the replica has the change, see ReplicaHas.
func (p *Partition) Apply(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	return p.apply(action, check, at, false)
}

// apply does the work of Apply. The compiler inlines Apply, so the usual take needs no further call. noting is true if
// applyAndNote is the caller, and prevents an endless recursion.
func (p *Partition) apply(action leaky.Action, check *leaky.Check, at int64, noting bool) leaky.Result {
	unusual := action.GivesBack() || p.disturbed()
	if unusual && !noting && p.journals(action, check, at) {
		return p.applyAndNote(action, check, at)
	}
	if action.GivesBack() {
		return p.giveBack(action, check, at)
	}
	changed := false
	res := p.table.Apply(action, check, at, func(fingerprint uint64) {
		var units int64
		if !changed {
			units = min(check.Cost, math.MaxUint32) // The bound keeps the sum of admitted units from overflowing.
		}
		changed = true
		p.changing.Lock()
		p.change(fingerprint, units, p.logged && p.mustSave(action, check, fingerprint, at))
		p.changing.Unlock()
	})
	if changed && check.Ticket != 0 {
		p.lease.uncopied.note(action, check)
	}
	if changed && begins(check, res) {
		units := check.Cost
		if res.NoCapacity {
			units = leaky.TallyUnits(p.table.Get(check.Fingerprint))
		}
		p.changing.Lock()
		p.noteUsedOnce(check, units, at)
		p.dropEarlier(check, at)
		p.changing.Unlock()
	}
	if full(check, res) && !check.UsesTurns() {
		return p.withExcess(action, check, res)
	}
	return res
}

// giveBack applies a refund, a reset or a release.
func (p *Partition) giveBack(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	if action == leaky.Reset {
		p.noteLostReset(check, at)
	}
	changed := false
	res := p.table.Apply(action, check, at, func(fingerprint uint64) {
		changed = true
		p.change(fingerprint, 0, p.logged && p.mustSave(action, check, fingerprint, at))
	})
	if p.usedOnce != nil {
		p.noteLowered(check.Fingerprint)
	}
	if changed && check.NeedsPartition() && !p.lease.uncopied.release(action, check) {
		p.change(check.Fingerprint, 0, false) // ReplicaHas looks only at this word, so it must stand for the others.
	}
	if full(check, res) && !check.UsesTurns() {
		return p.withExcess(action, check, res)
	}
	return res
}

// begins reports whether a take or a charge that has changed a counter was the counter's first. With NoCapacity, the counter has
// begun from an approximate count.
func begins(check *leaky.Check, res leaky.Result) bool {
	return (check.Rule.Used(res) == check.Cost || res.NoCapacity) && check.Rule.Traits().OneTally()
}

// full reports whether the result shows a count that holds at least its whole limit.
func full(check *leaky.Check, res leaky.Result) bool {
	return res.Remaining == 0 && int64(res.ResetAfter) >= check.Rule.Limit()*int64(check.Rule.Interval())
}

// withExcess lengthens the waits in the result of a full count by the debt that a former rule has left. It reads the clock again,
// because at an earlier instant a concurrent take would look like such a debt.
func (p *Partition) withExcess(action leaky.Action, check *leaky.Check, res leaky.Result) leaky.Result {
	word, now := p.table.Get(check.Fingerprint), p.clock()
	excess := check.Rule.Excess(word, now)
	res.ResetAfter += excess
	if excess == 0 || res.RetryAfter == 0 {
		return res
	}
	own := check.Rule.Peek(word, now, check.Cost) // The wait in res may come from a penalty, so compute the count's own.
	if action.Adjusts() {
		own = check.Rule.Balance(word, now)
	}
	if own.RetryAfter > 0 {
		res.RetryAfter = max(res.RetryAfter, own.RetryAfter+excess)
	}
	return res
}

// empty removes a count, if there is one.
func (p *Partition) empty(fingerprint uint64, at int64) {
	if p.table.Get(fingerprint) != 0 {
		p.table.Set(fingerprint, 0, at)
		p.change(fingerprint, 0, true)
	}
}

// NeedsFormer reports whether a policy edit has left units behind: the check's count is empty, and its count under the former
// window is not.
func (p *Partition) NeedsFormer(check *leaky.Check, at int64) bool {
	return check.Former.Window != 0 && check.Rule.Traits().Carries &&
		!leaky.Expired(p.table.Get(check.Former.Fingerprint), at) && leaky.Expired(p.table.Get(check.Fingerprint), at)
}

// MoveFormer moves the used fraction of the former count to the check's count, if NeedsFormer is true. It empties the former
// count, or its units would return each time the new count has drained.
func (p *Partition) MoveFormer(check *leaky.Check, at int64) {
	if !p.NeedsFormer(check, at) {
		return
	}
	former := check.Former
	p.table.Set(check.Fingerprint, check.Rule.Carry(p.table.Get(former.Fingerprint), former.Window, at), at)
	p.change(check.Fingerprint, 0, true)
	p.empty(former.Fingerprint, at)
}

// change notes a changed word for the copies, and for the disk if save is true. units is how many units the change has admitted.
// The caller must hold changing, or have exclusive access to the partition.
func (p *Partition) change(fingerprint uint64, units int64, save bool) {
	p.lineage.Head.Number++
	if save && p.logged {
		p.unsaved.add(fingerprint)
	}
	now := p.peers.lastTick.Load() // This is up to a beat old, which matters only to Status.Lag.
	p.lease.replica.change(fingerprint, units, now)
	if p.lease.next.exists() {
		p.lease.next.change(fingerprint, units, now)
	}
}

// Table returns the counts that this node has, for reading.
func (p *Partition) Table() *shard.Table { return p.table }

// Tables returns Table and, if there is one, the local table. The caller may read them, and may
// free the memory of drained counts while others decide.
func (p *Partition) Tables() []*shard.Table {
	if p.local == nil {
		return []*shard.Table{p.table}
	}
	return []*shard.Table{p.table, p.local}
}
