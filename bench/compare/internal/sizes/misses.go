package sizes

import (
	"sync"
	"time"

	"weir/internal/timing"
)

// A node that has missed a peer sends histories with its changes for a while, which is no cost of a decision. No metric
// shows a brief miss. But the calls pass through all nodes, so a stall that delays a heartbeat delays a call, too.
const (
	shortestMiss = timing.MinOverdue - timing.Beat // a stall of this length can make a heartbeat overdue
	aftermath    = 10 * time.Second                // of a miss; mergeTime in cluster/internal/holder
)

// misses remembers until when nodes may suffer from having missed a peer.
type misses struct {
	mu    sync.Mutex
	until time.Time
}

// noteCall notes a call that has just ended.
func (m *misses) noteCall(began time.Time, degraded bool) {
	if !degraded && time.Since(began) < shortestMiss {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.until = time.Now().Add(aftermath)
}

// since reports whether a miss may have affected the time from then until now.
func (m *misses) since(then time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.until.After(then)
}
