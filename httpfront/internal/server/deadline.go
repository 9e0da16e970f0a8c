package server

import (
	"context"
	"sync/atomic"
	"time"
)

// Calling SetDeadline for each request would cost more than a decision: a clock reading and a timer each for waiting, reading and
// writing. Instead, a connection stores only its phase and the number of the sweep in which that phase began. The listener sweeps
// all connections twice a second, and fails those that have exceeded their timeout.

// sweepInterval is the time between two sweeps, and so also how late a timeout may be noticed.
const sweepInterval = 500 * time.Millisecond

// phase is what a connection is doing.
type phase uint64

const (
	idle     phase = iota // The connection waits for the next request.
	reading               // A request is arriving, or the connection waits for its first one.
	writing               // An answer is being sent.
	deciding              // A call waits in the queue, or is being decided.
	phases
)

// timeouts limit how long a connection may stay in each phase; 0 means no limit.
type timeouts [phases]time.Duration

const (
	readTimeout  = 10 * time.Second
	writeTimeout = 10 * time.Second
	idleTimeout  = 2 * time.Minute // by default
)

// sweeps returns the number of sweeps after which d has surely passed. The first sweep may follow at once, so it does not count.
func sweeps(d time.Duration) uint64 { return uint64((d+sweepInterval-1)/sweepInterval) + 1 }

// phaseState packs the phase of a connection, and the number of the last sweep before that phase began, into one atomic word.
type phaseState struct{ atomic.Uint64 }

func (s *phaseState) set(p phase, sweep uint64) { s.Store(sweep*uint64(phases) + uint64(p)) }

func (s *phaseState) get() (p phase, sweep uint64) {
	v := s.Load()
	return phase(v % uint64(phases)), v / uint64(phases)
}

// Read implements net.Conn.
func (c *limitedConn) Read(b []byte) (n int, err error) {
	c.beginning.Do(c.begin)
	n, err = c.Conn.Read(b)
	if n > 0 {
		if p, _ := c.state.get(); p == idle {
			c.state.set(reading, c.listener.sweep.Load())
		}
	}
	return n, err
}

// Write implements net.Conn.
func (c *limitedConn) Write(b []byte) (int, error) {
	c.state.set(writing, c.listener.sweep.Load())
	n, err := c.Conn.Write(b)
	c.state.set(idle, c.listener.sweep.Load())
	return n, err
}

// watch enforces the timeouts until the context is done.
func (l *limitedListener) watch(ctx context.Context) {
	ticker := time.NewTicker(sweepInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			l.endOverdue()
		}
	}
}

// endOverdue makes the pending reads and writes of overdue connections fail.
func (l *limitedListener) endOverdue() {
	sweep := l.sweep.Add(1)
	past := time.Unix(1, 0)
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.open {
		p, began := c.state.get()
		if l.timeouts[p] == 0 || sweep-began < sweeps(l.timeouts[p]) {
			continue
		}
		// An error means that the connection has already failed.
		if p == writing {
			_ = c.Conn.SetWriteDeadline(past)
		} else {
			_ = c.Conn.SetReadDeadline(past)
		}
	}
}
