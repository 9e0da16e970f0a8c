package holder

import (
	"time"

	"weir/rpc"
)

const (
	checkReplica = 5 * time.Second // checkReplica is how often a replica asks whether its copy is still needed.
	// checkCopy is how often other copies ask. It is shorter, because such copies should be dropped soon.
	checkCopy = 600 * time.Millisecond
	// newsLifetime is how long a node trusts what it has learned about the holder before it searches again. A holder that is not
	// the owner offers the lease more often than that.
	newsLifetime = 300 * time.Millisecond
)

// copyState is what a node keeps while it has a copy of another holder's partition. A lineage is the history of the partition's
// counts, and must always fit the copy's words.
type copyState struct {
	follows   bool   // follows is true if the copy stores the holder's updates. Otherwise the copy is left over.
	replicaBy uint64 // replicaBy is the number of the update that made this copy the replica. It reveals an outdated revocation.
	// checkedAt is when the copy was last written, or the holder was last asked about it, on the steady clock. The node asks some
	// time later whether its copy is still needed.
	checkedAt int64
	merging   offer // merging offers the copy to a holder that may lack its changes. It is zero if no offer is under way.
	// restored is true if the copy has counts from the disk that no holder has merged yet. The node must offer them before it
	// stores an update or drops the copy.
	restored bool

	// mergedInto is the lineage ID of the last holder that has merged this copy, or 0. That holder may replace or drop the copy
	// without another offer.
	mergedInto uint64
	// partial is true while a new copy still lacks its lineage and some of its words. Such a copy is not saved, and its counters
	// are discarded before a merge.
	partial bool
	chunks  assembly   // chunks has the part of a revised lineage that has arrived so far.
	staged  []rpc.Word // staged has the words that belong to that lineage. They reach the table only together with it.
}

// maintainCopy does the periodic work of a node without the lease. It takes over from a dead holder, offers its copy for a merge,
// searches for the holder if it is the owner, and asks whether its copy is still needed.
func (p *Partition) maintainCopy() {
	c := &p.copy
	holderGone := !p.holder.IsZero() && p.gone(p.holder)
	if p.role == roleReplica {
		if p.peers.unreachable(p.holder) {
			p.confirmedAtPause = 0 // The holder has probably chosen another replica by now.
		}
		if holderGone {
			p.takeOver()
			return
		}
		p.confirmReplica()
	}
	if c.restored && !c.merging.exists() && !p.holder.IsZero() && !holderGone {
		p.mergeInto(p.claim())
	}
	if c.merging.exists() && !holderGone {
		p.sendMerge()
	}
	if !holderGone && p.waitsInLine() {
		return
	}
	owner := p.isOwner()
	if owner && p.role != roleReplica && (p.holder.IsZero() || holderGone || p.now-p.learnedAt > int64(newsLifetime)) {
		p.search()
		return
	}
	if p.role == roleNone {
		return
	}
	interval := checkReplica
	if p.role != roleReplica || owner {
		interval = checkCopy
	}
	if p.now-c.checkedAt >= int64(interval) {
		c.checkedAt = p.now
		p.askNeeded(holderGone)
	}
}

// waitsInLine reports whether the rest of this copy, or of its offer, is probably just waiting for the send window. On a narrow
// link hundreds of partitions wait like that, and their questions about the holder would fill the link.
func (p *Partition) waitsInLine() bool {
	c := &p.copy
	isCopied := c.follows && c.partial
	isMerged := c.merging.accepted && !c.merging.overdue(p.now)
	if !isCopied && !isMerged {
		return false
	}
	return p.now-c.checkedAt < int64(checkReplica) && !p.peers.Silent(p.now, p.holder)
}

// askNeeded asks the holder whether this copy is still needed. It asks the owner instead if the holder is unknown or gone, or an
// offer is under way.
func (p *Partition) askNeeded(holderGone bool) {
	to := p.holder
	owner, _ := p.peers.Placement().assigned(p.id)
	if (to.IsZero() || holderGone || p.copy.merging.exists()) && owner != p.peers.self {
		to = owner
	}
	if !to.IsZero() {
		p.send(to, askCopyNeeded, 0)
	}
}

// accepts reports whether the sender of the message is the holder, as far as this node knows. A sender with a worse claim is sent
// the name of the holder. If the sender's claim is better and this node has the lease, this node steps down, and accepts returns
// false.
func (p *Partition) accepts(from rpc.Node, m *rpc.Message) bool {
	sender := claim{m.Epoch, from}
	switch {
	case p.grantedTo(from, m):
		p.endGrant()
		return true
	case !p.hasLease() && from == p.holder && m.Epoch >= p.epoch:
		return true
	case p.holder.IsZero() && m.Epoch >= p.epoch:
		return true
	case !sender.beats(p.claim()):
		p.nameHolder(from, notHolder)
		return false
	case p.hasLease():
		p.stepDown(sender)
		return false
	case p.copy.merging.exists():
		p.mergeInto(sender)
		return false
	}
	return true
}

// nameHolder sends the name of the known holder to another node. The kind is notHolder if that node wrongly believes that it is
// the holder itself, and currentHolder otherwise.
func (p *Partition) nameHolder(to rpc.Node, kind rpc.MessageKind) {
	m := rpc.Message{Kind: kind, Epoch: p.epoch, Node: p.holder}
	if p.holder.IsZero() || p.gone(p.holder) {
		m.Flags |= flagHolderGone
	}
	p.sendMessage(to, m)
}

// onUpdate stores a batch of the holder. If this node has changes that the holder may lack, it offers them first, because the
// update would overwrite them.
func (p *Partition) onUpdate(from rpc.Node, m *rpc.Message) {
	if !p.accepts(from, m) {
		return
	}
	if p.copy.merging.exists() {
		return // The holder repeats the update after the merge.
	}
	before, wasReplica := p.holder, p.role == roleReplica
	p.setHolder(claim{m.Epoch, from})
	if wasReplica && before != from {
		p.nameHolder(before, notHolder) // The former holder would otherwise notice only at its next update.
	}
	switch {
	case p.copy.restored, m.Number > p.received && m.Flags&flagNewCopy != 0 && p.mustOffer(m):
		p.mergeInto(p.claim())
		return
	case m.Number <= p.received:
		return
	case m.Flags&flagNewCopy != 0:
		p.demote()
		if p.peers.Placement().Leaving {
			return
		}
		p.beginCopy()
	}
	if !p.copy.follows || !p.store(m) {
		p.send(from, copyMissing, m.Number)
		return
	}
	if m.Flags&flagReplica != 0 {
		if p.role != roleReplica {
			p.become(roleReplica)
		}
		p.copy.replicaBy = m.Number
	}
	reply := rpc.Message{Kind: updateReceived, Epoch: p.epoch, Number: m.Number}
	if p.isOwner() {
		reply.Flags = flagWantsLease
	}
	p.sendMessage(from, reply)
}

// onRevokeReplica gives up the right to take over, and confirms that to the holder. The copy stays.
func (p *Partition) onRevokeReplica(from rpc.Node, m *rpc.Message) {
	if p.hasLease() {
		p.nameHolder(from, notHolder)
		return
	}
	if p.role != roleNone && p.holder == from {
		// The revocation is outdated: this node has become the replica again.
		if m.Epoch < p.epoch || m.Number <= p.copy.replicaBy {
			return
		}
		p.become(roleCopy)
		p.received = max(p.received, m.Number)
	}
	p.sendMessage(from, rpc.Message{Kind: replicaRevoked, Epoch: m.Epoch, Number: m.Number})
}

// onDropCopy deletes this node's copy at the holder's order, unless the copy may have changes that the holder has not merged.
func (p *Partition) onDropCopy(from rpc.Node, m *rpc.Message) {
	sender := claim{m.Epoch, from}
	switch {
	case p.hasLease() || from != p.holder && !sender.beats(p.claim()):
		p.nameHolder(from, notHolder)
		return
	case p.copy.merging.exists() || p.copy.restored || from == p.holder && (m.Epoch < p.epoch || m.Number <= p.received):
		return
	case p.mustOffer(m):
		p.mergeInto(sender)
		return
	}
	p.drop()
	p.epoch, p.holder, p.received = max(p.epoch, m.Epoch), from, m.Number
	p.send(from, copyDropped, m.Number)
}

// drop deletes this node's copy.
func (p *Partition) drop() {
	p.become(roleNone)
	p.clear()
}

// onNotHolder handles the claim that another node is the holder. This node steps down if that claim is better. If the named
// holder is gone, this node outbids its epoch instead.
func (p *Partition) onNotHolder(from rpc.Node, m *rpc.Message) {
	named := claim{m.Epoch, m.Node}
	switch {
	case m.Node == p.peers.self:
		if p.role == roleHolder { // The sender knows this holder by a higher epoch.
			p.epoch = max(p.epoch, m.Epoch)
		}
	case !p.hasLease():
		p.onCurrentHolder(from, m)
	case !named.beats(p.claim()):
	case m.Flags&flagHolderGone != 0 && (m.Node.IsZero() || p.gone(m.Node)):
		if p.role == roleHolder {
			p.epoch = m.Epoch + 1
		}
	default:
		p.stepDown(named)
	}
}

// onCurrentHolder handles news of the holder, which may also answer a replica's inquiry.
func (p *Partition) onCurrentHolder(from rpc.Node, m *rpc.Message) {
	named := claim{m.Epoch, m.Node}
	switch {
	case p.hasLease() || m.Node == p.peers.self || m.Epoch < p.epoch:
	case p.role == roleReplica && p.inquiry.answeredBy(m) && m.Node == p.holder:
		p.copy.checkedAt, p.learnedAt, p.inquiry.number = p.now, p.now, 0
		if m.Flags&flagReplica != 0 {
			p.confirmedAtPause = p.inquiry.pauses
		} else {
			p.become(roleCopy)
		}
	case m.Node.IsZero():
		if p.canTakeOver() && from == p.holder {
			p.askHolder()
		}
	case p.copy.merging.exists():
		if m.Node != p.copy.merging.to {
			p.mergeInto(named)
		}
	default:
		p.copy.checkedAt = p.now
		p.learnHolder(named)
	}
}
