package holder

import (
	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

// A node may have counted units that the holder does not know: as the holder before it, from a
// snapshot, or because it could reach no holder. It sends these buckets to the holder, which keeps
// the higher count of each.

// mergeInto starts to send all buckets of this copy to a holder that may lack some of them.
func (p *Partition) mergeInto(to claim) {
	p.demote()
	p.epoch, p.holder, p.learnedAt, p.received = max(p.epoch, to.epoch), to.node, p.now, 0
	p.copy.merging = newStream(to.node)
	p.markAll(&p.copy.merging)
	p.sendMerge()
}

// sendMerge sends the next buckets that the holder has to merge.
func (p *Partition) sendMerge() {
	s := &p.copy.merging
	switch {
	case s.inFlight != 0 && !s.overdue(p.now):
		return
	case s.dirty.empty():
		*s, p.copy.restored = stream{}, false // the holder has everything, or it has expired
		return
	}
	m := rpc.Message{Kind: mergeBuckets, Epoch: p.epoch}
	m.Words = s.collect(p.table, p.nextNumber(), p.now, batchWords)
	m.Number = s.inFlight
	if s.carriesAll {
		m.Flags = flagLast
	}
	p.sendMessage(s.to, m)
}

func (p *Partition) onMergeBuckets(from rpc.Node, m *rpc.Message) {
	switch {
	case p.role == roleGranting, p.role == roleHolder && len(p.waiting) > 0: // the words may include the waiting calls
		return // the sender repeats it
	case !p.hasLease():
		if p.holder != from && !p.holder.IsZero() {
			p.nameHolder(from, currentHolder)
		}
		return
	}
	at := p.clock()
	for _, w := range m.Words {
		p.table.Merge(w.Fingerprint, w.Word, at)
		p.change(w.Fingerprint, 0)
	}
	p.send(from, mergeReceived, m.Number)
	if p.role == roleRecovering && m.Flags&flagLast != 0 {
		delete(p.recovery.awaited, from)
		p.maintain()
	}
}

func (p *Partition) onMergeReceived(from rpc.Node, m *rpc.Message) {
	if s := &p.localStream; s.to == from && s.acknowledge(m.Number, p.now) {
		p.sendLocal()
		return
	}
	s := &p.copy.merging
	if s.to != from || !s.acknowledge(m.Number, p.now) {
		return
	}
	if s.carriesAll {
		// The buckets stay until the holder drops this copy: the holder may fail before it
		// has a backup.
		p.copy.merging, p.copy.restored, p.copy.checkedAt = stream{}, false, p.now
		return
	}
	p.sendMerge()
}

// markAll marks every bucket of the table for sending.
func (p *Partition) markAll(s *stream) {
	p.table.Range(p.clock(), func(fingerprint uint64, _ leaky.Word) bool {
		s.dirty.add(fingerprint)
		return true
	})
}

// LocalTable returns a table in which this node decides a bucket while it can reach no holder.
// The table starts with this node's copy of the bucket, if there is one. Later the holder gets
// its buckets to merge.
func (p *Partition) LocalTable(fingerprint uint64, at int64) *shard.Table {
	if p.local == nil {
		p.local = shard.NewTable(p.room)
	}
	p.local.Merge(fingerprint, p.table.Get(fingerprint), at)
	if p.localStream.exists() {
		p.localStream.dirty.add(fingerprint)
	}
	return p.local
}

// DelayLocal keeps the local table from the holder until that has read all calls sent so far. Call it
// for a take that is decided locally while it may still wait at the holder. A merge after the take
// counts it once, but a merge before it twice.
func (p *Partition) DelayLocal(now int64) { p.localAfter = now }

// mergeLocal merges the local table into the partition, of which this node is the holder now.
func (p *Partition) mergeLocal() {
	if p.local == nil {
		return
	}
	at := p.clock()
	p.local.Range(at, func(fingerprint uint64, word leaky.Word) bool {
		p.table.Merge(fingerprint, word, at)
		p.change(fingerprint, 0)
		return true
	})
	p.dropLocal()
}

func (p *Partition) dropLocal() {
	p.local.Clear() // returns its memory to the room
	p.local, p.localStream = nil, stream{}
}

// sendLocal sends the local table to the holder, and drops it when the holder has everything.
func (p *Partition) sendLocal() {
	if p.local == nil || p.hasLease() {
		return
	}
	to := p.holder
	if to.IsZero() || p.gone(to) {
		to, _ = p.peers.Placement().assigned(p.id) // the owner knows the holder
	}
	s := &p.localStream
	switch {
	case to.IsZero() || to == p.peers.self || p.peers.unresponsive(p.now, to) || !p.peers.hasRead(to, p.localAfter):
		return
	case s.to != to:
		*s = newStream(to)
		p.local.Range(p.clock(), func(fingerprint uint64, _ leaky.Word) bool {
			s.dirty.add(fingerprint)
			return true
		})
	case s.inFlight != 0 && !s.overdue(p.now):
		return
	}
	if s.dirty.empty() {
		p.dropLocal()
		return
	}
	words := s.collect(p.local, p.nextNumber(), p.now, batchWords)
	p.sendMessage(s.to, rpc.Message{Kind: mergeBuckets, Epoch: p.epoch, Number: s.inFlight, Words: words})
}
