package holder

import (
	"time"

	"weir/leaky"
	"weir/rpc"
)

const (
	// surveyPause is the shortest time between two surveys of a partition, whatever starts them.
	surveyPause = 10 * time.Millisecond
	// longestSurvey bounds the age of the answers on which a node opens a partition or takes it over.
	longestSurvey = unreachableAfter
	// joiningFor is how long an owner leaves a partition without a holder because joining members may become its owner. New views
	// do not extend that time, or a member that keeps restarting would hold up the others.
	joiningFor = 2 * time.Second
)

// survey is a search for the holder, which asks all nodes that may have the partition. The searching node reviews the answers
// after each [Detector.RelayTimeout]. If they are not conclusive, the survey keeps them and goes on, but calls stop waiting for
// it.
type survey struct {
	// number identifies the survey, and the answers repeat it. It is 0 if no survey is under way.
	number uint64
	// pauses is this node's count of pauses when the survey began. The answers confirm a replica's role only until a further
	// pause.
	pauses uint64
	// known is the claim of the known holder when the survey began. If a better one has turned up since, this node does not open
	// the partition.
	known claim
	// startedAt is when the survey began, on the steady clock. It bounds how long the survey waits for slow nodes.
	startedAt int64
	// reviewedAt is when this node last looked at the answers. The next review is due a RelayTimeout later.
	reviewedAt int64
	// endedAt is when the last survey ended. It is 0 before the first one, and while one is under way. The next survey waits for
	// surveyPause.
	endedAt int64
	// asking paces the repetitions of the question.
	asking backOff
	// awaited has the nodes that have not answered yet.
	awaited map[rpc.Node]bool
	// found has the answers of the other nodes.
	found map[rpc.Node]finding
	// noRoute is true if an answer has named a holder that this node cannot send to yet. The survey is then incomplete, so this
	// node must not open the partition.
	noRoute bool
	// mayOpen is true if this node was responsible for opening the partition when the survey began, and has not given way to a
	// rival in onAskStatus since. Opening makes a node the holder of a partition that has none, which only one node may do.
	mayOpen bool
}

// finding is the answer of one node to a survey.
type finding struct {
	role     role     // role says whether the answering node has the lease, is the replica, or has another copy or none.
	epoch    uint64   // epoch is the highest generation of the partition's lease that the answering node knows.
	holder   rpc.Node // holder is the holder that the answering node knows, or zero.
	replaced bool     // replaced is true if that holder has started again since. It is then dead, so the survey does not ask it.
}

// search lets the owner look for the holder while no call needs it. It backs off, and asks only the last known holder if that
// still answers. Each node owns many partitions, and every view changes the owners, so surveys of all nodes would keep a large
// cluster busy.
func (p *Partition) search() {
	if p.survey.number != 0 || p.awaitsJoining() || !p.searching.try(p.now) {
		return
	}
	if p.holderAnswers() {
		p.beginSurvey(nil) // The others are asked only if that node is no longer the holder.
		return
	}
	p.startSurvey()
}

// awaitsJoining reports whether the owner should postpone its search, because it knows nothing of the partition and joining
// members will probably change the owner. If nodes start together, each would otherwise open all partitions before it sees that
// the others are active. A node with a copy does not wait: if a member failed during the wait, the copy could no longer be
// trusted to be the latest, and the partition would open with degraded answers.
func (p *Partition) awaitsJoining() bool {
	isUnknown := p.role == roleNone && p.holder.IsZero()
	if !isUnknown || !p.peers.Placement().has(Joining) {
		return false
	}
	return p.unheldSince == 0 || p.now-p.unheldSince < int64(joiningFor)
}

// holderAnswers reports whether the last known holder is a member that still sends.
func (p *Partition) holderAnswers() bool {
	return p.isPeer(p.holder) && p.peers.inView(p.holder) && !p.peers.Silent(p.now, p.holder)
}

// startSurvey asks all nodes that may have the partition, unless a survey is under way or has just ended.
func (p *Partition) startSurvey() {
	if p.survey.number == 0 {
		p.beginSurvey(p.peers.possibleHolders(p.now))
	}
}

// beginSurvey asks the given nodes and the last known holder, unless a survey has ended within surveyPause.
func (p *Partition) beginSurvey(nodes []rpc.Node) {
	s := &p.survey
	if s.endedAt != 0 && p.now-s.endedAt < int64(surveyPause) {
		return
	}
	*s = survey{
		number: p.nextNumber(), pauses: p.peers.CountPauses(p.now), known: p.claim(),
		startedAt: p.now, reviewedAt: p.now, asking: firstTry(p.now),
		awaited: make(map[rpc.Node]bool), found: make(map[rpc.Node]finding), mayOpen: p.role <= roleCopy && p.shouldOpen(),
	}
	for _, n := range nodes {
		s.awaited[n] = true
	}
	if n := p.holder; p.isPeer(n) {
		s.awaited[n] = true
	}
	p.askAwaited()
	if !p.expectsAnswer(s) {
		p.endSurvey()
	}
}

// expectsAnswer reports whether the survey awaits a node that is neither silent nor gone.
func (p *Partition) expectsAnswer(s *survey) bool {
	for n := range s.awaited {
		if !p.peers.Silent(p.now, n) && !p.gone(n) {
			return true
		}
	}
	return false
}

// continueSurvey resumes a survey that endSurvey has just ended, so that late answers still count.
func (p *Partition) continueSurvey(s *survey) {
	p.survey = *s
	p.survey.reviewedAt = p.now
	if p.survey.asking.try(p.now) {
		p.askAwaited()
	}
}

// awaitSlowNodes continues a survey whose answers are not conclusive, if further answers may come in time.
func (p *Partition) awaitSlowNodes(s *survey) {
	if p.expectsAnswer(s) && p.now-s.startedAt < int64(longestSurvey) {
		p.continueSurvey(s)
	}
}

// awaitNewMembers asks the possible holders that the survey has not asked yet, such as members that have joined meanwhile.
func (p *Partition) awaitNewMembers(s *survey) {
	for _, n := range p.peers.possibleHolders(p.now) {
		if _, answered := s.found[n]; !answered && !s.awaited[n] {
			s.awaited[n] = true
			p.askStatusOf(n, s)
		}
	}
}

// askAwaited asks all nodes that have not answered the survey.
func (p *Partition) askAwaited() {
	for _, n := range inOrder(p.survey.awaited) {
		p.askStatusOf(n, &p.survey)
	}
}

func (p *Partition) askStatusOf(n rpc.Node, s *survey) {
	m := rpc.Message{Kind: askStatus, Number: s.number}
	if s.mayOpen {
		m.Flags = flagMayOpen
	}
	p.sendMessage(n, m)
}

// onAskStatus answers a survey with this node's role and the holder that it knows. The answer also reports whether the cluster
// has lost a member, so that a node that finds no copy knows whether counts are lost.
//
// While views differ, two owners may survey each other. Both would open the partition, each relying on an answer that is outdated
// by then. So the owner with the higher name answers only after its own survey, and the other one gives way.
func (p *Partition) onAskStatus(from rpc.Node, m *rpc.Message) {
	if rivals := p.survey.mayOpen && m.Flags&flagMayOpen != 0; rivals {
		if p.isOwner() && p.peers.self.Name > from.Name {
			return
		}
		p.survey.mayOpen = false
	}
	reply := rpc.Message{Kind: statusReply, Number: m.Number, Epoch: p.epoch, Node: p.holder, Flags: uint8(p.role)}
	if p.peers.replaced(p.holder) {
		reply.Flags |= flagReplaced
	}
	reply.Stamp = p.breakStamp()
	p.sendMessage(from, reply)
}

// breakStamp returns the stamp by which the answer to a survey reports that the cluster has lost a member. It is zero if this node
// knows of no such loss. The stamp describes no lineage: Lineage is 1 only so that package rpc sends it. Clock is the time of the
// loss, which package rpc converts to the receiver's clock, and Number is how long the lost counts would last.
func (p *Partition) breakStamp() rpc.Stamp {
	at := p.clock()
	since, ok := p.brokenSince(at)
	if !ok {
		return rpc.Stamp{}
	}
	return rpc.Stamp{Lineage: 1, Clock: leaky.Word(since), Number: uint64(p.countsEnd(at) - at)}
}

// readBreakStamp notes the loss that another node's breakStamp reports, if there is one.
func (p *Partition) readBreakStamp(s *rpc.Stamp) {
	if s.Lineage == 0 {
		return
	}
	ago := p.clock() - int64(s.Clock)
	countsLast := int64(min(s.Number, uint64(2*leaky.MaxWindow)))
	p.peers.learnBreak(p.now-ago, p.now+countsLast)
}

// onStatusReply handles the answer to a survey, or to askHolder. A survey ends early if a node without the lease finds a node
// with it.
func (p *Partition) onStatusReply(from rpc.Node, m *rpc.Message) {
	f := finding{role(m.Flags &^ flagReplaced), m.Epoch, m.Node, m.Flags&flagReplaced != 0}
	p.readBreakStamp(&m.Stamp)
	if p.leaseQuery != 0 && m.Number == p.leaseQuery {
		p.leaseQuery = 0
		p.onLeaseQueryReply(from, f)
		return
	}
	s := &p.survey
	if s.number == 0 || m.Number != s.number || !s.awaited[from] {
		return
	}
	delete(s.awaited, from)
	s.found[from] = f
	// The holder that the answer names must be asked too, even if it is not in this node's view
	// yet.
	if _, answered := s.found[f.holder]; !answered && !s.awaited[f.holder] && !f.replaced && p.isPeer(f.holder) {
		if p.peers.hasRoute(f.holder) {
			s.awaited[f.holder] = true
			p.askStatusOf(f.holder, s)
		} else {
			s.noRoute = true
		}
	}
	if len(s.awaited) == 0 || f.role >= roleRecovering && p.role != roleHolder {
		p.endSurvey()
	}
}

// findings sums up the answers to a survey. A claim is a node with the epoch of its lease, and the highest epoch is the best.
type findings struct {
	holder claim // holder is the best claim among the nodes with a lease, or zero.
	// replica has the node and epoch of the best replica, or is zero. That node is asked to take over if there is no holder.
	replica claim
	// latest is the best claim that any node knows. Its node is zero if that has restarted, or only the epoch is known. A
	// partition opens in the next epoch.
	latest claim
	// copies is true if some node has a copy that must not take over. Such copies are collected before the partition opens.
	copies  bool
	granted bool // granted is true if a node is granting the lease to this one. This node then just waits for the grant.
}

// sumUp summarizes the answers. epoch is the highest epoch that this node knows itself.
func (s *survey) sumUp(self rpc.Node, epoch uint64) *findings {
	f := &findings{latest: claim{epoch: epoch}}
	for n, a := range s.found {
		named := claim{a.epoch, a.holder}
		if a.replaced {
			named.node = rpc.Node{}
		}
		if named.beats(f.latest) {
			f.latest = named
		}
		switch {
		case a.role >= roleRecovering && a.holder == self:
			f.granted = true
		case a.role >= roleRecovering:
			f.holder = f.holder.orBetter(claim{a.epoch, a.holder})
		case a.role == roleReplica:
			f.replica = f.replica.orBetter(claim{a.epoch, n})
		case a.role == roleCopy:
			f.copies = true
		}
	}
	return f
}

// orBetter returns b if a is empty or b beats it, else a.
func (a claim) orBetter(b claim) claim {
	if a.node.IsZero() || b.beats(a) {
		return b
	}
	return a
}

// endSurvey acts on the answers. In order of preference, it follows a node with the lease, has a replica take over, recovers the
// partition from other copies, or opens it. A node that has not answered may be the holder, so the last two need the answers of
// all nodes.
func (p *Partition) endSurvey() {
	s := p.survey
	p.survey = survey{endedAt: p.now}
	f := s.sumUp(p.peers.self, p.epoch)
	switch {
	case p.role == roleHolder:
		p.endSurveyAsHolder(&s, f)
		return
	case p.canTakeOver() && p.confirmedAtPause != s.pauses && s.startedAt >= p.canTakeOverSince:
		// A survey that began before this node was the replica cannot confirm that role.
		p.endSurveyAsReplica(&s, f)
		return
	}
	if len(s.awaited) == 0 && f.holder.node.IsZero() && !f.granted {
		p.awaitNewMembers(&s)
	}
	complete := len(s.awaited) == 0 && !s.noRoute
	switch {
	case p.hasLease():
	case !f.holder.node.IsZero() && (p.holder.IsZero() || f.holder.node == p.holder || f.holder.beats(p.claim())):
		if p.copy.merging.exists() && p.copy.merging.to != f.holder.node {
			p.mergeInto(f.holder)
		} else {
			p.learnHolder(claim{max(p.epoch, f.holder.epoch), f.holder.node})
		}
	case f.granted:
	case !f.holder.node.IsZero():
		// This node knows a better claim, which has not reached that holder yet. The holder can
		// decide calls until then.
		p.suggested, p.suggestedAt = f.holder.node, p.now
	case p.canTakeOver() && p.epoch >= f.replica.epoch:
		p.askHolder()
	case !f.replica.node.IsZero():
		p.suggested, p.suggestedAt = f.replica.node, p.now
		p.suggest(f, &s)
	case !complete && p.peers.hasRoute(f.latest.node) && p.isPeer(f.latest.node):
		// The holder that others named has not answered. If it does not know this node yet, it
		// cannot send to it, but it can answer a call.
		p.learnHolder(f.latest)
		p.awaitSlowNodes(&s)
	case !complete:
		p.awaitSlowNodes(&s)
		if p.survey.number != 0 {
			return // The calls keep waiting until their time is up.
		}
	case !s.mayOpen || !p.shouldOpen():
	case p.claim().beats(s.known): // A holder has turned up meanwhile, so the next survey asks it.
	case p.isOutdated(&s, f.latest):
		p.learnHolder(f.latest)
	case f.copies:
		p.recoverFrom(s.found, f.latest.epoch+1)
		return
	default:
		// The partition had a holder that left before this node saw it active.
		if f.latest.epoch > 0 && !p.peers.HasBroken() {
			p.peers.learnBreak(p.now, 0)
		}
		p.open(f.latest.epoch + 1)
	}
	p.reroute = true
}

// isOutdated reports whether a node may have got the lease after it answered. That is the case if another answer names it as the
// holder, in an epoch that neither it nor this node knew. The next survey asks it again.
func (p *Partition) isOutdated(s *survey, latest claim) bool {
	own, answered := s.found[latest.node]
	return answered && latest.epoch > max(own.epoch, p.epoch)
}

// shouldOpen reports whether this node must open the partition if no node holds it.
func (p *Partition) shouldOpen() bool { return p.isOwner() || p.leavesLast() }

// leavesLast reports whether this node is leaving a cluster in which no other node can hold partitions.
func (p *Partition) leavesLast() bool {
	return p.peers.Placement().Leaving && len(p.peers.possibleHolders(p.now)) == 0
}

// suggest asks the best replica that a survey has found to take over.
func (p *Partition) suggest(f *findings, s *survey) {
	to := f.replica.node
	p.sendMessage(to, rpc.Message{Kind: suggestTakeover, Epoch: f.replica.epoch, Node: s.found[to].holder})
}

func (p *Partition) onSuggestTakeover(_ rpc.Node, m *rpc.Message) {
	switch {
	case !p.canTakeOver() || p.holder != m.Node || m.Epoch != p.epoch:
	case p.gone(p.holder) || p.peers.Silent(p.now, p.holder):
		p.takeOver()
	default:
		p.askHolder()
	}
}

// askHolder asks the holder of this replica whether it really has the lease, because other nodes have found no holder.
func (p *Partition) askHolder() {
	if p.leaseQuery == 0 {
		p.leaseQuerying = backOff{}
	}
	if !p.leaseQuerying.try(p.now) {
		return
	}
	p.leaseQuery = p.nextNumber()
	p.sendMessage(p.holder, rpc.Message{Kind: askStatus, Number: p.leaseQuery})
}

// onLeaseQueryReply handles the answer to askHolder. If that node is not the holder and knows no
// other, this replica takes over.
func (p *Partition) onLeaseQueryReply(from rpc.Node, f finding) {
	switch {
	case !p.canTakeOver() || from != p.holder || f.role >= roleRecovering:
	case f.holder != from && !f.replaced && p.isPeer(f.holder):
		p.learnHolder(claim{f.epoch, f.holder})
	default:
		p.epoch = max(p.epoch, f.epoch)
		p.takeOver()
	}
}
