package holder

import "time"

// Status describes this node's part in a partition.
type Status struct {
	Holds        bool          // Holds is true if this node is the holder, even if it must confirm that before it decides.
	Empty        bool          // Empty is true if this node has no data of the partition.
	Replica      bool          // Replica is true if this node is the replica, and has no other data of the partition.
	Moving       bool          // Moving is true while a copy is being built or offered, or the lease is being granted.
	Unmerged     bool          // Unmerged is true while this node is sending the holder counts that the holder lacks.
	ReplicaLags  bool          // ReplicaLags is true if this node is the holder, and the replica lacks changes.
	Unreplicated bool          // Unreplicated is true if this node is the holder, and has no replica.
	Lag          time.Duration // Lag is the age of the oldest change that the replica lacks, or 0.
	Unheld       time.Duration // Unheld is how long this node has looked in vain for a holder, or 0.
	Admitted     int64         // Admitted is the number of admitted units that the replica may not know of.
	LostAt       int64         // LostAt is when this holder's partition was opened without its counts, on the deciding clock, or 0.
	LostUntil    int64         // LostUntil is when the lost counts will have expired. It is at most LostAt if the loss is dismissed.
	// Inherited is the number of words that the lineage keeps besides those of the table, as a record of what earlier holders had
	// counted. A metric reports their memory.
	Inherited int
}

// Status returns the present status.
func (p *Partition) Status(now int64) Status {
	merging := p.copy.merging.exists()
	s := Status{
		Holds:   p.role == roleHolder,
		Empty:   p.role == roleNone && p.local == nil,
		Replica: p.role == roleReplica && p.local == nil && !merging && !p.copy.restored,
		Moving:  p.role == roleGranting || p.lease.next.exists() || merging,

		Unmerged:  p.copy.merging.accepted || p.localStream.exists(),
		Inherited: p.lineage.Words(),
	}
	if p.unheldSince != 0 {
		s.Unheld = time.Duration(now - p.unheldSince)
	}
	if p.role == roleHolder {
		replica := &p.lease.replica
		s.Unreplicated = !replica.exists() || replica.revoked
		s.ReplicaLags = replica.exists() && replica.lags()
		s.Admitted, s.LostAt, s.LostUntil = replica.admitted, p.lineage.Loss.At, p.lineage.Loss.Until
		if replica.changedAt != 0 && (replica.exists() || p.deservesReplica()) {
			s.Lag = time.Duration(now - replica.changedAt)
		}
	}
	return s
}

// deservesReplica reports whether the partition should have a replica, even if no node for it can be reached now.
func (p *Partition) deservesReplica() bool {
	want, _ := p.replicaPlace()
	_, assigned := p.peers.Placement().assigned(p.id)
	return !want.IsZero() || p.peers.replicas > 0 && !assigned.IsZero()
}

// isUnheld reports whether no node decides the partition, and this node is responsible for that. It is either the owner and knows
// no living holder, or a holder that has not yet found out whether it still has the lease.
func (p *Partition) isUnheld() bool {
	if p.role == roleHolder {
		return p.survey.number != 0 && p.confirmedAtPause != p.peers.pauses.Load()
	}
	if p.hasLease() || !p.isOwner() {
		return false
	}
	return p.holder.IsZero() || p.gone(p.holder)
}

// reviewUnheld notes since when the partition has been unheld.
func (p *Partition) reviewUnheld() {
	switch {
	case !p.isUnheld():
		p.unheldSince = 0
	case p.unheldSince == 0:
		p.unheldSince = p.now
	}
}

// ReplicaHas reports whether the replica has the present state of the count. It is also true if
// there is no replica.
func (p *Partition) ReplicaHas(fingerprint uint64) bool {
	return !p.lease.replica.stale && !p.lease.replica.dirty.has(fingerprint)
}

// BatchNumber returns the number of the last message to a copy, for [Partition.Replicated].
func (p *Partition) BatchNumber() uint64 { return p.number }

// Replicated reports whether the replica has every change made before BatchNumber returned that
// number. It is also true if there is no replica. Unlike ReplicaHas, it becomes true even if the
// count changes all the time.
func (p *Partition) Replicated(number uint64) bool {
	replica := &p.lease.replica
	return !replica.exists() || replica.acknowledged > number || !replica.lags()
}

// Flush sends changes to the replica without waiting for the next beat, or for the window.
func (p *Partition) Flush(now int64, out *Out) {
	p.beginStep(now, out)
	p.flush(urgent)
	p.endStep(out)
}

// flush sends the replica the changes that it lacks, without waiting for the next beat.
func (p *Partition) flush(pri priority) {
	if replica := &p.lease.replica; p.role == roleHolder && replica.exists() && replica.lags() {
		p.sendUpdate(replica, pri)
	}
}
