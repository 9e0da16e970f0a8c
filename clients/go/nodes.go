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
	url    string      // url has no slash at the end.
	direct *directPool // direct is nil if all calls go through net/http.
	name   string      // name is the node's name from its hints. It is empty before the first hint.
	calls  int         // calls is the number of calls under way.

	quickest time.Duration // quickest is the shortest duration of its calls, or 0 before the first answer.
	awaited  time.Time     // awaited is the time since which the node has owed an answer, if calls are under way.
	late     lateness

	health
	abandoned bool // abandoned is true if the caller of the latest call gave up waiting.
	warned    bool // warned is true if the client has logged that the node fails its tests beside a primary.

	pings  pings
	served pathSet // served has the paths that weir has answered at this address.
}

// nodePool chooses the nodes for each call.
type nodePool struct {
	mu   sync.Mutex // mu also protects the fields of all nodes except url, direct, pings and served.
	all  []*node
	next int // next is the index of the node that the next call starts with.

	quickest time.Duration // quickest is the shortest round trip to any node. It starts as the timeout.
	promptAt time.Time     // promptAt is the time of the latest answer that was not late.

	owners  *owners // owners is nil before the first hint.
	primary *node   // primary is the node that has last claimed to be the primary, or nil if none has or it no longer does.

	// active is the time of the latest timeout, or of the latest call that has followed it without a pause of idleAfter.
	active   time.Time
	timeout  time.Duration // timeout is that of the client.
	testEnds time.Time     // testEnds is the time by which some test should end. It is zero if no test has begun since one ended.
	// background is the context of tests and repeated releases. It is nil before its first use, and after Close.
	background       context.Context
	cancelBackground context.CancelFunc
}

// A call tries the nodes by rank, the lowest first. The rank of any other healthy node is its number of calls under way.
const (
	rankRetry     = -2 // rankRetry is for a failed node that is due for another try.
	rankPreferred = -1 // rankPreferred is for the primary, or else for the owner that a hint names.
	rankSlow      = math.MaxInt - 2
	// rankPiledUp is for a primary that may hang. Its number of calls would not set it apart: the other nodes wait for it, too,
	// so they soon have as many.
	rankPiledUp = math.MaxInt - 1
	rankFailed  = math.MaxInt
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
		return n.calls // The node may hang, so it is not preferred.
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
