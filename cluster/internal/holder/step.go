package holder

import (
	"math"

	"weir/rpc"
)

// maxEpoch is far above any real epoch. Messages above it are ignored, so that epochs never
// overflow.
const maxEpoch = 1 << 62

// beginStep begins a step, which ends with endStep. In between, the partition appends to a copy of the caller's Out. Keeping the
// pointer instead would move that Out to the heap, at the cost of an allocation for each call.
func (p *Partition) beginStep(now int64, out *Out) { p.now, p.out = now, *out }

// endStep routes the waiting calls again if the partition has changed, and updates the caller's
// Out.
func (p *Partition) endStep(out *Out) {
	for p.reroute {
		p.reroute = false
		p.routeWaiting(true)
	}
	p.reviewUnheld()
	*out, p.out = p.out, Out{}
}

// handlers has the method that handles each kind of message.
var handlers = [lastKind]func(p *Partition, from rpc.Node, m *rpc.Message){
	update:          (*Partition).onUpdate,
	revokeReplica:   (*Partition).onRevokeReplica,
	dropCopy:        (*Partition).onDropCopy,
	offerLease:      (*Partition).onOfferLease,
	grantLease:      (*Partition).onGrantLease,
	askStillHolder:  (*Partition).onAskStillHolder,
	updateReceived:  (*Partition).onUpdateReceived,
	copyMissing:     (*Partition).onCopyMissing,
	replicaRevoked:  (*Partition).onReplicaRevoked,
	copyDropped:     (*Partition).onCopyDropped,
	offerAccepted:   (*Partition).onOfferAccepted,
	grantAccepted:   (*Partition).onGrantAccepted,
	grantRefused:    (*Partition).onGrantRefused,
	stillHolder:     (*Partition).onStillHolder,
	askCopyNeeded:   (*Partition).onAskCopyNeeded,
	notHolder:       (*Partition).onNotHolder,
	currentHolder:   (*Partition).onCurrentHolder,
	mergeCounts:     (*Partition).onMergeCounts,
	mergeReceived:   (*Partition).onMergeReceived,
	askStatus:       (*Partition).onAskStatus,
	statusReply:     (*Partition).onStatusReply,
	askCounts:       (*Partition).onAskCounts,
	suggestTakeover: (*Partition).onSuggestTakeover,
}

// Receive handles a message about this partition, that is, one for which [AboutPartition] is true.
func (p *Partition) Receive(now int64, from rpc.Node, m *rpc.Message, out *Out) {
	if !AboutPartition(m) || m.Epoch > maxEpoch {
		return
	}
	p.beginStep(now, out)
	handlers[m.Kind](p, from, m)
	p.endStep(out)
}

// Tick does everything that is due. Call it every [Beat], and more often while Busy. It need not
// be called before IdleUntil.
func (p *Partition) Tick(now int64, out *Out) {
	p.beginStep(now, out)
	p.ticking = true
	p.maintain()
	p.ticking = false
	if len(p.waiting) > 0 {
		p.routeWaiting(false)
	}
	p.endStep(out)
}

// Busy reports whether the partition has work in progress that should not wait for the next beat.
func (p *Partition) Busy() bool {
	return len(p.waiting) > 0 || p.role == roleGranting || p.role == roleRecovering || p.survey.number != 0 ||
		p.lease.next.exists() || p.copy.merging.exists() || p.role == roleHolder && p.inquiry.number != 0
}

// IdleUntil returns the time before which Tick has nothing to do, unless a message, a decision or another [Situation] changes
// that. It returns 0 if there may be something to do now.
//
// A node has a thousand partitions, most of them idle, and ticking them all with each beat would waste CPU time. The price is
// that the conditions here must mirror maintain: any work that maintain gains needs a condition here, or it is left undone.
func (p *Partition) IdleUntil() int64 {
	hasCountsToOffer := p.local != nil || p.copy.restored
	leaseMustMove := p.isOwner() != (p.role == roleHolder)
	if p.Busy() || hasCountsToOffer || leaseMustMove || p.situation != p.peers.situationWithoutPauses() {
		return 0
	}
	switch {
	case p.role == roleNone:
		return math.MaxInt64
	case p.role == roleReplica && p.replicaIsIdle():
		return p.copy.checkedAt + int64(checkReplica)
	case p.role == roleHolder && p.holderIsIdle():
		return math.MaxInt64
	}
	return 0
}

// replicaIsIdle reports whether maintainCopy has nothing to do for this replica before its next regular question to the holder.
func (p *Partition) replicaIsIdle() bool {
	if p.peers.unreachable(p.holder) { // Each tick withdraws the holder's confirmation.
		return false
	}
	isConfirmed := p.confirmedAtPause == p.peers.pauses.Load()
	return isConfirmed && p.peers.inView(p.holder) // A holder outside the view can become gone just by silence.
}

// holderIsIdle reports whether maintain has nothing to do for this holder.
func (p *Partition) holderIsIdle() bool {
	if p.contested { // A tick must end the degraded answers.
		return false
	}
	if p.journaling.unreplicated && p.peers.missesMembers() { // The journal becomes due just by time.
		return false
	}
	if awaitsOtherCopies := len(p.lease.obsolete) > 0 || len(p.lease.arrivals) > 0; awaitsOtherCopies {
		return false
	}
	want, owns := p.replicaPlace()
	replica := &p.lease.replica
	if isInPlace := owns && replica.to == want && replica.revocation == 0; !isInPlace {
		return false
	}
	if want.IsZero() {
		return true
	}
	return !replica.lags() && replica.inFlight == 0 && p.peers.inView(want)
}

// maintain does everything that is due in the present role.
func (p *Partition) maintain() {
	if p.survey.number != 0 && p.now-p.survey.reviewedAt >= int64(p.peers.RelayTimeout()) {
		p.endSurvey()
	}
	if s := p.peers.situationWithoutPauses(); s != p.situation {
		p.situation, p.stableSince = s, p.now
		p.searching = backOff{}
		for _, s := range []*stream{&p.lease.replica, &p.lease.next, &p.copy.merging.stream, &p.localStream.stream} {
			s.hurry()
		}
	}
	p.reviewLost()
	p.reviewContest()
	p.answerMerged()
	if p.role == roleHolder {
		p.mergeLocal()
	} else {
		p.sendLocal()
	}
	switch p.role {
	case roleHolder:
		p.maintainLease()
	case roleGranting:
		p.maintainGrant()
	case roleRecovering:
		p.maintainRecovery()
	default:
		p.maintainCopy()
	}
}
