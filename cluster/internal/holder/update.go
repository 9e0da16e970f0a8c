package holder

import (
	"slices"

	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
)

// A copy must always have a lineage that fits its words, or a merge would count units twice or not at all. So after a revision of
// the lineage, a copy stages the batches until it has the new lineage and all changed words. Then it stores them in one step. The
// holder signals that moment by putting the version's number into the stamp of the batch that has all the rest.

// fullBatch is the size of the largest batch in bytes.
const fullBatch = rpc.MaxChunk + rpc.MaxWords*wordBytes

// nextUpdate returns the next batch for a copy, with at most that many bytes. A revised lineage goes before the words, because
// words may change again meanwhile.
func (p *Partition) nextUpdate(s *stream, kind rpc.MessageKind, bytes int) rpc.Message {
	m := rpc.Message{Kind: kind, Epoch: p.epoch, Number: p.nextNumber(), Stamp: p.stamp()}
	hasLineage := true
	if s.stale {
		if s.chunks.data == nil {
			s.chunks = newLineageChunks(&p.lineage, p.clock())
		}
		hasLineage = s.chunks.attach(&m.Stamp, bytes)
	}
	m.Words = s.collect(p.table, m.Number, p.now, min((bytes-len(m.Stamp.Chunk))/wordBytes, rpc.MaxWords))
	p.lease.uncopied.copied()
	if s == &p.lease.replica {
		p.markLasting(m.Words)
	}
	s.carriesAll = s.carriesAll && hasLineage
	if s.stale && !s.carriesAll {
		s.chunks.split = true
	}
	s.becomeDue(p.now)
	s.due = !s.carriesAll
	if s.carriesAll {
		m.Stamp.Number = p.lineage.Head.Number
	}
	return m
}

// tinyCopy is the number of words that the first batch of a copy may have.
const tinyCopy = 4

// firstUpdate returns the first batch of a new copy. That batch makes a former holder step down, so it must not wait for the
// window. A node that has a copy to offer ignores the batch. For both reasons it is empty, unless the partition is tiny.
func (p *Partition) firstUpdate(s *stream) rpc.Message {
	if s.dirty.countUpTo(tinyCopy+1)+p.lineage.Words()+p.lineage.Journal.Entries() <= tinyCopy {
		return p.nextUpdate(s, update, minWindow)
	}
	m := rpc.Message{Kind: update, Epoch: p.epoch, Number: p.nextNumber(), Stamp: p.stamp()}
	m.Stamp.Size = 1 // This announces a lineage. Only the size in the last batch matters.
	s.chunks = lineageChunks{}
	s.send(m.Number, p.now)
	return m
}

// stamp returns a stamp that names the lineage.
func (p *Partition) stamp() rpc.Stamp {
	return rpc.Stamp{Lineage: p.lineage.Head.ID, Revised: p.lineage.Revised}
}

// beginCopy empties the table for a new copy.
func (p *Partition) beginCopy() {
	p.clear()
	p.become(roleCopy)
	p.copy = copyState{follows: true, partial: true}
}

// clear deletes the table and its lineage.
func (p *Partition) clear() {
	if p.lineage.Known() {
		p.out.Cleared++
	}
	p.clearTable(p.table)
	p.lineage, p.unsaved = merge.Lineage{}, unsaved{replaces: true, clearedAt: p.clock()}
}

// store stores a batch of the holder. It returns false if the batch does not fit the copy.
func (p *Partition) store(m *rpc.Message) bool {
	stamp := &m.Stamp
	switch {
	case stamp.Lineage == p.lineage.Head.ID && stamp.Revised == p.lineage.Revised:
		p.storeBatch(m.Words, false)
		p.lineage.Head.Number = max(p.lineage.Head.Number, stamp.Number)
	case !p.stage(m):
		return false
	}
	p.received, p.copy.checkedAt = m.Number, p.now
	return true
}

// stage keeps a batch that comes with a revised lineage, and stores all staged batches when the last one arrives. It returns
// false if a chunk is missing, or the lineage is invalid.
func (p *Partition) stage(m *rpc.Message) bool {
	c := &p.copy
	if !c.chunks.add(&m.Stamp) {
		return false
	}
	if c.partial { // A new copy has no lineage yet that its words would have to fit.
		p.storeBatch(m.Words, false)
	} else {
		c.staged = append(c.staged, m.Words...)
	}
	if m.Stamp.Number == 0 {
		return true
	}
	lineage, err := c.chunks.decode(&m.Stamp)
	if err != nil {
		return false
	}
	p.storeBatch(c.staged, p.lacksMerge(&lineage))
	lineage.Head.Number = m.Stamp.Number
	p.lineage, p.unsaved.revised = lineage, true
	c.chunks, c.staged, c.partial = nil, nil, false
	return true
}

// lacksMerge reports whether the holder's lineage has merged a version that this copy lacks.
func (p *Partition) lacksMerge(lineage *merge.Lineage) bool {
	versions := slices.Clone(lineage.Folded.Versions)
	for _, part := range lineage.Parts {
		versions = append(versions, part.Versions...)
	}
	return slices.ContainsFunc(versions, func(v merge.Version) bool { return !p.lineage.Covers(v) })
}

// storeBatch stores the words of an update. They count as an inflow of new keys only at a replica, and only if they do not
// result from a merge.
func (p *Partition) storeBatch(words []rpc.Word, merged bool) {
	if p.role == roleReplica && !merged {
		p.storeWords(words)
		return
	}
	p.inherit(p.table, func() { p.storeWords(words) })
}

// storeWords overwrites counts with the holder's words, and marks them for the disk if necessary.
func (p *Partition) storeWords(words []rpc.Word) {
	for _, w := range words {
		p.table.Prefetch(w.Fingerprint)
	}
	at := p.clock()
	for _, w := range words {
		if p.logged && (lasts(w.Word, at) || lowers(w.Word, p.table.Get(w.Fingerprint), at)) {
			p.unsaved.add(w.Fingerprint)
		}
		p.table.Set(w.Fingerprint, w.Word, at)
	}
}

func lowers(to, from leaky.Word, at int64) bool { return to < from && !leaky.Expired(from, at) }
