package rpc

import (
	"context"
	"errors"
	"time"
)

const (
	timeoutParts = 4 // timeoutParts is the number of parts in which a timeout passes.
	// maxPauses is how many pauses one timeout leaves uncounted. Further ones count, so that every call ends.
	maxPauses = 16
)

// timeout limits a call by the time in which this process runs. After a pause, as under CPU
// throttling, a plain timer fires before the waiting reply is read. The caller would then blame the
// peer, and repeat what the peer has already done.
//
// So the time passes in parts, and a part that took much too long does not count.
type timeout struct {
	timer *time.Timer
	// clock reads the time in nanoseconds, to measure how long each part really took.
	clock func() int64
	// part is the time for which the timer runs at once. left is the time that remains, including the present part.
	part, left time.Duration
	// total is the length of the timeout with all its extensions. [Config].Patience gets it as the time that the call has waited.
	total time.Duration
	// awake is the latest reading of clock, or 0 if there is none. A long gap until the next reading shows a pause.
	awake int64
	// pauses is the number of parts in which this process has stood still.
	pauses int
	// resumed says that the present part follows a pause. In that part, wait ignores the end of its context, so that a reply that
	// is already waiting can still be read.
	resumed bool
	// over says that wait has given up, so that further calls that share the timeout give up at once. extend clears it.
	over bool
}

func newTimeout(clock func() int64) timeout {
	t := timeout{timer: time.NewTimer(0), clock: clock}
	t.timer.Stop()
	return t
}

// start starts a timeout of d. now is a recent reading of the clock, or 0 if there is none.
func (t *timeout) start(d time.Duration, now int64) {
	*t = timeout{timer: t.timer, clock: t.clock, part: d/timeoutParts + 1, left: d, total: d, awake: now}
	t.timer.Reset(t.part)
}

// extend adds d to a timeout that is over, but at most one part.
func (t *timeout) extend(d time.Duration) {
	t.left = min(d, t.part)
	t.total += t.left
	t.over = false
	t.timer.Reset(t.left)
}

// wait reports whether done receives before the time is over or ctx ends. If the deadline of ctx has passed during a pause, the
// answer is late anyway, so wait allows one more part for reading it. Several calls may wait on one timeout in turn.
func (t *timeout) wait(ctx context.Context, done <-chan struct{}) bool {
	for !t.over {
		ended := ctx.Done()
		if t.resumed {
			ended = nil // Ignore ctx in this part, because the timer of its deadline may fire only now.
		}
		select {
		case <-done:
			return true
		case <-ended:
		case <-t.timer.C:
		}
		t.resumed = t.paused()
		switch err := ctx.Err(); {
		case errors.Is(err, context.Canceled):
			t.over = true
		case t.resumed:
		case err != nil || t.left <= t.part:
			t.over = true
		default:
			t.left -= t.part
		}
		t.timer.Reset(min(t.part, t.left))
	}
	return false
}

// paused reports whether this process stood still in the last part, and that part should not count.
func (t *timeout) paused() bool {
	before := t.awake
	t.awake = t.clock()
	if before == 0 || time.Duration(t.awake-before) <= 2*t.part {
		return false
	}
	t.pauses++
	return t.pauses <= maxPauses
}
