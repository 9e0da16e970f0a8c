package weir

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// logInterval is the least time between two lines of one kind. It also applies across outages, so that many short ones do not
// fill the log.
const logInterval = 10 * time.Second

// throttle admits one log line in each logInterval.
type throttle struct {
	last atomic.Int64 // last is the time of the latest line, in Unix nanoseconds.
}

func (t *throttle) isDue() bool {
	last, now := t.last.Load(), time.Now().UnixNano()
	return now-last >= int64(logInterval) && t.last.CompareAndSwap(last, now)
}

// outage logs when nodes stop answering, every ten seconds while it lasts, and when it is over.
type outage struct {
	effect       string      // effect ends the log message "no weir node answers; requests …".
	unreported   atomic.Bool // unreported is true if tally is not empty. It can be read without mu.
	starts, ends throttle    // starts and ends throttle the lines about the start and the end of an outage.

	mu    sync.Mutex
	since time.Time // since is when the present outage began. It is zero while nodes answer.
	tally outageTally
}

// outageTally sums up the outages since the last line about their end.
type outageTally struct {
	lasted                       time.Duration
	unanswered, allowed, refused int
}

// add counts requests that no node answered.
func (o *outage) add(log *slog.Logger, requests int, reason error) {
	o.mu.Lock()
	if o.since.IsZero() {
		o.since = time.Now()
	}
	o.tally.unanswered += requests
	unanswered := o.tally.unanswered
	o.unreported.Store(true)
	o.mu.Unlock()
	if o.starts.isDue() {
		log.Error("no weir node answers; requests "+o.effect, withRemedy(reason, "unanswered", unanswered, "reason", reason)...)
	}
}

// count notes a take that the client has decided alone.
func (o *outage) count(action Action, allowed bool) {
	if action != Take && action != "" {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if allowed {
		o.tally.allowed++
	} else {
		o.tally.refused++
	}
	o.unreported.Store(true)
}

// end notes that a node has answered.
func (o *outage) end(log *slog.Logger) {
	if !o.unreported.Load() { // Nearly every call returns here, without the lock.
		return
	}
	if t, ok := o.conclude(); ok {
		log.Info("weir answers again", "unanswered", t.unanswered, "after", t.lasted.Round(time.Millisecond), "allowed", t.allowed, "refused", t.refused)
	}
}

// conclude returns the tally if a line is due. Outages of less than a second may have to wait for a later line.
func (o *outage) conclude() (t outageTally, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.unreported.Load() {
		return t, false
	}
	if !o.since.IsZero() {
		o.tally.lasted += time.Since(o.since)
		o.since = time.Time{}
	}
	if !o.ends.isDue() && o.tally.lasted < time.Second {
		return t, false
	}
	t = o.tally
	o.tally = outageTally{}
	o.unreported.Store(false)
	return t, true
}
