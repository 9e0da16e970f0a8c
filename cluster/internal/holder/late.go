package holder

import (
	"time"

	"weir/internal/timing"
)

// A late peer need not be dead. Linux repeats a lost packet after 200 ms, a CPU limit stops a process for most of 100 ms, and a
// busy node answers late. A call that is repeated elsewhere then counts twice, and adds load. A takeover from a living node loses
// units. So a node collects evidence before it acts on a delay.
//
// The node times the answers to its heartbeats. An answer is late if it took 40 ms, and a timeout if it took 100 ms. But a round
// trip does not show which end has caused the delay. So the node keeps a state for each peer, and derives its own state from all
// of them: if most peers are late, the cause is probably here.
//
//	                   4 late answers in a row,                  4 timeouts, or late for 10 s;
//	                   over at least 300 ms                      see countsAsTimeout
//	a peer     peerQuick ------------------------> peerLate ------------------------------> peerSlow
//	               ^                                  |                                         |
//	               +----------------------------------+-----------------------------------------+
//	                                   a second after the series of late answers
//
//	                   most peers have just been
//	                   late, or owe an answer                    most peers are late or slow
//	this node  selfWell -------------------------> selfStalled <--------------------------> selfLate
//	               ^                                  |                                         |
//	               +----------------------------------+-----------------------------------------+
//	                         most peers answer in time again; those that are only late become quick
//
// A step to the right may skip the middle state. A peer has just been late for 100 ms after a late answer, and owes an
// answer 40 ms after the heartbeat. verdict.go says what follows from the two states.
//
// Both states follow from the evidence and the time. Only beats, answers and pauses of this node change the evidence, so
// a verdict does not depend on how often calls have read one.
//
// The times are those of the default forward timeout, see package timing. The 40, 100 and 300 ms of a peer's state
// double while either node is overloaded. Those of this node's state do not.

// peerState is how a peer answers heartbeats.
type peerState uint8

const (
	peerQuick peerState = iota // peerQuick means that lost packets can explain the peer's late answers, if it has any.
	peerLate                   // peerLate means that the peer keeps answering late. It keeps its partitions, and calls wait for it.
	peerSlow                   // peerSlow means that waiting for the peer costs more than a takeover.
)

// selfState is how this node is doing, to judge by the answers of its peers.
type selfState uint8

const (
	// selfWell means that this node works normally, so it blames a delay on the peer.
	selfWell selfState = iota
	// selfStalled means that this node has probably just stood still, or is cut off. pause.go has the stalls that it sees itself.
	selfStalled
	// selfLate means that this node, or its network, keeps delaying most answers.
	selfLate
)

// suspectsItself reports whether a delay may be this node's own, and so proves nothing about a peer.
func (s selfState) suspectsItself() bool { return s != selfWell }

const (
	minAnswers  = 4           // minAnswers is how many late answers make a peer late. Fewer may be due to lost packets.
	minTimeouts = 4           // minTimeouts is how many timeouts make a late peer slow, for the same reason.
	evidenceFor = time.Second // evidenceFor is how long a series of late answers, or of timeouts, counts after its last one.
)

// lateness is the evidence for a [peerState]. Answers that arrive together count as one, because one stall has held them all up.
type lateness struct {
	// since is when the current series of late answers began, because only a lasting series makes the peer late or slow. It is 0
	// after a quick answer, and while this node is selfLate, which means that most peers are late.
	since int64
	// answers is the number of late answers in that series since this node last stalled. It takes minAnswers to make the peer
	// late.
	answers int
	last    int64 // last is when the latest late answer arrived, or 0 if there is none. It shows which answers arrive together.
	trip    int64 // trip is the round trip of that answer, in nanoseconds. The status and the log report it.

	lateUntil int64 // lateUntil is when the peer becomes quick again.
	// improved is true if an answer has been quick since lateUntil was last extended. A single late answer then no longer extends
	// lateUntil.
	improved bool

	// timeouts is the length of the current series of timeouts, each within evidenceFor of the one before. It takes minTimeouts
	// to make a late peer slow.
	timeouts      int
	timeoutsUntil int64 // timeoutsUntil is when that series stops counting.
}

// state returns the state that the evidence shows.
func (l *lateness) state(now int64) peerState {
	switch {
	case now >= l.lateUntil:
		return peerQuick
	case l.timeouts >= minTimeouts && now < l.timeoutsUntil:
		return peerSlow
	}
	return peerLate
}

// noteTrip adds the round trip of a heartbeat to the evidence. The caller must hold mu.
func (d *Detector) noteTrip(now int64, c *contact, trip int64) {
	l := &c.lateness
	limits := d.limits(c)
	together := now-l.last < int64(timerSlack)
	if trip < int64(limits.Late) {
		l.noteQuick(now, together, d.overloadLimits.Slow)
		return
	}
	d.rest.active = true
	l.noteLate(now, trip, together)
	if l.showsDelay(now, limits.Slow) {
		l.lateUntil = now + int64(evidenceFor)
		l.improved = false
		if d.assessSelf(now) == selfLate { // The delay is probably this node's, so it must not become chronic.
			l.since = 0
		}
	}
	timedOut := !together && trip >= int64(limits.Timeout)
	if d.countsAsTimeout(now, c, timedOut) {
		l.noteTimeout(now)
	}
}

// noteQuick ends the series of late answers, unless the quick answer has arrived together with a late one. That happens
// under a CPU limit, to a heartbeat that was sent just before the peer ran again. The series then goes on, but is cut to
// maxLength, so that it never becomes chronic.
func (l *lateness) noteQuick(now int64, together bool, maxLength time.Duration) {
	switch {
	case !together:
		l.since = 0
		l.improved = true
	case l.since != 0:
		l.since = max(l.since, now-int64(maxLength))
	}
}

// noteLate begins or extends the series of late answers.
func (l *lateness) noteLate(now, trip int64, together bool) {
	switch {
	case l.since == 0:
		l.since, l.answers = now, 1
	case !together:
		l.answers++
	}
	l.last, l.trip = now, trip
}

// showsDelay reports whether the late answer that has just arrived is part of a lasting delay.
func (l *lateness) showsDelay(now int64, minLength time.Duration) bool {
	if l.answers >= minAnswers && now-l.since >= int64(minLength) {
		return true
	}
	// A stall of this node restarts the count, but does not make a late peer quick.
	return l.state(now) != peerQuick && !l.improved
}

// countsAsTimeout reports whether a late answer is evidence that the peer is slow. An answer within the timeout counts
// only if the delay is chronic: all answers have been late for ten seconds. The caller must hold mu.
func (d *Detector) countsAsTimeout(now int64, c *contact, timedOut bool) bool {
	l := &c.lateness
	switch {
	case l.state(now) == peerSlow: // A slow peer stays slow while it is late, or its partitions would go back and forth.
		return true
	case d.ownState.suspectsItself(): // The delay may be this node's.
		return false
	case timedOut:
		return true
	case d.replicas == 0: // No node could take over.
		return false
	case c.activity == overloaded: // The load would follow the partitions to the replicas, and return with them.
		return false
	}
	return l.since != 0 && now-l.since >= int64(timing.Chronic)
}

// noteTimeout begins or extends the series of timeouts.
func (l *lateness) noteTimeout(now int64) {
	if now >= l.timeoutsUntil {
		l.timeouts = 0
	}
	l.timeouts++
	l.timeoutsUntil = now + int64(evidenceFor)
}

// noteOwnStall restarts the count of late answers, because this node may have delayed them itself.
func (l *lateness) noteOwnStall() { l.answers = 0 }

// forget makes a peer quick, unless it is slow. The series keeps its start, or no delay would ever become chronic on a
// machine that stalls every few seconds.
func (l *lateness) forget(now int64) {
	if l.state(now) != peerSlow {
		*l = lateness{since: l.since}
	}
}

// assessSelf returns the state of this node, and changes nothing. The caller must hold mu.
func (d *Detector) assessSelf(now int64) selfState {
	var late, lateRecently, overdue int
	for _, c := range d.living {
		l := &c.lateness
		isLate := l.state(now) != peerQuick
		wasJustLate := l.last != 0 && now-l.last < int64(d.normalLimits.Overdue)
		owesAnswer := c.unanswered != 0 && now-c.unanswered >= int64(d.normalLimits.Late)
		if isLate {
			late++
		}
		if isLate || wasJustLate {
			lateRecently++
		}
		if owesAnswer || wasJustLate {
			overdue++
		}
	}
	half := len(d.living) / 2
	switch {
	case late > half:
		return selfLate
	case lateRecently > half:
		return selfStalled
	case len(d.living) == 1: // If the only peer does not answer at all, either of the two nodes may be cut off.
		return selfWell
	case overdue > half:
		return selfStalled
	}
	return selfWell
}

// reviewSelf updates the state of this node. When the node stops suspecting itself, it forgets the late answers that it
// may have caused. Only beats and answers may call it: otherwise the evidence would depend on the timing of calls.
// The caller must hold mu.
func (d *Detector) reviewSelf(now int64) {
	next := d.assessSelf(now)
	if d.ownState.suspectsItself() && next == selfWell {
		for _, c := range d.contacts {
			c.lateness.forget(now)
		}
	}
	d.ownState = next
}

// SuspectsItself reports whether at the last beat this node itself seemed slow or cut off.
func (d *Detector) SuspectsItself() bool { return d.suspectsItself.Load() }

// SetOverloaded sets whether calls wait long for their turn at this node. The next heartbeats announce that to the peers.
func (d *Detector) SetOverloaded(is bool) { d.overloaded.Store(is) }

// limits returns the limits that apply to a peer now. The caller must hold mu.
func (d *Detector) limits(c *contact) *timing.Limits {
	if d.rest.announced == overloaded || c.activity == overloaded {
		return &d.overloadLimits
	}
	return &d.normalLimits
}
