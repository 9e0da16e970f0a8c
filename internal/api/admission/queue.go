// Package admission bounds the calls that a node decides at once. Further calls wait, before they are decoded.
//
// A node that starts every call of a flood answers all of them late, and its peers and heartbeats too. So a [Queue]
// starts only enough calls to keep the CPUs busy. Calls that wait for a distant or hung peer need no CPU, so it
// starts more whenever the process is idle, up to eight times as many short ones.
//
// Senders take turns, see lanes.go. Most APIs fail open, so the queue turns calls away only when it is full.
package admission

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// Stale is how long a call must have waited before a closed connection shows that its caller has left. Some tools
// close their half of the connection at once, and still read the answer.
const Stale = 250 * time.Millisecond

// LongWait is the time in the queue that shows that the node is overloaded.
const LongWait = 100 * time.Millisecond

const (
	// Work is measured in units: one for a call, and one more for each unitBytes of its body.
	unitBytes   = 1 << 10
	unitsPerCPU = 64
	maxCPUs     = 16
	maxUnits    = 4096
	idleCheck   = time.Millisecond

	maxBytes = 32 << 20 // of all waiting calls
	minBytes = 4 << 10  // that a waiting call counts for

	// refusalDelay keeps senders that try again at once from using up the CPUs.
	refusalDelay = 100 * time.Millisecond
)

// Call describes a call that has arrived.
type Call struct {
	Host  string      // of its sender
	Bytes int         // of its body
	Left  func() bool // reports at once whether the caller has closed its connection; may be nil
}

// Queue admits the calls of all fronts of a node. It is safe for concurrent use.
type Queue struct {
	// Dropped counts the takes that fronts have left out, because their callers had left.
	Dropped atomic.Uint64

	limit, most int         // of running, while the process is busy and while it is idle
	idle        func() bool // called with mu held

	mu         sync.Mutex
	running    int // units
	calls      int // that have these units
	lanes      lanes
	checking   bool // a timer will call useIdleTime
	turnedAway uint64
	overloaded time.Time // when a call last waited long, or was turned away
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

// NewSized returns a queue that starts so many short calls, and more only while idle returns true.
func NewSized(limit int, idle func() bool) *Queue {
	return &Queue{limit: limit, most: min(8*limit, maxUnits), idle: idle}
}

// units returns the work of a call. The longest calls leave room for others.
func (q *Queue) units(bytes int) int { return 1 + min(bytes/unitBytes, q.limit/4) }

// TryEnter starts a call with a body of so many bytes, unless it would have to wait. If it returns true, Leave
// must follow.
func (q *Queue) TryEnter(bytes int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.running >= q.limit { // as it is while any call waits
		return false
	}
	q.running += q.units(bytes)
	q.calls++
	return true
}

// Enter waits for the call's turn. It returns false if the queue is full, and the call's sender has the most in
// it. Otherwise Leave must follow.
func (q *Queue) Enter(call Call) bool {
	w := &waiter{Call: call, units: q.units(call.Bytes), admitted: make(chan bool, 1)}
	q.add(w)
	if <-w.admitted {
		return true
	}
	time.Sleep(refusalDelay)
	return false
}

func (q *Queue) add(w *waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	w.since = time.Now()
	q.lanes.add(w)
	for q.lanes.bytes > maxBytes {
		q.lanes.removeHeaviest().admitted <- false
		q.turnedAway++
		q.overloaded = w.since
	}
	q.start(q.limit)
}

// Leave ends a call with a body of so many bytes.
func (q *Queue) Leave(bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running -= q.units(bytes)
	q.calls--
	q.start(q.limit)
}

// start starts waiting calls until so many units run. The caller must hold mu.
func (q *Queue) start(limit int) {
	for q.lanes.calls > 0 && q.running < limit {
		now := time.Now()
		w := q.lanes.next(now)
		if now.Sub(w.since) >= LongWait {
			q.overloaded = now
		}
		q.running += w.units
		q.calls++
		w.admitted <- true
	}
	if q.lanes.calls > 0 && !q.checking {
		q.checking = true
		time.AfterFunc(idleCheck, q.useIdleTime)
	}
}

// useIdleTime starts further calls if those that run are all waiting for other nodes.
func (q *Queue) useIdleTime() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.checking = false
	limit := q.limit
	if q.lanes.calls > 0 && !q.loadsPeers() && q.idle() {
		limit = min(q.running+q.limit/2, q.most)
	}
	q.start(limit)
}

// loadsPeers reports whether so many long bodies run that this node may be idle only because they keep its peers busy.
// More of them would then just make the peers late. The caller must hold mu.
func (q *Queue) loadsPeers() bool { return q.running-q.calls >= q.limit }

// Overloaded reports whether a call has waited long, or was turned away, in the given time before now.
func (q *Queue) Overloaded(within time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return time.Since(q.overloaded) < within || q.lanes.longestWait(time.Now()) >= LongWait
}

// Stats returns the number of calls that wait, and of those that were turned away so far.
func (q *Queue) Stats() (waiting int, turnedAway uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lanes.calls, q.turnedAway
}
