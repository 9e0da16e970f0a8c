package holder

import (
	"slices"
	"time"

	"weir/rpc"
)

// retryAfter is how long the first attempt of a [backOff] waits for its answer. It is also the time between two offers of the lease.
const retryAfter = 100 * time.Millisecond

// lease is what the holder keeps: its replica, and other copies of the partition. It also tracks the handover of the partition to
// its owner, the node that the view assigns it to.
type lease struct {
	// replica is the stream to the replica. Without a replica it has no receiver, but still counts the admitted units.
	replica stream
	// next is the stream to a new copy that will replace the replica. It is zero if no copy is being built.
	next stream
	// obsolete has the nodes whose copies are no longer needed. Each value paces the requests to drop the copy.
	obsolete map[rpc.Node]backOff
	// askedAt is when the lease was last offered to the owner or refused by it, or 0. The answer to any offer counts. The next
	// offer waits for retryAfter.
	askedAt int64
	// wanted is true once the owner has said that it wants the lease. The holder grants the lease only then.
	wanted bool
	// journalsSent is how often the handover has waited until the replica had the journal of recent changes. It is at most
	// maxJournalsSent, or a busy partition would never move.
	journalsSent int
	// uncopied has the slots that were taken since words last went to a copy or the disk. No failure can bring such a slot back,
	// so its release need not wait for the replica.
	uncopied uncopied
	// arrivals has the copies that other nodes are offering for a merge.
	arrivals []*arrival
}

// maintainLease keeps a replica where the view wants it. If this node is not the owner, the
// owner becomes the replica first, and then the holder.
func (p *Partition) maintainLease() {
	l := &p.lease
	want, owns := p.replicaPlace()
	p.forgetLost()
	p.maintainJournal()
	if p.inquiry.number != 0 && p.now-p.inquiry.sentAt >= int64(p.peers.RelayTimeout()) {
		p.startSurvey() // A late answer to the inquiry still counts.
		if p.role != roleHolder {
			return
		}
	}
	if l.next.exists() && !l.next.completing && (l.next.to != want || l.replica.to == want && l.replica.revocation == 0) {
		l.obsolete[l.next.to] = backOff{}
		l.next = stream{}
	}
	switch {
	case l.next.exists():
		p.buildReplica()
	case want.IsZero():
		if owns && p.peers.replicas == 0 && l.replica.exists() {
			p.removeReplica()
		}
		p.dropObsolete()
	case l.replica.to != want || l.replica.revocation != 0: // A revoked replica is built again, like a new one.
		l.next = newCopy(want)
		p.markAll(&l.next)
		p.buildReplica()
	case owns, p.peers.verdictOn(p.now, want).withholdsLease():
		p.dropObsolete()
	default:
		p.handOver(want)
	}
	if s := &l.replica; p.role == roleHolder && s.exists() && !s.revoked && s.to != l.next.to {
		if s.isDue(p.now) {
			p.sendUpdate(s, current)
		}
	}
}

// replicaPlace returns the node that should be the replica, or zero if none should. owns is true if this node is to keep the
// lease; otherwise want is the owner, which gets the lease next. An unreachable node gets neither the lease nor a copy.
func (p *Partition) replicaPlace() (want rpc.Node, owns bool) {
	owner, replica := p.peers.Placement().assigned(p.id)
	switch {
	case !owner.IsZero() && owner != p.peers.self && !p.peers.unreachable(owner):
		return owner, false
	case p.peers.replicas == 0:
		return rpc.Node{}, true
	case replica == p.peers.self || p.peers.unreachable(replica),
		// The view chose this replica to be outside the owner's zone, but it is in the zone of this node, which keeps the lease.
		owner != p.peers.self && slices.Contains(p.peers.Placement().SameZone, replica):
		return p.peers.substitute(p.id, p.lease.replica.to), true
	}
	return replica, true
}

// forgetLost gives up copies on members that are gone or unreachable. An unreachable member
// asks later whether its copy is still needed.
func (p *Partition) forgetLost() {
	l := &p.lease
	lost := func(n rpc.Node) bool { return p.gone(n) || p.peers.unreachable(n) }
	if l.replica.exists() && lost(l.replica.to) {
		p.replaceReplica(l.replica.lost())
	}
	if l.next.exists() && lost(l.next.to) {
		l.next = stream{}
	}
	for n := range l.obsolete {
		if lost(n) {
			delete(l.obsolete, n)
		}
	}
}

// buildReplica copies the partition to the next replica. When that copy has caught up, the old replica is revoked. Only then does
// a last update make the new copy the replica. So there are never two nodes that may take over.
func (p *Partition) buildReplica() {
	l := &p.lease
	s := &l.next
	delete(l.obsolete, s.to)
	if !p.isReady(s) {
		return
	}
	if !s.begun {
		p.startCopy()
		return
	}
	if s.stale || s.dirty.exceeds(rpc.MaxWords) {
		p.continueCopy()
		return
	}
	if l.replica.exists() && l.replica.to != s.to && !l.replica.revoked {
		p.revoke()
		if !s.dirty.empty() && p.now-s.sentAt >= int64(Beat) {
			p.sendUpdate(s, current)
		}
		return
	}
	s.completing = true
	m := p.nextUpdate(s, update, fullBatch)
	m.Flags, s.makesReplica = flagReplica, true
	p.sendBatch(s, m, urgent)
}

// startCopy sends the first batch to the next replica. A node that is offering its own copy ignores that batch, so startCopy then
// repeats it only every remindAfter.
func (p *Partition) startCopy() {
	s := &p.lease.next
	if p.lease.isOfferedBy(s.to) && s.inFlight != 0 && p.now-s.sentAt < int64(remindAfter) {
		return
	}
	m := p.firstUpdate(s)
	m.Flags = flagNewCopy
	p.sendBatch(s, m, urgent)
}

// continueCopy sends the next batch to the next replica.
func (p *Partition) continueCopy() {
	s := &p.lease.next
	switch {
	// The old replica is being revoked, so no node can take over until this copy is complete. It must not wait for the throttle.
	case p.lease.replica.revocation != 0:
		p.sendUpdate(s, current)
	case p.peers.copying.allows(p.now) && p.sendUpdate(s, bulk):
		p.peers.copying.count(p.now, s.dirty.sent())
	}
}

// removeReplica revokes the replica and gives it up, because the cluster keeps no replicas.
func (p *Partition) removeReplica() {
	l := &p.lease
	if !l.replica.revoked {
		p.revoke()
		return
	}
	l.obsolete[l.replica.to] = backOff{}
	p.replaceReplica(l.replica.lost())
}

// revoke orders the replica not to take over any more, and repeats that until it confirms.
func (p *Partition) revoke() {
	l := &p.lease
	if l.replica.revoking.try(p.now) {
		l.replica.revocation = p.nextNumber()
		p.send(l.replica.to, revokeReplica, l.replica.revocation)
	}
}

// sendUpdate sends the next batch to a copy. It returns false if a batch is in flight, or the partition must wait for the window.
func (p *Partition) sendUpdate(s *stream, pri priority) bool {
	if !p.isReady(s) {
		return false
	}
	s.becomeDue(p.now)
	continues := s.stale && s.inFlight == 0 && p.now < s.turnEnd
	bytes := p.admit(s, pri, continues)
	if bytes == 0 {
		return false
	}
	if s.stale && !continues {
		s.turnEnd = p.now + int64(longestTurn)
	}
	m := p.nextUpdate(s, update, bytes)
	s.makesReplica = false
	p.sendBatch(s, m, pri)
	return true
}

// dropObsolete asks the nodes whose copies are no longer needed to drop them. Call it only while neither the lease nor the
// replica is moving.
func (p *Partition) dropObsolete() {
	obsolete := p.lease.obsolete
	if len(obsolete) == 0 {
		return
	}
	for _, n := range inOrder(obsolete) {
		switch asking := obsolete[n]; {
		case n == p.lease.replica.to:
			delete(obsolete, n)
		case p.logged && p.now-p.stableSince < int64(KeepCleared): // No other disk may have the counts yet.
		case asking.try(p.now):
			obsolete[n] = asking
			p.sendMessage(n, rpc.Message{Kind: dropCopy, Epoch: p.epoch, Number: p.nextNumber(), Stamp: p.stamp()})
		}
	}
}

// onUpdateReceived handles the acknowledgement of a batch. If that batch has completed the next copy, that copy replaces the
// replica.
func (p *Partition) onUpdateReceived(from rpc.Node, m *rpc.Message) {
	if p.role != roleHolder || m.Epoch != p.epoch {
		return
	}
	l := &p.lease
	sent := l.next.dirty.sent()
	switch {
	case from == l.replica.to && p.acknowledge(&l.replica, m.Number):
	case from == l.next.to && p.acknowledge(&l.next, m.Number):
		p.out.Copied += sent
		if l.next.makesReplica {
			if l.replica.exists() && l.replica.to != from {
				l.obsolete[l.replica.to] = backOff{}
			}
			p.replaceReplica(l.next)
			l.next, p.stableSince = stream{}, p.now
			l.wanted = m.Flags&flagWantsLease != 0
		}
	default:
		return
	}
	p.maintain()
	if p.retired {
		p.flush(urgent)
		p.reroute = p.reroute || !l.replica.lags() // Route only when the replica is complete, because a call waits only once.
	}
}

// onCopyMissing handles the answer of a node that lacks the copy to which a message refers. The holder gives that copy up and
// builds a new one. If the message was an inquiry, it asks all nodes instead.
func (p *Partition) onCopyMissing(from rpc.Node, m *rpc.Message) {
	if p.role != roleHolder {
		return
	}
	l := &p.lease
	switch {
	case p.inquiry.answeredBy(m):
		p.inquiry.number = 0
		p.startSurvey()
	case from == l.replica.to && l.replica.awaits(m.Number):
		p.replaceReplica(l.replica.lost())
	case from == l.next.to && l.next.awaits(m.Number):
		l.next = stream{}
	default:
		return
	}
	p.maintain()
}

func (p *Partition) onReplicaRevoked(_ rpc.Node, m *rpc.Message) {
	if replica := &p.lease.replica; p.role == roleHolder && m.Number == replica.revocation && replica.revocation != 0 {
		replica.revoked = true
		p.maintain()
	}
}

func (p *Partition) onCopyDropped(from rpc.Node, _ *rpc.Message) { delete(p.lease.obsolete, from) }

// onAskCopyNeeded names the holder to a node with a copy. If this node is the holder and does not use that copy, it lists the
// copy as obsolete.
func (p *Partition) onAskCopyNeeded(from rpc.Node, m *rpc.Message) {
	switch {
	case p.role == roleHolder:
		reply := rpc.Message{Kind: currentHolder, Epoch: p.epoch, Number: m.Number, Node: p.holder}
		if from == p.successor() {
			reply.Flags |= flagReplica
		}
		p.sendMessage(from, reply)
		l := &p.lease
		if _, known := l.obsolete[from]; from != l.replica.to && from != l.next.to && !known {
			l.obsolete[from] = backOff{}
			p.maintain()
		}
	case p.hasLease():
	case p.holder == from: // This node knows no holder except the sender, so it names none.
		p.sendMessage(from, rpc.Message{Kind: currentHolder, Epoch: p.epoch})
	default:
		p.nameHolder(from, currentHolder)
	}
}

// successor returns the node that may take over from this holder, if there is one.
func (p *Partition) successor() rpc.Node {
	if p.lease.next.completing {
		return p.lease.next.to // The old replica is revoked by now.
	}
	return p.lease.replica.to
}
