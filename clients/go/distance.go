package weir

import "time"

// Requests share calls to save CPU time. That costs them the wait for a call under way, and a hop between nodes,
// because a shared call cannot go to the owner of each. Both are short while the nodes are near, but each is a whole
// round trip on a slow network. So the client measures how far away the nodes are, and shares fewer calls if they are far.

const (
	// farAway is the shortest round trip at which requests get calls of their own.
	farAway = time.Millisecond
	// callSpacing bounds the CPU time for such calls: the client makes up to 10,000 of them a second.
	callSpacing = 100 * time.Microsecond
	// maxSingles bounds the number of such calls under way, and so their connections.
	maxSingles = 64
	// overdueAfter is the number of round trips without an answer after which a node may hang.
	overdueAfter = 4
)

// singlesAt returns how many requests may be under way in calls of their own at a distance.
func singlesAt(distance time.Duration) int {
	if distance < farAway {
		return 0
	}
	return min(int(distance/callSpacing), maxSingles)
}

// timed notes that a node has just answered a call that started at began. It returns the pool's new distance.
func (p *nodePool) timed(n *node, began time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	n.awaited = time.Now()
	if took := max(n.awaited.Sub(began), 1); n.quickest == 0 || took < n.quickest {
		n.quickest = took
	}
	return p.distance()
}

// distance returns the round trip to the primary, or else to the farthest healthy node. It goes by each node's quickest call, which load
// does not prolong. The caller must hold p.mu.
func (p *nodePool) distance() (farthest time.Duration) {
	if p.hasPrimary() {
		return p.primary.quickest // The other nodes may have had only one call, whose time includes the dial.
	}
	for _, n := range p.all {
		if !n.failed {
			farthest = max(farthest, n.quickest)
		}
	}
	return farthest
}

// pilesUp reports whether a node has several calls under way, and its next answer is overdue. The caller must hold p.mu.
func (p *nodePool) pilesUp(n *node, now time.Time) bool {
	return n.calls >= maxCalls && now.Sub(n.awaited) >= overdueAfter*p.distance()
}
