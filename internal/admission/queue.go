package admission

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/timing"
)

const (
	// Work is measured in units: one for a call, and one more for each unitBytes of its body.
	unitBytes    = 1 << 10
	unitsPerCPU  = 64
	maxCPUs      = 16
	maxUnits     = 4096
	idleInterval = time.Millisecond

	maxBytes = 32 << 20 // maxBytes bounds the total size of the waiting calls.
	minBytes = 4 << 10  // minBytes is the least size for which a waiting call counts.

	// refusalDelay is how long a call waits before it is turned away. Without it, senders that retry at once would use up the
	// CPUs.
	refusalDelay = 100 * time.Millisecond
)

// Call describes a call that has arrived.
type Call struct {
	Host   string // Host is the sender's host. Hosts take turns, each with one flow for short bodies and one for long ones.
	Bytes  int    // Bytes is the size of the call's body.
	Caller Caller // Caller is nil if the call counts even after its caller has left.
}

// Caller is the connection of a call.
type Caller interface {
	// HasLeft reports whether the client has closed the connection. It must not block.
	HasLeft() bool
}

// Abandoned reports whether the caller has given up on the call. It looks at the connection only if waited is at least
// timing.Stale.
func (c Call) Abandoned(waited time.Duration) bool {
	return waited >= timing.Stale && c.Caller != nil && c.Caller.HasLeft()
}

// Queue admits the calls of all fronts of a node. It is safe for concurrent use.
type Queue struct {
	// Dropped counts the takes that the fronts have not decided, because their callers had left.
	Dropped atomic.Uint64
	// Memory is the node's memory in bytes, or 0 if it is unknown. Fronts use it to bound the calls on their way to the queue.
	// Set it before the queue is shared.
	Memory int64

	// No further call starts once running has reached limit. While the process is idle, that bound rises up to idleLimit.
	limit, idleLimit int
	idle             func() bool // idle reports whether the process could use more calls. It is called with mu held.
	poll             func()      // poll waits until the readers of all readable connections are awake. It is nil without ReadAhead.

	mu      sync.Mutex // mu protects the fields below.
	running int        // running is the units of the calls that have started, including those in held.
	calls   int        // calls is the number of calls that have started and not finished.
	freed   int        // freed is the units of the calls that have finished since the last poll.
	// held is the units of the calls that have finished during the current poll. They stay in running until the poll ends.
	held         int
	polling      bool      // polling is true while a goroutine is in freeAfterPoll.
	flows        flows     // flows holds the calls that wait.
	idleTimerSet bool      // idleTimerSet is true while a timer is about to call useIdleTime.
	turnedAway   uint64    // turnedAway counts the calls that were turned away because the queue was full.
	overloaded   time.Time // overloaded is when a call last started after a long wait, or was turned away. It is zero if none has.
}

// New returns a queue for the CPUs of this process.
func New() *Queue {
	cpus := runtime.GOMAXPROCS(0)
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	return NewSized(min(cpus, maxCPUs)*unitsPerCPU, func() bool {
		metrics.Read(runnable)
		return runnable[0].Value.Uint64() < uint64(cpus)
	})
}

// NewSized returns a queue that runs up to limit short calls at once, and more only while idle returns true.
func NewSized(limit int, idle func() bool) *Queue {
	return &Queue{limit: limit, idleLimit: min(8*limit, maxUnits), idle: idle}
}

// units returns the work of a call with a body of so many bytes. It is capped, so that the longest calls leave capacity for
// others.
func (q *Queue) units(bytes int) int { return 1 + min(bytes/unitBytes, q.limit/4) }

// Join starts a call, or puts it into the queue. It does not wait.
func (q *Queue) Join(call Call) Ticket {
	t := Ticket{queue: q, units: q.units(call.Bytes)}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.tryStart(t.units) {
		return t
	}
	t.waiter = &waiter{Call: call, units: t.units, since: time.Now(), settled: make(chan struct{})}
	q.flows.add(t.waiter)
	for q.flows.bytes > maxBytes {
		q.flows.removeHeaviest().settle(false)
		q.turnedAway++
		q.overloaded = t.waiter.since
	}
	q.start(q.limit)
	return t
}

// tryStart starts a call and returns true, unless the call must wait. The caller must hold q.mu.
func (q *Queue) tryStart(units int) bool {
	if q.running >= q.limit { // This is always true while any call waits, so a new call overtakes none.
		return false
	}
	q.running += units
	q.calls++
	return true
}

// release ends a running call.
func (q *Queue) release(units int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.free(units)
	q.calls--
	q.start(q.limit)
}

// start starts waiting calls until at least limit units are running. The caller must hold mu.
func (q *Queue) start(limit int) {
	for q.flows.calls > 0 && q.running < limit {
		now := time.Now()
		w := q.flows.next(now)
		if now.Sub(w.since) >= timing.LongWait {
			q.overloaded = now
		}
		q.running += w.units
		q.calls++
		w.settle(true)
	}
	if q.flows.calls > 0 && !q.idleTimerSet {
		q.idleTimerSet = true
		time.AfterFunc(idleInterval, q.useIdleTime)
	}
}

// useIdleTime starts further calls if the process is idle, because the running calls are all waiting for other nodes.
func (q *Queue) useIdleTime() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.idleTimerSet = false
	limit := q.limit
	if q.flows.calls > 0 && !q.loadsPeers() && q.idle() {
		limit = min(q.running+q.limit/2, q.idleLimit)
	}
	q.start(limit)
}

// loadsPeers reports whether the running calls have so many long bodies that they may be keeping this node's peers busy. The node
// is then idle only because it waits for them, and more calls would make the peers late. The caller must hold mu.
func (q *Queue) loadsPeers() bool { return q.running-q.held-q.calls >= q.limit }

// Overloaded reports whether a call has waited long, or was turned away, within the given time before now.
func (q *Queue) Overloaded(within time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return time.Since(q.overloaded) < within || q.flows.longestWait(time.Now()) >= timing.LongWait
}

// Stats returns the number of waiting calls, and the number of calls that were turned away since the start.
func (q *Queue) Stats() (waiting int, turnedAway uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.flows.calls, q.turnedAway
}
