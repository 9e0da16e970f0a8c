package holder

import (
	"time"

	"weir/internal/timing"
	"weir/rpc"
)

// Late is not dead. Linux repeats a lost packet after 200 ms, a CPU limit stops a process for most of 100 ms, and a
// busy node answers late. A call that is repeated elsewhere then counts twice, and adds load. So a node gives up on
// a peer only if that is
//
//   - silent: no frame has arrived on any connection, and its heartbeat is overdue by the forward timeout;
//   - slow: all its answers have been late for three forward timeouts, while this node and most others did well, and
//     several have missed that timeout. A takeover from a living node loses units, so a delay within the timeout must
//     last for [timing.Chronic]. A slow peer stays slow while it is late;
//   - or deaf: it sends, but has answered no heartbeat for seven forward timeouts.
//
// Time in which this node did not run is no silence of a peer, and several late answers must follow it before a peer is
// slow. While either node is overloaded, a peer may be silent or slow for twice as long. Package timing derives these limits.

const (
	slowEvents = 4 // fewer may be lost packets
)

// lateness describes the late answers of a peer to heartbeats.
type lateness struct {
	since     int64 // when the first of an unbroken series arrived; 0 after a quick answer, and while most peers stay late
	events    int   // in that series, since this node last stalled; answers that arrive together are one
	last      int64 // when the latest arrived
	trip      int64 // how long that one took
	lateUntil int64
	improved  bool // an answer has been quick since the peer was last found to stay late

	timeouts    int   // events that have missed the forward timeout, or count as such; each within slowFor of the one before
	timeoutsEnd int64 // when they stop counting
}

// SetOverloaded says whether calls wait long for their turn at this node. Its next heartbeats tell the others.
func (d *Detector) SetOverloaded(is bool) { d.overloaded.Store(is) }

// limits returns the limits that apply to a peer now. The caller must hold mu.
func (d *Detector) limits(c *contact) *timing.Limits {
	if d.rest.said == overloaded || c.activity == overloaded {
		return &d.busy
	}
	return &d.calm
}

// noteTrip notes how long the answer to a heartbeat took. The answers that one stall has held up arrive together, so
// they make no peer slow. The caller must hold mu.
func (d *Detector) noteTrip(now int64, c *contact, trip int64) {
	l := &c.lateness
	together := now-l.last < int64(timerSlack)
	if trip < int64(d.limits(c).Late) {
		if !together { // else the heartbeat was only sent at the end of the same stall
			l.since = 0
			l.improved = true
		}
		if l.since != 0 { // the series goes on, but is not chronic: a CPU limit lets some answers be quick
			l.since = max(l.since, now-int64(d.busy.Slow))
		}
		return
	}
	d.rest.stirred = true
	switch {
	case l.since == 0:
		l.since, l.events = now, 1
	case !together:
		l.events++
	}
	l.last, l.trip = now, trip
	isProven := l.events >= slowEvents && now-l.since >= int64(d.limits(c).Slow)
	isStill := c.staysLate(now) && !l.improved // a stall of this node does not make it quick
	if isProven || isStill {
		l.lateUntil = now + int64(slowFor)
		l.improved = false
		if d.mostStayLate(now) { // the delay is probably this node's, so it must not become chronic
			l.since = 0
		}
	}
	timedOut := !together && trip >= int64(d.limits(c).Timeout)
	switch {
	case c.staysSlow(now): // else its partitions go back and forth, and lose units each time
		l.noteTimeout(now)
	case d.suspects: // the delay may be this node's
	case timedOut:
		l.noteTimeout(now)
	case d.replicas == 0: // no node could take over
	case c.isChronic(now):
		l.noteTimeout(now)
	}
}

// isChronic reports whether all answers of the peer have been late for [timing.Chronic]. Overload does not count: it
// would follow the partitions to the replica, and return with them.
func (c *contact) isChronic(now int64) bool {
	if c.lateness.since == 0 || c.activity == overloaded {
		return false
	}
	return now-c.lateness.since >= int64(timing.Chronic)
}

func (l *lateness) noteTimeout(now int64) {
	if now >= l.timeoutsEnd {
		l.timeouts = 0
	}
	l.timeouts++
	l.timeoutsEnd = now + int64(slowFor)
}

// keepsTimingOut reports whether the peer has missed the forward timeout more often than lost packets explain.
func (l *lateness) keepsTimingOut(now int64) bool {
	return l.timeouts >= slowEvents && now < l.timeoutsEnd
}

// staysLate reports whether the peer has given a long series of late answers within the last second.
func (c *contact) staysLate(now int64) bool { return now < c.lateness.lateUntil }

// staysSlow reports whether this node found the peer slow while it did well itself, and the peer has been late since.
func (c *contact) staysSlow(now int64) bool {
	return c.staysLate(now) && c.lateness.keepsTimingOut(now)
}

// mostStayLate reports whether more than half of the peers stay late. Unlike checkItself, it ignores a single stall of
// this node. The caller must hold mu.
func (d *Detector) mostStayLate(now int64) bool {
	late, alive := 0, 0
	for _, c := range d.contacts {
		if !c.alive {
			continue
		}
		alive++
		if c.staysLate(now) {
			late++
		}
	}
	return 2*late > alive
}

// blames reports whether this node tells the peer that it is slow. A stall must not interrupt that, or a peer across a
// late link would take over, see atFault. The caller must hold mu.
func (d *Detector) blames(now int64, c *contact) bool {
	return c.staysSlow(now) && !d.mostStayLate(now)
}

// complains reports whether the peer finds this node slow.
func (c *contact) complains() bool { return c.pongFlags&flagTooSlow != 0 }

// slow reports whether the peer is slow, and not this node. The caller must hold mu.
func (d *Detector) slow(now int64, c *contact) bool {
	return !d.checkItself(now) && c.staysSlow(now)
}

// atFault reports whether the peer is slow, and does not find this node slow in turn. If it does, only their link is late,
// and each would keep taking partitions from the other. The caller must hold mu.
func (d *Detector) atFault(now int64, c *contact) bool {
	if d.placement.Load().Leaving { // it would take back what it has just handed over
		return false
	}
	return d.slow(now, c) && !c.complains()
}

// staysAtFault is atFault, but also holds while this node suspects itself, as it does for a moment after each of its stalls.
func (d *Detector) staysAtFault(now int64, n rpc.Node) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.contact(n, now)
	return c.staysSlow(now) && !c.complains()
}

// reviewCritics notes which members find this node at fault. The caller must hold mu.
func (d *Detector) reviewCritics(now int64) {
	var critics []rpc.Node
	for _, m := range d.members {
		c := d.contact(m.Node, now)
		if c.complains() && !d.silent(now, c) && !d.blames(now, c) {
			critics = append(critics, m.Node)
		}
	}
	if critics == nil {
		d.critics.Store(nil)
		return
	}
	d.critics.Store(new(critics))
}

// deaf reports whether the peer has long owed the answer to a heartbeat, as on a link that fails one way.
func (d *Detector) deaf(now int64, c *contact) bool {
	return c.unanswered != 0 && now-c.unanswered >= int64(d.calm.Deaf)
}

// Patience returns how much longer a late call should wait for the peer if no further frame arrives.
func (d *Detector) Patience(now int64, n rpc.Node, waited time.Duration) time.Duration {
	d.CountPauses(now)
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.contact(n, now)
	if d.atFault(now, c) || d.deaf(now, c) {
		return 0
	}
	silence := d.silence(now, c.heardAt) // even a resting peer must answer a call
	return min(d.limits(c).Call-silence, d.calm.Deaf-waited)
}
