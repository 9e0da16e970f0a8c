package weir

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// skipTime is how long calls skip a node after it failed, while others answer.
	skipTime = time.Second
	// maxTimeouts is how many calls in a row may time out at a node. After that it gets one
	// call a second until it answers, so that an outage does not delay every request. Calls
	// that were under way together count as one, so a single stall skips no request.
	maxTimeouts = 3
	// staleTime is how long the test of a node may be overdue. After that this process has been
	// idle or frozen, and the node may be back, so all calls try it until the next timeout.
	staleTime = skipTime / 2
)

// node is what the client knows about a node.
type node struct {
	url    string      // without a slash at the end
	direct *directPool // nil if all calls go through net/http
	name   string      // from its hints; empty before the first
	calls  int         // under way

	quickest time.Duration // of its calls; 0 before the first answer
	awaited  time.Time     // since when it has owed an answer, if calls are under way

	failed    bool      // whether the latest call failed
	skipUntil time.Time // if it did
	timeouts  int       // in a row
	timedOut  time.Time // when the latest of them was counted
	abandoned bool      // whether the caller of the latest call gave up waiting

	pings  pings
	served pathSet // the paths that weir has answered here
}

// nodePool chooses the nodes for each call.
type nodePool struct {
	mu   sync.Mutex // also guards the fields of all nodes except url, direct, pings and served
	all  []*node
	next int // the node that the next call starts with

	owners  *owners // nil before the first hint
	primary *node   // the latest to say so, unless it has stopped; may be nil
}

// A call tries the nodes by rank, the lowest first. The rank of any other healthy node is its number of calls under way.
const (
	rankRetry     = -2              // a failed node that is due for another try
	rankPreferred = -1              // the primary, or else the owner that a hint names
	rankPiledUp   = math.MaxInt - 1 // a primary that may hang; the other nodes wait for it, too, so they soon have as many calls
	rankFailed    = math.MaxInt
)

// order returns the nodes for a call, in the order to try them. retrying reports whether the first one has failed, and is
// due for another try. order omits the other nodes that have timed out repeatedly, unless the call needs a node: a charge
// or a release would be lost, although the nodes may be back.
func (p *nodePool) order(now time.Time, once, needsNode bool, h hint) (nodes []*node, retrying bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	nodes = slices.Concat(p.all[p.next:], p.all[:p.next])
	p.next = (p.next + 1) % len(p.all)
	retry := p.beginRetry(nodes, now, once)
	var owner *node
	if retry == nil {
		owner = p.ownerOf(h)
	}
	slices.SortStableFunc(nodes, func(a, b *node) int { return cmp.Compare(p.rank(a, retry, owner, now), p.rank(b, retry, owner, now)) })
	if !needsNode {
		nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n != retry && n.timeouts >= maxTimeouts })
	}
	return nodes, retry != nil
}

// rank returns the rank of a node. retry and owner may be nil. The caller must hold p.mu.
func (p *nodePool) rank(n, retry, owner *node, now time.Time) int {
	switch {
	case n == retry:
		return rankRetry
	case n.failed:
		return rankFailed
	case n.abandoned:
		return n.calls // it may hang, so it is not preferred
	case n == p.primary:
		return p.rankOfPrimary(now)
	case n == owner && !p.pilesUp(n, now):
		return rankPreferred
	}
	return n.calls
}

// beginRetry returns the first failed node that is due for another try, or nil. A call that can be sent only once would be
// lost at a node that still hangs, so it retries one only if no node is healthy. The caller must hold p.mu.
func (p *nodePool) beginRetry(nodes []*node, now time.Time, once bool) *node {
	anyHealthy := slices.ContainsFunc(nodes, func(n *node) bool { return !n.failed })
	if once && anyHealthy {
		return nil
	}
	for _, n := range nodes {
		if !n.failed || now.Before(n.skipUntil) {
			continue
		}
		if now.Sub(n.skipUntil) > staleTime {
			n.timeouts = min(n.timeouts, maxTimeouts-1)
		}
		n.skipUntil = now.Add(skipTime) // other calls keep skipping it
		return n
	}
	return nil
}

// begin and end count the calls under way at a node.
func (p *nodePool) begin(n *node) { p.count(n, 1) }
func (p *nodePool) end(n *node)   { p.count(n, -1) }

func (p *nodePool) count(n *node, calls int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n.calls == 0 {
		n.awaited = time.Now()
	}
	n.calls += calls
}

// abandon notes that a call ended before it showed whether the node hangs.
func (p *nodePool) abandon(n *node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n.abandoned = true
}

// allAnswer reports whether every node has answered its latest call. Beside a primary, abandoned calls do not count,
// because no further call would show that their nodes answer.
func (p *nodePool) allAnswer() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hasPrimary() {
		return !slices.ContainsFunc(p.all, func(n *node) bool { return n.failed })
	}
	return !slices.ContainsFunc(p.all, func(n *node) bool { return n.failed || n.abandoned })
}

// answered marks a node as healthy and reports whether it had failed before.
func (p *nodePool) answered(n *node) (recovered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	recovered = n.failed
	n.failed, n.abandoned, n.timeouts = false, false, 0
	return recovered
}

// failed marks a node as failed and reports whether it was healthy before. The try that
// failed lasted from began until now.
func (p *nodePool) failed(n *node, began, now time.Time, timedOut bool) (wasHealthy bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	wasHealthy = !n.failed
	n.failed, n.skipUntil = true, now.Add(skipTime)
	if !timedOut {
		n.timeouts = 0
	} else if !began.Before(n.timedOut) {
		n.timeouts++
		n.timedOut = now
	}
	return wasHealthy
}
