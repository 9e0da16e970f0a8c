package holder

import (
	"math"

	"weir/leaky"
	"weir/shard"
)

// Apply applies an action to a count, and marks what changes for the replica, the disk and the lineage. Route must
// have returned [Decide] for the check, or Decides true.
//
// Calls may run at the same time as far as [shard.Table.Apply] allows, unless the action gives units back. The caller
// of such an action usually waits until the replica has the change, see ReplicaHas.
func (p *Partition) Apply(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	return p.apply(action, check, at, false)
}

// apply does the work of Apply. The compiler inlines Apply, so an undisturbed take needs no further call. noting says that
// applyAndNote is the caller.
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
			units = min(check.Cost, math.MaxUint32) // so that the sum cannot overflow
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
		p.change(check.Fingerprint, 0, false) // it stands for the other words in ReplicaHas
	}
	if full(check, res) && !check.UsesTurns() {
		return p.withExcess(action, check, res)
	}
	return res
}

// begins reports whether a take or a charge that has changed a counter was the counter's first. With NoCapacity, the counter has
// begun from an estimate.
func begins(check *leaky.Check, res leaky.Result) bool {
	return (check.Rule.Used(res) == check.Cost || res.NoCapacity) && check.Rule.Traits().OneTally()
}

// full reports whether a count with this result holds at least its whole limit.
func full(check *leaky.Check, res leaky.Result) bool {
	return res.Remaining == 0 && int64(res.ResetAfter) >= check.Rule.Limit()*int64(check.Rule.Interval())
}

// withExcess adds a debt that a former rule has left to the delays of a result. It reads the clock
// again, because at an earlier instant a concurrent take looks like such a debt.
func (p *Partition) withExcess(action leaky.Action, check *leaky.Check, res leaky.Result) leaky.Result {
	word, now := p.table.Get(check.Fingerprint), p.clock()
	excess := check.Rule.Excess(word, now)
	res.ResetAfter += excess
	if excess == 0 || res.RetryAfter == 0 {
		return res
	}
	own := check.Rule.Peek(word, now, check.Cost) // the result's wait may be that of a penalty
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

// NeedsFormer reports whether the check's count is empty, and the count under its former
// window is not.
func (p *Partition) NeedsFormer(check *leaky.Check, at int64) bool {
	return check.Former.Window != 0 && check.Rule.Traits().Carries &&
		!leaky.Expired(p.table.Get(check.Former.Fingerprint), at) && leaky.Expired(p.table.Get(check.Fingerprint), at)
}

// MoveFormer moves the used share of the former count to the check's count, if NeedsFormer. A
// mere copy would return each time the new count has drained.
func (p *Partition) MoveFormer(check *leaky.Check, at int64) {
	if !p.NeedsFormer(check, at) {
		return
	}
	former := check.Former
	p.table.Set(check.Fingerprint, check.Rule.Carry(p.table.Get(former.Fingerprint), former.Window, at), at)
	p.change(check.Fingerprint, 0, true)
	p.empty(former.Fingerprint, at)
}

// change marks a changed count for sending to the replica, and if save is set also to the disk.
func (p *Partition) change(fingerprint uint64, units int64, save bool) {
	p.lineage.Head.Number++
	if save && p.logged {
		p.unsaved.add(fingerprint)
	}
	now := p.peers.lastTick.Load() // up to a beat late, which matters only to Status.Lag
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
