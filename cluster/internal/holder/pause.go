package holder

import "time"

// A node does not always run: a CPU limit, a busy machine or a debugger can stop it. It notices such a stall because its
// next tick comes late. It could receive nothing meanwhile, so that time does not count as silence of its peers. A pause
// is a stall so long that a peer may have taken over its partitions.

const (
	timerSlack = 15 * time.Millisecond // timerSlack is how late a tick may be. A later one shows a stall of this node.
	catchUp    = time.Second / 2       // catchUp is the time in which a node reads the frames that arrived during a pause.
)

// pause is an interval in which this node did not tick, on the steady clock.
type pause struct{ from, to int64 }

// CountPauses returns a number that grows by one whenever this node has been paused for so long that others may have taken over
// its partitions. It also detects a pause that has just ended, so that callers need not wait for the next tick.
func (d *Detector) CountPauses(now int64) uint64 {
	if now-d.lastTick.Load() <= d.pauseLimit.Load() {
		return d.pauses.Load()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if now-d.lastTick.Load() <= d.pauseLimit.Load() {
		return d.pauses.Load()
	}
	// This node could receive nothing meanwhile, so the silence of the others proves nothing.
	for _, c := range d.contacts {
		c.activeAt, c.unanswered = max(c.activeAt, now), 0
		c.heardAt = c.activeAt
		c.lateness.noteOwnStall()
	}
	d.resumed.Store(&pause{from: d.lastTick.Load(), to: now})
	d.expectCopies(now)
	d.rest.active = true
	pauses := d.pauses.Add(1)
	d.lastTick.Store(now) // Store this last: a goroutine that sees it must also see the new count of pauses.
	return pauses
}

// NotePause counts a pause that this node's own clock does not show, as when its machine was
// suspended.
func (d *Detector) NotePause() { d.pauses.Add(1) }

// StoodStill returns the length of a pause of this node that has just ended, or 0.
func (d *Detector) StoodStill(now int64) time.Duration {
	d.CountPauses(now)
	p := d.resumed.Load()
	if p == nil || now-p.to > int64(catchUp) {
		return 0
	}
	return time.Duration(p.to - p.from)
}

// reviewPauseLimit sets pauseLimit to the shortest silence after which a member may take over from this node, so that this node
// notices every such pause. The caller must hold mu.
func (d *Detector) reviewPauseLimit() {
	limit := d.normalLimits.Silence
	if d.rest.announced == overloaded {
		limit = d.overloadLimits.Silence
	}
	for _, c := range d.contacts {
		if c.alive && c.answered < d.rest.announcedSince { // This peer may not know of the overload yet.
			limit = min(limit, d.normalLimits.Silence)
		}
	}
	d.pauseLimit.Store(int64(limit))
}

// silence returns the time since a peer's sign of life, without this node's present stall.
func (d *Detector) silence(now, since int64) time.Duration {
	return time.Duration(now - d.stall(now) - since)
}

// stall returns for how long this node has certainly not run since its last tick.
func (d *Detector) stall(now int64) int64 {
	return max(0, now-d.lastTick.Load()-int64(Beat+timerSlack))
}

// excuseStall shortens the silence of all peers by the stall before this tick. The caller must hold mu.
func (d *Detector) excuseStall(now int64) {
	stall := d.stall(now)
	if stall == 0 {
		return
	}
	for _, c := range d.contacts {
		c.activeAt = min(now, c.activeAt+stall)
		c.heardAt = min(now, c.heardAt+stall)
		c.lateness.noteOwnStall()
	}
}
