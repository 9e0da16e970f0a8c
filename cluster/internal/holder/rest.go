package holder

import "time"

// A cluster without requests rests: its nodes leave out most heartbeats. They still tick with every beat, so each
// notices its own pauses as always.
//
// A replica may replace a silent holder, and the holder must then know that it was paused. So silence must mean that a node has
// not run for the whole silence limit. A node therefore announces its rest in a heartbeat, and rests only while all peers have
// answered. A resting node counts as silent only once a heartbeat to it has gone unanswered for that limit.

const (
	restAfter = time.Second            // restAfter is the time without a request or any trouble after which a node may rest.
	restBeat  = 500 * time.Millisecond // restBeat is the time between two heartbeats of a resting node.
)

// activity is what a heartbeat says about its sender.
type activity uint64

const (
	working    activity = iota // working means that the sender has had a request or trouble within restAfter.
	idle                       // idle means that the sender would rest if all others were idle.
	resting                    // resting means that the sender may leave out heartbeats until it announces another activity.
	overloaded                 // overloaded means that calls wait long at the sender, so longer time limits apply to it.
)

// rest is the detector's state of rest, in which a cluster without requests leaves out most heartbeats. Detector.mu protects it.
type rest struct {
	// activeAt is when this node last had a reason not to rest, such as a request or a late answer, on the steady clock. The node
	// may rest restAfter later.
	activeAt int64
	active   bool // active is true if this node has had such a reason since the last beat. The next beat then moves activeAt.
	// announced is the activity that this node's last heartbeats announced: working, idle, resting or overloaded. The node leaves
	// out heartbeats only after it has announced that it rests.
	announced   activity
	announcedAt int64 // announcedAt is when those heartbeats were sent. A resting node sends the next ones restBeat later.
	// announcedSince is when the heartbeats began to announce that activity. A peer that has answered no heartbeat since may not
	// know of an overload yet.
	announcedSince int64
}

// TickIdle is Tick for a node that has had no request since the last beat. It reports whether it has left the
// heartbeats out.
func (d *Detector) TickIdle(now int64, out *Out) (rests bool) { return d.tick(now, true, out) }

// excuseResting resets the silence of resting peers to 0, unless they owe an answer or are silent already. The caller must hold
// mu.
func (d *Detector) excuseResting(now int64) {
	for _, m := range d.members {
		c := d.contact(m.Node, now)
		if c.activity == resting && d.answers(now, c) {
			c.activeAt = max(c.activeAt, now)
		}
	}
}

// answers reports whether the peer has answered every heartbeat, and is not silent.
func (d *Detector) answers(now int64, c *contact) bool {
	return c.unanswered == 0 && now-c.activeAt < int64(d.normalLimits.Silence)
}

// nextActivity returns the activity that this node's heartbeats should announce now. The caller must hold mu.
func (d *Detector) nextActivity(now int64) activity {
	r, next := &d.rest, resting
	if d.overloaded.Load() {
		r.active = true
		return overloaded
	}
	for _, m := range d.members {
		c := d.contact(m.Node, now)
		if m.State != Active || !d.answers(now, c) {
			r.active = true
		}
		if c.activity == working || c.activity == overloaded {
			next = idle
		}
	}
	if r.active {
		r.activeAt, r.active = now, false
	}
	if now-r.activeAt < int64(restAfter) {
		return working
	}
	return next
}

// skips reports whether this beat may leave out its heartbeats. If not, it notes the activity that they announce.
func (r *rest) skips(now int64, next activity) bool {
	due := now-r.announcedAt > int64(restBeat-Beat/2) // Half a beat allows for inexact timers.
	if r.announced == resting && next == resting && !due {
		return true
	}
	if next != r.announced {
		r.announcedSince = now
	}
	r.announced, r.announcedAt = next, now
	return false
}
