package holder

import "weir/rpc"

// inquiry is the question whether this node still is the holder or the replica. A node that was paused cannot know that, because
// another node may have taken over. So a holder asks its replica before it decides anything, and a replica asks its holder before
// it takes over. Without an answer, either one asks all nodes in a survey.
type inquiry struct {
	number uint64 // number identifies the open question, and the answer repeats it. It is 0 if no question is open.
	pauses uint64 // pauses is this node's count of pauses when it asked. A later pause outdates the answer.
	// backOff paces the repetitions of the question.
	backOff
}

func (i *inquiry) answeredBy(m *rpc.Message) bool { return m.Number == i.number && i.number != 0 }

// inquire sends the question to another node, unless the previous question may still be answered and no pause has outdated it.
func (p *Partition) inquire(to rpc.Node, kind rpc.MessageKind) {
	i, pauses := &p.inquiry, p.peers.CountPauses(p.now)
	if i.number == 0 || i.pauses != pauses {
		*i = inquiry{pauses: pauses}
	}
	if i.try(p.now) {
		i.number = p.nextNumber()
		p.send(to, kind, i.number)
	}
}

// confirm reports whether this holder can be sure that no other node has taken over. If it cannot, confirm asks the replica, or
// starts a survey if there is no living replica.
func (p *Partition) confirm() bool {
	pauses := p.peers.CountPauses(p.now)
	successor := p.successor()
	switch {
	case p.confirmedAtPause == pauses:
		return true
	case p.inquiry.number != 0 && p.inquiry.pauses == pauses || p.survey.number != 0:
	case !successor.IsZero() && !p.gone(successor):
		p.inquire(successor, askStillHolder)
	default:
		p.inquiry.pauses = pauses
		p.startSurvey()
		return p.role == roleHolder && p.confirmedAtPause == pauses
	}
	return false
}

// confirmLease notes that no other node had taken over when this node sent its question, and releases the waiting calls.
func (p *Partition) confirmLease() {
	p.inquiry.number = 0
	p.confirmedAtPause = p.inquiry.pauses
	p.mergeLocal()
	p.reroute = true
}

// confirmReplica asks the holder whether this node still is the replica, unless that was confirmed after this node's last pause.
func (p *Partition) confirmReplica() {
	if p.confirmedAtPause != p.peers.CountPauses(p.now) {
		p.inquire(p.holder, askCopyNeeded)
	}
}

func (p *Partition) onStillHolder(_ rpc.Node, m *rpc.Message) {
	if p.role == roleHolder && p.inquiry.answeredBy(m) {
		p.confirmLease()
	}
}

// onAskStillHolder answers a holder that was paused, or has just accepted a grant. Only a node whose copy follows that holder
// confirms its lease.
func (p *Partition) onAskStillHolder(from rpc.Node, m *rpc.Message) {
	p.onGrantAccepted(from, m) // The question shows that the sender has accepted any pending grant.
	sender := claim{m.Epoch, from}
	switch {
	case p.role == roleReplica && p.confirmedAtPause != 0 && p.confirmedAtPause != p.peers.CountPauses(p.now):
		// This node was paused as well, and cannot know the answer. The holder will ask all nodes.
	case p.copy.follows && p.holder == from && p.epoch <= m.Epoch:
		p.sendMessage(from, rpc.Message{Kind: stillHolder, Epoch: m.Epoch, Number: m.Number})
	case p.claim().beats(sender):
		p.nameHolder(from, notHolder)
	default:
		p.sendMessage(from, rpc.Message{Kind: copyMissing, Epoch: m.Epoch, Number: m.Number})
	}
}

// endSurveyAsHolder ends the survey of a holder that was paused. If another node has taken over, this node steps down. It stays
// the holder if other nodes have answered and none of them has taken over, or if no other node can be reached. Less than three
// seconds of silence prove nothing, so the survey then goes on, and this node decides nothing meanwhile.
func (p *Partition) endSurveyAsHolder(s *survey, f *findings) {
	switch {
	case !f.holder.node.IsZero() && f.holder.beats(p.claim()):
		p.stepDown(f.holder)
		return
	case f.replica.epoch > p.epoch && f.replica.epoch >= f.latest.epoch:
		// The node that took over has not answered, but its replica has. If that node is gone,
		// its replica takes over.
		p.suggest(f, s)
		p.stepDown(f.replica)
		return
	case f.latest.epoch > p.epoch && p.isPeer(f.latest.node):
		p.stepDown(f.latest)
		return
	}
	for n := range s.awaited {
		if !p.gone(n) && !p.peers.unreachable(n) && (len(s.found) == 0 || !p.peers.Silent(p.now, n)) {
			p.continueSurvey(s)
			return
		}
	}
	p.epoch = max(p.epoch, f.latest.epoch)
	p.degradeNext = len(s.found) == 0 && len(p.peers.Placement().Others) > 0
	p.confirmLease()
}

// endSurveyAsReplica ends the survey of a replica that was paused. The replica takes over only if its holder is out of reach, all
// other nodes have answered, and none of them is the holder or a replica with at least this epoch.
func (p *Partition) endSurveyAsReplica(s *survey, f *findings) {
	holderFound := !f.holder.node.IsZero() && (f.holder.node == p.holder || f.holder.beats(p.claim()))
	replicaFound := !f.replica.node.IsZero() && f.replica.epoch >= p.epoch
	if holderFound || replicaFound {
		if p.role == roleGranting {
			p.endGrant()
		}
		if holderFound {
			p.learnHolder(claim{max(p.epoch, f.holder.epoch), f.holder.node})
		} else {
			p.demote() // A holder that returns then learns that it has no replica.
			p.suggested, p.suggestedAt = f.replica.node, p.now
			p.suggest(f, s)
		}
		p.reroute = true
		return
	}
	for n := range s.awaited {
		if !p.gone(n) && !((n == p.holder || len(s.found) > 0) && p.peers.unreachable(n)) {
			p.awaitSlowNodes(s)
			return
		}
	}
	p.confirmedAtPause = s.pauses
	if p.gone(p.holder) || p.peers.Silent(p.now, p.holder) {
		waited := len(p.waiting) > 0
		p.takeOver()
		p.degradeNext = waited
	}
}
