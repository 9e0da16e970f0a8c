package holder

import (
	"time"

	"weir/rpc"
)

// Health is how a peer answers heartbeats.
type Health struct {
	// Silence is the silence that counts against the peer. It is longer than Unheard after a broken connection, and shorter
	// after a pause of this node or while the peer rests.
	Silence time.Duration
	// Unheard is the time since the peer's last frame arrived.
	Unheard time.Duration
	// Unanswered is the age of the oldest heartbeat without an answer, or 0 if there is none.
	Unanswered time.Duration
	// Delay is the round trip of the peer's last late answer. It is 0 if the peer is quick, or this node suspects itself.
	Delay time.Duration
}

// Health returns how the peer answers.
func (d *Detector) Health(now int64, n rpc.Node) Health {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.contact(n, now)
	h := Health{Silence: time.Duration(now - c.activeAt), Unheard: time.Duration(now - c.frameAt)}
	if c.unanswered != 0 {
		h.Unanswered = time.Duration(now - c.unanswered)
	}
	if c.lateness.state(now) != peerQuick && !d.assessSelf(now).suspectsItself() {
		h.Delay = time.Duration(c.lateness.trip)
	}
	return h
}

// HearsAll reports whether no other member is silent, and whether all of them are quick. Failed members count too, because they
// may only hang. Overload does not extend the silence limit here, because clients do not delay their pings for it.
func (d *Detector) HearsAll(now int64) (heard, quick bool) {
	d.CountPauses(now)
	d.mu.Lock()
	defer d.mu.Unlock()
	heard, quick = true, true
	for _, m := range d.members {
		c := d.contact(m.Node, now)
		heard = heard && d.silence(now, c.activeAt) < d.normalLimits.Silence
		quick = quick && c.lateness.state(now) == peerQuick
	}
	return heard, quick
}

// Lag returns the longest round trip to a peer if this node suspects itself, and the delay is long enough to make its calls fail.
// Otherwise it returns 0.
func (d *Detector) Lag(now int64) (longest time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.living {
		if c.lateness.state(now) != peerQuick {
			longest = max(longest, time.Duration(c.lateness.trip))
		}
	}
	if !d.SuspectsItself() || longest < d.MaxTimeout() {
		return 0
	}
	return longest
}

// hasRead reports whether the peer has read all calls that were sent before an instant. Heartbeats use the same connection as
// calls, so the answer to a later heartbeat proves that.
func (d *Detector) hasRead(n rpc.Node, before int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.contacts[n]
	return c != nil && c.answered >= before
}
