package holder

import (
	"slices"
	"time"

	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

// unsaved is what the disk lacks of a partition. The disk must get every tally, or the tallies would not fit their version. It
// must also get every lowered word, or an older and fuller word would return. It need not get the rise of a word that soon
// expires.
//
// While there is a replica, takes and charges mark nothing here, which would cost each of them a cache miss. Their counts are
// marked when they leave the replica's stream, or when Unsaved finds them there.
type unsaved struct {
	marks // marks has the fingerprints of the words that the disk lacks.
	// revised is true if the disk lacks the present lineage, the history of the counts, so that the next write includes it.
	revised  bool
	replaces bool // replaces is true if the whole partition must replace the disk's copy.
	// clearedAt is when this node deleted the copy that the disk has, on the deciding clock, or 0. The disk keeps that copy for
	// KeepCleared more, until other nodes have saved theirs.
	clearedAt int64
}

// KeepCleared is how long an obsolete copy stays in memory, and then how long it stays on the disk. By then, the nodes with the
// newer copies have saved theirs.
const KeepCleared = time.Second

// lasts reports whether a rise to this word must reach the disk: the word is a tally, or lives for at least [merge.Lasting].
func lasts(w leaky.Word, at int64) bool {
	return leaky.IsTally(w) || int64(w)-at >= int64(merge.Lasting)
}

// mustSave reports whether an action that has changed a word of the check's count must mark it for the disk.
func (p *Partition) mustSave(action leaky.Action, check *leaky.Check, fingerprint uint64, at int64) bool {
	switch kind := check.Rule.Traits(); {
	case check.Penalty != nil && check.Penalty.Has(fingerprint):
		return true
	case kind.Tickets: // Even a release raises the words of a slot, so only the hold matters.
		return check.Rule.Window() >= merge.Lasting
	case action.GivesBack():
		return true
	case kind.Cells > 0: // Its tallies mean nothing without its instants, however soon those expire.
		return true
	case p.lease.replica.exists():
		return false
	}
	return lasts(p.table.Get(fingerprint), at)
}

// markLasting marks the words of a batch that must reach the disk.
func (p *Partition) markLasting(words []rpc.Word) {
	if !p.logged {
		return
	}
	at := p.clock()
	for _, w := range words {
		if lasts(w.Word, at) {
			p.unsaved.add(w.Fingerprint)
		}
	}
}

// markUnsent is markLasting for the counts that wait in the replica's stream.
func (p *Partition) markUnsent() {
	if !p.logged || p.lease.replica.dirty.empty() {
		return
	}
	at := p.clock()
	for _, fingerprint := range p.lease.replica.dirty.unseen() {
		if lasts(p.table.Get(fingerprint), at) {
			p.unsaved.add(fingerprint)
		}
	}
}

// replaceReplica replaces the stream to the replica. It first marks the old stream's changes for the disk, which would miss them
// otherwise.
func (p *Partition) replaceReplica(s stream) {
	p.markUnsent()
	p.lease.replica = s
}

// bound keeps the marks from growing for ever while the disk hangs. If there are too many, the disk gets the whole partition instead.
func (u *unsaved) bound(t *shard.Table) {
	if len(u.list) > 4*t.Len()+batchWords {
		*u = unsaved{replaces: true}
	}
}

// KeepChangeLog makes the partition note its changes for [Partition.Unsaved]. whole must be true if the disk does not have the
// present state. The first delta then has the whole partition.
func (p *Partition) KeepChangeLog(whole bool) { p.logged, p.unsaved = true, unsaved{replaces: whole} }

// Unsaved returns the changes since its last call, and false if there are none. It returns nothing for an incomplete copy,
// because the old copy on the disk is of more use.
func (p *Partition) Unsaved(at int64) (merge.Delta, bool) {
	u := &p.unsaved
	if p.role == roleNone && u.clearedAt != 0 && at-u.clearedAt >= int64(KeepCleared) {
		*u = unsaved{}
		return merge.Delta{Partition: p.id, Replaces: true, Revises: true}, true
	}
	p.markUnsent()
	if !p.hasCopy() || len(u.list) == 0 && !u.revised && !u.replaces {
		return merge.Delta{}, false
	}
	p.lease.uncopied.copied()
	delta := merge.Delta{Partition: p.id, Revises: u.revised, Lineage: merge.Lineage{Head: p.lineage.Head}}
	if u.revised {
		delta.Lineage = p.storedLineage()
	}
	if u.replaces {
		delta, _ = p.Whole(at)
	} else {
		fingerprints := u.distinct()
		delta.Words = make([]merge.Word, len(fingerprints))
		for _, fingerprint := range fingerprints {
			p.table.Prefetch(fingerprint)
		}
		for i, fingerprint := range fingerprints {
			delta.Words[i] = merge.Word{Fingerprint: fingerprint, Word: p.table.Get(fingerprint)}
		}
	}
	*u = unsaved{marks: u.emptied()}
	return delta, true
}

// Whole returns the table with its lineage, for a snapshot. It returns false if this node has no complete copy.
func (p *Partition) Whole(at int64) (merge.Delta, bool) {
	if !p.hasCopy() {
		return merge.Delta{}, false
	}
	p.lease.uncopied.copied()
	all := words(p.table, at, func(uint64, leaky.Word) bool { return true })
	return merge.Delta{Partition: p.id, Replaces: true, Revises: true, Lineage: p.storedLineage(), Words: all}, true
}

// storedLineage returns the lineage in the form for the disk. Each start freezes all words in a new part, so the files of a node
// that keeps crashing would grow. A single node therefore stores its parts folded, as they soon will be. In a cluster, each part
// leaves out the instants that the previous part has too.
func (p *Partition) storedLineage() merge.Lineage {
	lineage := p.lineage.Clone()
	lineage.Fold(p.peers.isOnlySelf)
	lineage.DropRepeats(p.clock())
	lineage.Head = p.lineage.Head
	lineage.Revised = p.lineage.Revised
	return lineage
}

// hasCopy reports whether this node has a complete copy of the partition, in any role.
func (p *Partition) hasCopy() bool { return p.role != roleNone && !p.copy.partial }

// words returns the live words of the table for which wanted returns true.
func words(t *shard.Table, at int64, wanted func(fingerprint uint64, w leaky.Word) bool) []merge.Word {
	found := make([]merge.Word, 0, t.Len())
	t.Range(at, func(fingerprint uint64, w leaky.Word) bool {
		if wanted(fingerprint, w) {
			found = append(found, merge.Word{Fingerprint: fingerprint, Word: w})
		}
		return true
	})
	return found
}

// Restore stores a count of a snapshot. Call it before this node knows anything else of the
// partition.
func (p *Partition) Restore(fingerprint uint64, word leaky.Word, at int64) {
	p.table.Merge(fingerprint, word, at)
	p.become(roleCopy)
	p.copy.restored = true
}

// Replay applies a delta from the disk. Call it after all calls of Restore.
func (p *Partition) Replay(delta *merge.Delta, at int64) {
	if delta.Alone {
		p.restoreLocal(&delta.Lineage, at)
		return
	}
	if delta.Replaces {
		p.table.Clear()
		p.table.Reserve(len(delta.Words), at)
	} else if p.role == roleNone && delta.Lineage.Head.Number != 0 && (len(delta.Words) > 0 || !delta.Revises) {
		return // These are changes of a copy that was deleted before the snapshot reached it.
	}
	for _, w := range delta.Words {
		p.table.Set(w.Fingerprint, w.Word, at)
	}
	if delta.Revises {
		p.lineage = delta.Lineage
		p.lineage.RestoreRepeats(at)
	} else if p.lineage.Known() {
		p.lineage.Head.Number = delta.Lineage.Head.Number
	}
	if p.copy.restored = p.lineage.Known() || p.table.Len() > 0; p.copy.restored {
		p.become(roleCopy)
	} else {
		p.become(roleNone)
	}
}

// EndReplay completes the loading of the disk. saved is when the disk was last written, and memberIDs is what
// [Detector.MemberIDs] returned then.
func (p *Partition) EndReplay(saved int64, memberIDs []uint32) {
	if lineage := &p.lineage; lineage.Known() && lineage.Saved == 0 {
		lineage.Saved, lineage.Folded.Members = saved, slices.Clone(memberIDs)
	}
}
