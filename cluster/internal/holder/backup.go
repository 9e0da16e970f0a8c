package holder

import "weir/cluster/internal/merge"

// Backup returns the partition for a backup file, or false if this node cannot be sure that it has the present state. With
// orCopy, the replica also returns its copy, which may lack the last changes.
func (p *Partition) Backup(now int64, orCopy bool, out *Out) (merge.Lineage, bool) {
	p.beginStep(now, out)
	defer p.endStep(out)
	usable := p.settled() || orCopy && p.role == roleReplica
	if !usable || !p.lineage.Known() {
		return merge.Lineage{}, false
	}
	return p.lineage.Backup(p.table, p.clock()), true
}

// RestoreBackup compares a result of [Partition.Backup] with the partition, and merges it if apply is true and the overlap is
// [merge.Adds]. It returns 0 if this node does not hold the partition, or is not ready to merge yet.
func (p *Partition) RestoreBackup(now int64, sealed *merge.Lineage, apply bool, out *Out) merge.Overlap {
	p.beginStep(now, out)
	defer p.endStep(out)
	if !p.settled() {
		return 0
	}
	overlap := p.lineage.Overlap(p.table, sealed, p.clock())
	if apply && overlap == merge.Adds {
		p.peers.noteRestore()
		p.merge(sealed)
		p.flush(current)
	}
	return overlap
}

// settled reports whether this node is the confirmed holder, and no other node is offering it a copy. After a pause, settled
// starts the inquiry whether this node still is the holder.
func (p *Partition) settled() bool {
	return p.role == roleHolder && !p.retired && p.confirm() && len(p.lease.arrivals) == 0
}
