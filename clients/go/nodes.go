package weir

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"
)

// node is what the client knows about a node.
type node struct {
	url    string      // without a slash at the end
	direct *directPool // nil if all calls go through net/http
	name   string      // from its hints; empty before the first
	calls  int         // under way

	quickest time.Duration // of its calls; 0 before the first answer
	awaited  time.Time     // since when it has owed an answer, if calls are under way
	late     lateness

	health
	abandoned bool // whether the caller of the latest call gave up waiting
	warned    bool // whether the log says that it fails its tests beside a primary

	pings  pings
	served pathSet // the paths that weir has answered here
}

// nodePool chooses the nodes for each call.
type nodePool struct {
	mu   sync.Mutex // also guards the fields of all nodes except url, direct, pings and served
	all  []*node
	next int // the node that the next call starts with

	quickest time.Duration // of all answers
	promptAt time.Time     // of the latest answer that was not late

	owners  *owners // nil before the first hint
	primary *node   // the latest to say so, unless it has stopped; may be nil

	active      time.Time       // the latest timeout, or the latest call that has followed it without a pause of idleAfter
	timeout     time.Duration   // of the client
	testEnds    time.Time       // by when some test should end, or zero if none has begun since one ended
	tests       context.Context // of all tests; nil before the first, and after Close
	cancelTests context.CancelFunc
}

// A call tries the nodes by rank, the lowest first. The rank of any other healthy node is its number of calls under way.
const (
	rankRetry     = -2 // a failed node that is due for another try
	rankPreferred = -1 // the primary, or else the owner that a hint names
	rankSlow      = math.MaxInt - 2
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
	case p.isSlow(n, now):
		return rankSlow
	case n.abandoned:
		return n.calls // it may hang, so it is not preferred
	case n == p.primary:
		return p.rankOfPrimary(now)
	case n == owner && !p.pilesUp(n, now):
		return rankPreferred
	}
	return n.calls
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
