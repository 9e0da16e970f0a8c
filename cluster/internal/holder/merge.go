package holder

import (
	"slices"
	"time"

	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

// A node may have changes that the holder lacks: as an earlier holder, as the replica of another holder, from its disk, or
// because it could reach no holder. The node then offers the version of its copy. Unless the holder has that version already, the
// node sends the copy as a sealed lineage, and the holder merges it, see package merge.
//
// If the copy has no lineage, the node sends plain words. The holder then keeps the higher word of each count.

// offer is a stream that sends a copy, or the local table, to the holder for a merge.
type offer struct {
	// stream has the receiver, and tracks the message in flight, so that a lost one is repeated.
	stream
	// head is the version of the offered copy, by which the holder sees whether it has the copy's changes already. It is zero if
	// the copy has no version, so that the offer sends plain words.
	head     merge.Version
	accepted bool // accepted allows chunks to leave. It is true once the holder wants the copy, and at once for a local table.
}

// next returns the next message of the offer, with at most that many bytes. seal returns the sealed lineage of the table from.
// Sealing is expensive, so next calls it only once the holder has accepted the offer.
func (o *offer) next(from *shard.Table, seal func() merge.Lineage, number uint64, bytes int, now, at int64) rpc.Message {
	m := rpc.Message{Kind: mergeCounts, Number: number}
	if o.head.ID == 0 {
		m.Words = o.collect(from, number, now, min(bytes/wordBytes, rpc.MaxWords))
		return m
	}
	o.send(number, now)
	if o.accepted && o.chunks.data == nil && bytes > 0 {
		sealed := seal()
		o.head, o.chunks = sealed.Head, newLineageChunks(&sealed, at)
	}
	if o.chunks.data != nil {
		o.chunks.attach(&m.Stamp, bytes)
	}
	m.Stamp.Lineage, m.Stamp.Number = o.head.ID, o.head.Number
	return m
}

// answered handles the answer to the message in flight, and reports whether the holder has everything.
func (o *offer) answered(m *rpc.Message) (done bool) {
	if o.head.ID == 0 {
		return o.carriesAll
	}
	o.accepted, o.chunks.offset = true, min(int(m.Stamp.Offset), len(o.chunks.data))
	return m.Flags&flagLast != 0
}

// mustOffer reports whether the holder that has sent the message must merge this copy before it may replace or drop it. That is
// the case unless the copy has no lineage, has the holder's lineage, or was merged into that lineage already.
func (p *Partition) mustOffer(m *rpc.Message) bool {
	holder := m.Stamp.Lineage
	return p.lineage.Known() && holder != p.lineage.Head.ID && holder != p.copy.mergedInto
}

// mergeInto starts to offer this copy to a holder that may lack some of its changes. This node stops being the replica.
func (p *Partition) mergeInto(to claim) {
	p.demote()
	p.discardPartialCounts()
	p.epoch, p.holder, p.learnedAt, p.received = max(p.epoch, to.epoch), to.node, p.now, 0
	p.copy.merging = offer{stream: newStream(to.node), head: p.lineage.Head}
	if !p.lineage.Known() {
		p.markAll(&p.copy.merging.stream)
	}
	p.sendMerge()
}

// discardPartialCounts removes the tallies of an incomplete copy. They belong to no version, so they would count twice when a
// complete copy turns up.
func (p *Partition) discardPartialCounts() {
	if p.copy.partial {
		at := p.clock()
		for _, w := range words(p.table, at, func(_ uint64, w leaky.Word) bool { return leaky.IsTally(w) }) {
			p.table.Set(w.Fingerprint, 0, at)
		}
	}
}

// remindAfter is how often an offer that waits for its turn sends an empty message. The holder would otherwise stop expecting it.
const remindAfter = arrivalTimeout / 3

// admitOffer reports whether an offer may send a message now, and with how many bytes. A message of 0 bytes asks the holder how
// much it has received, and never waits for the window.
func (p *Partition) admitOffer(o *offer) (bytes int, ok bool) {
	if !p.isReady(&o.stream) {
		return 0, false
	}
	// The holder answers the last chunk only when its replica has the result, so a missing answer seldom means a loss. Ask before
	// repeating a large chunk.
	mayHaveArrived := o.inFlight != 0 && len(o.chunks.data) > minWindow/4
	if isNew := o.head.ID != 0 && !o.accepted; isNew || mayHaveArrived {
		return 0, true
	}
	bytes = p.admit(&o.stream, bulk, o.chunks.offset > 0)
	return bytes, bytes > 0 || p.now-o.sentAt >= int64(remindAfter)
}

// sendMerge sends the next message of this copy's offer, if it may.
func (p *Partition) sendMerge() {
	o := &p.copy.merging
	bytes, ok := p.admitOffer(o)
	if !ok {
		return
	}
	at := p.clock()
	seal := func() merge.Lineage { return p.lineage.Seal(p.table, p.peers.MemberIDs(p.now), at) }
	m := o.next(p.table, seal, p.nextNumber(), bytes, p.now, at)
	switch m.Epoch = p.epoch; {
	case o.head.ID != 0:
		m.Flags = flagCopy
		p.stampAge(&m.Stamp, at)
	case o.carriesAll:
		m.Flags = flagLast
	}
	p.sendBatch(&o.stream, m, bulk)
}

// onMergeReceived handles the holder's answer to an offer of the local table or of the copy.
func (p *Partition) onMergeReceived(from rpc.Node, m *rpc.Message) {
	if o := &p.localStream; o.to == from && p.acknowledge(&o.stream, m.Number) {
		p.onLocalReceived(m)
		return
	}
	o := &p.copy.merging
	if o.to != from || !p.acknowledge(&o.stream, m.Number) {
		return
	}
	p.copy.checkedAt = p.now
	if o.answered(m) {
		// The counts stay until the holder drops this copy: the holder may fail before it
		// has a replica.
		p.copy.merging, p.copy.restored, p.copy.mergedInto = offer{}, false, m.Stamp.Lineage
		return
	}
	p.sendMerge()
}

// markAll marks every count of the table for sending.
func (p *Partition) markAll(s *stream) { s.dirty.addAll(p.table, p.clock()) }

// arrival is an offer as the holder sees it: another node's copy that arrives in chunks, to be merged.
type arrival struct {
	from rpc.Node
	// lineage is the ID of the offered copy's lineage, the history of its counts. It distinguishes the offers of one node.
	lineage uint64
	chunks  assembly // chunks has the part of the encoded copy, a sealed lineage, that has arrived so far.
	number  uint64   // number is the number of the sender's latest message. The answer repeats it.
	// heardAt is when that message arrived, on the steady clock. The holder forgets the offer of a node that has fallen silent.
	heardAt int64
	// merged is true if the holder has the copy, but has not confirmed that to the sender yet. The confirmation usually waits
	// until the replica has the result, because the sender may then lose its copy.
	merged bool
}

// arrivalTimeout is how long a holder keeps the chunks of a node that has fallen silent.
const arrivalTimeout = 2*longestWait + time.Second

// onMergeCounts handles one message of an offer. A holder with waiting calls ignores it, because the offered words may include
// those same calls, which would then count twice.
func (p *Partition) onMergeCounts(from rpc.Node, m *rpc.Message) {
	switch {
	case p.role == roleGranting, p.role == roleHolder && len(p.waiting) > 0:
		return // The sender repeats the message.
	case !p.hasLease():
		if p.holder != from && !p.holder.IsZero() {
			p.nameHolder(from, currentHolder)
		}
		return
	}
	complete := m.Flags&flagLast != 0
	if m.Stamp.Lineage == 0 {
		p.mergeWords(m)
		p.send(from, mergeReceived, m.Number)
	} else {
		complete = p.receiveOffer(from, m) && m.Flags&flagCopy != 0
		p.answerMerged()
		p.flush(current)
	}
	if complete && from == p.takeover.from {
		p.contested = false
	}
	if p.role == roleRecovering && complete {
		delete(p.recovery.awaited, from)
		p.maintain()
	}
}

// mergeWords merges words that have no lineage, by keeping the higher word of each count.
func (p *Partition) mergeWords(m *rpc.Message) {
	at, counts := p.clock(), false
	p.inherit(p.table, func() {
		for _, w := range m.Words {
			p.table.Merge(w.Fingerprint, w.Word, at)
			p.change(w.Fingerprint, 0, lasts(w.Word, at))
			counts = counts || leaky.IsTally(w.Word)
		}
	})
	if counts {
		p.lineage.Adopt(at)
		p.lineage.Dismiss() // Nothing shows whether these are the lost counts, but they usually are.
		p.revised()
	}
}

// receiveOffer handles one message of an offer, and reports whether the holder has the copy now.
func (p *Partition) receiveOffer(from rpc.Node, m *rpc.Message) bool {
	a := p.lease.arrival(from, m.Stamp.Lineage)
	if m.Number <= a.number {
		return false
	}
	a.number, a.heardAt = m.Number, p.now
	if a.merged = !p.needs(&m.Stamp); !a.merged {
		if !a.chunks.add(&m.Stamp) {
			a.chunks = nil
		} else if len(a.chunks) == int(m.Stamp.Size) {
			sealed, err := a.chunks.decode(&m.Stamp)
			if a.chunks, a.merged = nil, err == nil && len(sealed.Parts) > 0; a.merged {
				p.mergeOffered(&sealed)
			}
		}
	}
	if !a.merged {
		p.answer(a)
	}
	return a.merged
}

// arrival returns the state of a node's offer of a lineage, and creates it if necessary.
func (l *lease) arrival(from rpc.Node, id uint64) *arrival {
	for _, a := range l.arrivals {
		if a.from == from && a.lineage == id {
			return a
		}
	}
	a := &arrival{from: from, lineage: id}
	l.arrivals = append(l.arrivals, a)
	return a
}

// isOfferedBy reports whether a copy of that node is arriving.
func (l *lease) isOfferedBy(n rpc.Node) bool {
	return slices.ContainsFunc(l.arrivals, func(a *arrival) bool { return a.from == n })
}

// answer sends the offset of the next chunk that the holder wants, or confirms the merge.
func (p *Partition) answer(a *arrival) {
	m := rpc.Message{Kind: mergeReceived, Epoch: p.epoch, Number: a.number, Stamp: p.stamp()}
	if m.Stamp.Offset = uint32(len(a.chunks)); a.merged {
		m.Flags = flagLast
	}
	p.sendMessage(a.from, m)
}

// answerMerged confirms merges once the replica has their result, because the senders may lose their copies after that. If the
// sender is the replica, it gets the confirmation at once, because it accepts no updates until then. answerMerged also forgets
// offers whose senders have fallen silent.
func (p *Partition) answerMerged() {
	replica, waiting := &p.lease.replica, p.lease.arrivals[:0]
	for _, a := range p.lease.arrivals {
		switch {
		case a.merged && (!replica.stale || replica.revocation != 0 || replica.to == a.from):
			p.answer(a)
			if next := &p.lease.next; next.to == a.from && !next.begun {
				next.inFlight = 0 // The sender has ignored its first batch, so let the next tick repeat that.
			}
		case p.now-a.heardAt < int64(arrivalTimeout):
			waiting = append(waiting, a)
		}
	}
	clear(p.lease.arrivals[len(waiting):])
	p.lease.arrivals = waiting
}

// merge merges a sealed lineage into the partition.
func (p *Partition) merge(sealed *merge.Lineage) {
	lost := p.lineage.Lost()
	p.inherit(p.table, func() {
		p.lineage.Merge(p.table, sealed, p.clock(), func(fingerprint uint64) { p.change(fingerprint, 0, true) })
	})
	if lost && !p.lineage.Lost() {
		p.lostAt = 0
	}
	p.revised()
}
