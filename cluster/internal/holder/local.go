package holder

import (
	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

// LocalTable returns the table in which this node decides a count while it can reach no holder. The count starts with its word in
// this node's copy, if there is one. Later the holder merges the local changes, as a lineage of their own.
func (p *Partition) LocalTable(fingerprint uint64, at int64) *shard.Table {
	if p.local == nil {
		p.local, p.localBase = shard.NewTable(p.room), make(map[uint64]leaky.Word)
		p.localLineage = merge.Lineage{Head: merge.Version{ID: p.newLineageID(at)}}
		p.localLineage.Journal.Since = at
		p.localLineage.Journal.Open(nil, at+int64(foldAfter))
	}
	p.localLineage.Head.Number++
	copied, base := p.table.Get(fingerprint), p.localBase[fingerprint]
	if p.copy.partial && leaky.IsTally(copied) {
		// A partial copy may lack the tally's head. A take would then begin a new span, and the merge would erase the units of
		// the old span.
		copied = 0
	}
	switch {
	case copied == base:
	case leaky.IsTally(copied) || leaky.IsTally(base): // The copy has changed, so add the local changes to its new value.
		own := p.local.Get(fingerprint)
		count := min(max(leaky.TallyUnits(own)+leaky.TallyUnits(copied)-leaky.TallyUnits(base), 0), leaky.MaxTallyUnits)
		p.inherit(p.local, func() {
			p.local.Set(fingerprint, leaky.Word(leaky.NewTally(count, max(leaky.TallyExpiry(own), leaky.TallyExpiry(copied)))), at)
		})
		p.localBase[fingerprint] = copied
	default:
		p.inherit(p.local, func() { p.local.Merge(fingerprint, copied, at) })
		p.localBase[fingerprint] = max(base, copied)
	}
	return p.local
}

// ApplyAlone is Apply for the [Partition.LocalTable]. No other call may run at the same time.
func (p *Partition) ApplyAlone(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	for fingerprint := range p.table.Words(check, at) {
		p.LocalTable(fingerprint, at)
	}
	if !changesCount(action, check) {
		return p.local.Apply(action, check, at, func(uint64) {})
	}
	before, journal := merge.Before(p.local, check, at), &p.localLineage.Journal
	res := p.local.Apply(action, check, at, func(uint64) {})
	journal.Ignore(&before) // The copy may have changed the count, which is no change of this lineage.
	journal.Note(p.localLineage.Head, p.local, &before, action, check.Cost, at)
	return res
}

// DelayLocal holds the offer of the local table back until the holder has read all calls sent so far. Call it for a take that is
// decided locally while it may still be waiting at the holder. In a count that drains, a merge after that take counts it once,
// but a merge before it counts it twice.
func (p *Partition) DelayLocal(now int64) { p.localAfter = now }

func (p *Partition) sealLocal() merge.Lineage {
	return merge.Alone(&p.localLineage, p.local, p.localBase, p.peers.MemberIDs(p.now), p.clock())
}

// LocalDelta returns a delta with the local decisions that no holder has merged yet, so that the disk can keep them. It returns
// false if there are none.
func (p *Partition) LocalDelta() (merge.Delta, bool) {
	if p.local == nil {
		return merge.Delta{}, false
	}
	return merge.Delta{Partition: p.id, Revises: true, Alone: true, Lineage: p.sealLocal()}, true
}

// restoreLocal rebuilds the local table from the lineage of a LocalDelta.
func (p *Partition) restoreLocal(sealed *merge.Lineage, at int64) {
	p.local, p.localBase = shard.NewTable(p.room), make(map[uint64]leaky.Word)
	p.localLineage = merge.Lineage{Head: sealed.Head, Journal: sealed.Journal}
	p.local.Reserve(sealed.Words(), at)
	for _, part := range sealed.Parts {
		for _, w := range part.Words {
			if w.Word < 0 { // A negative word stands for refunded units of the copy.
				p.localBase[w.Fingerprint] = -w.Word
			} else {
				p.local.Set(w.Fingerprint, w.Word, at)
			}
		}
	}
}

// mergeLocal merges the local table into the partition, of which this node is the holder now.
func (p *Partition) mergeLocal() {
	if p.local == nil {
		return
	}
	if !p.lineage.Covers(p.localLineage.Head) {
		sealed := p.sealLocal()
		p.merge(&sealed)
	}
	p.dropLocal()
}

func (p *Partition) dropLocal() {
	p.clearTable(p.local) // This returns the table's capacity to the node.
	p.local, p.localBase, p.localStream = nil, nil, offer{}
	p.localLineage = merge.Lineage{}
}

// sendLocal offers the local table to the holder.
func (p *Partition) sendLocal() {
	if p.local == nil || p.hasLease() {
		return
	}
	to := p.holder
	if to.IsZero() || p.gone(to) {
		to, _ = p.peers.Placement().assigned(p.id) // The owner knows the holder, and will name it.
	}
	o := &p.localStream
	switch {
	case to.IsZero() || to == p.peers.self || p.peers.unresponsive(p.now, to) || !p.peers.hasRead(to, p.localAfter):
		return
	case o.to != to:
		*o = offer{stream: newStream(to), head: p.localLineage.Head, accepted: true}
	}
	bytes, ok := p.admitOffer(o)
	if !ok {
		return
	}
	m := o.next(p.local, p.sealLocal, p.nextNumber(), bytes, p.now, p.clock())
	m.Epoch = p.epoch
	p.sendBatch(&o.stream, m, bulk)
}

// onLocalReceived handles the holder's answer to the offer of the local table, and drops the table once the holder has all of it.
func (p *Partition) onLocalReceived(m *rpc.Message) {
	o := &p.localStream
	switch done := o.answered(m); {
	case done && o.head == p.localLineage.Head:
		p.dropLocal()
	case done:
		*o = offer{} // There were further decisions, which the next tick offers.
	default:
		p.sendLocal()
	}
}
