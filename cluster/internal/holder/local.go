package holder

import (
	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

// LocalTable returns a table in which this node decides a count while it can reach no holder.
// The table starts with this node's copy of the count, if there is one. Later the holder merges
// the changes, as a lineage of their own.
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
		copied = 0 // its head may be missing; a take would then begin a new span, and the merge erase the old one's units
	}
	switch {
	case copied == base:
	case leaky.IsTally(copied) || leaky.IsTally(base): // the copy has changed, and the local changes come on top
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
	journal.Ignore(&before) // the copy may have changed
	journal.Note(p.localLineage.Head, p.local, &before, action, check.Cost, at)
	return res
}

// DelayLocal keeps the local table from the holder until that has read all calls sent so far. Call it
// for a take that is decided locally while it may still wait at the holder. In a count that drains, a
// merge after the take counts it once, but a merge before it twice.
func (p *Partition) DelayLocal(now int64) { p.localAfter = now }

func (p *Partition) sealLocal() merge.Lineage {
	return merge.Alone(&p.localLineage, p.local, p.localBase, p.peers.MemberIDs(p.now), p.clock())
}

// LocalDelta returns the local decisions that no holder has yet, and false if there are none.
func (p *Partition) LocalDelta() (merge.Delta, bool) {
	if p.local == nil {
		return merge.Delta{}, false
	}
	return merge.Delta{Partition: p.id, Revises: true, Alone: true, Lineage: p.sealLocal()}, true
}

func (p *Partition) restoreLocal(sealed *merge.Lineage, at int64) {
	p.local, p.localBase = shard.NewTable(p.room), make(map[uint64]leaky.Word)
	p.localLineage = merge.Lineage{Head: sealed.Head, Journal: sealed.Journal}
	p.local.Reserve(sealed.Words(), at)
	for _, part := range sealed.Parts {
		for _, w := range part.Words {
			if w.Word < 0 { // units of the copy that were refunded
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
	p.clearTable(p.local) // returns its memory to the room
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
		to, _ = p.peers.Placement().assigned(p.id) // the owner knows the holder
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

// onLocalReceived drops the local table when the holder has everything.
func (p *Partition) onLocalReceived(m *rpc.Message) {
	o := &p.localStream
	switch done := o.answered(m); {
	case done && o.head == p.localLineage.Head:
		p.dropLocal()
	case done:
		*o = offer{} // there were further decisions, which the next tick offers
	default:
		p.sendLocal()
	}
}
