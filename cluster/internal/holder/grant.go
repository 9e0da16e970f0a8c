package holder

import (
	"time"

	"weir/rpc"
)

// answerTimeout is how long most calls wait for the answer to a grant. grantDue has the exception.
const answerTimeout = 30 * time.Millisecond

// grant is a lease that this node has given to another, which has not answered yet.
type grant struct {
	message rpc.Message // message is the grantLease, which is kept for repeating it.
	// madeAt is when the grant was first sent, on the steady clock. Calls wait for the answer only for a short time from then.
	madeAt int64
	// sending paces the repetitions of the grant.
	sending backOff
}

// grantDue returns until when a call waits for the answer to the grant. Most calls soon go on to the owner, which shows whether
// the owner has failed. If the grant was dropped or has not left yet, a call overtakes it, and the owner passes the call back.
// Such a call waits for up to a forward timeout.
func (p *Partition) grantDue(c *Call) int64 {
	if wasPassedOn := c.Hop > 1; wasPassedOn && p.worthAsking(c, p.holder) {
		return p.grant.madeAt + int64(p.peers.normalLimits.Overdue)
	}
	return p.grant.madeAt + int64(answerTimeout)
}

// maxJournalsSent bounds how often a handover waits until the replica has the journal. A busy partition would otherwise never
// move.
const maxJournalsSent = 4

// handOver grants the lease to the owner, which is the replica by now. It waits until the owner has accepted an offer, this
// node's lease is confirmed, and the remaining changes fit into the grant. An owner that has just failed must wait for holdOff.
func (p *Partition) handOver(owner rpc.Node) {
	l := &p.lease
	if owner == p.takeover.from && p.now < p.takeover.until {
		return
	}
	if !l.wanted {
		if l.askedAt == 0 || p.now-l.askedAt >= int64(retryAfter) {
			l.askedAt = p.now
			p.send(owner, offerLease, 0)
		}
		return
	}
	if !p.confirm() {
		return
	}
	if p.journaling.unreplicated && l.journalsSent < maxJournalsSent {
		l.journalsSent++
		p.replicateJournal()
	}
	s := &l.replica
	if s.stale || s.dirty.exceeds(rpc.MaxWords) {
		p.sendUpdate(s, current)
		return
	}
	// The owner ignores an update that arrives after the grant, so the grant repeats its words.
	p.become(roleGranting)
	p.holder = owner
	p.epoch++
	m := p.nextUpdate(s, grantLease, fullBatch)
	p.grant = grant{m, p.now, firstTry(p.now)}
	s.share = p.peers.flows.send(p.now, s.to, 0, urgent) // A grant takes no share of the window, see flow.go.
	p.sendMessage(s.to, m)
}

// maintainGrant repeats the grant until it is answered. If the new holder is gone, this node takes over, because it is that
// holder's replica.
func (p *Partition) maintainGrant() {
	switch {
	case p.gone(p.holder):
		p.takeOver()
	case p.grant.sending.try(p.now):
		p.sendMessage(p.holder, p.grant.message)
	}
}

// grantedTo reports whether the message shows that its sender has accepted this node's grant.
func (p *Partition) grantedTo(from rpc.Node, m *rpc.Message) bool {
	return p.role == roleGranting && from == p.holder && m.Epoch == p.epoch
}

// endGrant makes this node the replica of the node that has accepted its grant.
func (p *Partition) endGrant() {
	p.become(roleReplica)
	p.copy = copyState{follows: true, checkedAt: p.now}
	p.received, p.learnedAt = 0, p.now
	p.out.HandedOver++
	p.reroute = true
}

func (p *Partition) onGrantAccepted(from rpc.Node, m *rpc.Message) {
	if p.grantedTo(from, m) {
		p.endGrant()
	}
}

// onGrantRefused takes the lease back, in an epoch above that of the refused grant.
func (p *Partition) onGrantRefused(from rpc.Node, m *rpc.Message) {
	if !p.grantedTo(from, m) {
		return
	}
	p.become(roleHolder)
	p.holder = p.peers.self
	p.mergeLocal()
	p.epoch++
	p.lease.wanted, p.lease.askedAt = false, p.now
	p.reroute = true
}

// onOfferLease accepts the holder's offer if this node is the replica, and its own view makes it the owner.
func (p *Partition) onOfferLease(from rpc.Node, m *rpc.Message) {
	if !p.accepts(from, m) {
		return
	}
	p.setHolder(claim{m.Epoch, from})
	if p.role == roleReplica && p.isOwner() {
		p.send(from, offerAccepted, 0)
	}
}

func (p *Partition) onOfferAccepted(from rpc.Node, m *rpc.Message) {
	if p.role == roleHolder && p.lease.replica.to == from && m.Epoch == p.epoch {
		p.lease.wanted = true
		p.maintain()
	}
}

// onGrantLease makes this node the holder if it is the sender's replica and the owner, and can store the last changes. The sender
// becomes the replica. A repeated grant gets the same answer again.
func (p *Partition) onGrantLease(from rpc.Node, m *rpc.Message) {
	sender := claim{m.Epoch, from}
	switch {
	case sender == p.accepted:
		p.sendMessage(from, rpc.Message{Kind: grantAccepted, Epoch: m.Epoch})
	case p.role == roleReplica && p.holder == from && m.Epoch == p.epoch+1 && m.Number > p.received && p.isOwner() && p.store(m):
		p.becomeHolder(m.Epoch)
		p.inheritLoss()
		p.lease.replica = newStream(from)
		p.lease.replica.begun = true
		p.mergeLocal()
		p.accepted = sender
		p.send(from, grantAccepted, 0)
		// The grant may have been under way for long, so this node decides nothing until its
		// sender confirms it.
		p.confirmedAtPause = 0
		p.confirm()
	default:
		// The sender will go on as the holder, so this node must never accept the grant later.
		if !p.hasLease() && m.Epoch > p.epoch {
			p.epoch = m.Epoch
		}
		p.sendMessage(from, rpc.Message{Kind: grantRefused, Epoch: m.Epoch})
	}
}
