package weir

import (
	"slices"
	"time"
)

// The clients for all languages keep each address in one of four states:
//
//	           a call fails               a second after a timeout
//	healthy ----------------> skipped -----------------------------> awaiting a test
//	                           ^   |                                        |
//	         a call retries it |   | a second after another failure         | a test is answered
//	                           |   v                                        | or fails quickly
//	                         may retry <------------------------------------+
//
// In every state, the answer to a call makes the address healthy, and a failure makes it skipped. The answer to a test does neither.
// Calls try failed addresses last; after maxTimeouts, takes omit them. [nodePool.beginRetry] has the exceptions to the wait for a test.
type healthState int

const (
	stateHealthy healthState = iota
	stateSkipped
	stateAwaitingTest
	stateMayRetry
)

const (
	// skipTime is how long calls skip a node after it has failed, while other nodes answer.
	skipTime = time.Second
	// maxSkipTime is the longest time for which calls skip a node while none is healthy, whatever the outcome of its tests.
	maxSkipTime = 30 * time.Second
	// maxTimeouts is how many calls in a row may time out at a node. After that takes omit it, even if no other node
	// answers. Calls that were under way together count as one, so a single stall skips no request.
	maxTimeouts = 3
	// staleTime is how long the start or the end of a test may be overdue. After that this process has been idle or frozen.
	staleTime = skipTime / 2
	// idleAfter is the pause between calls after which the tests are out of date, because only calls start them.
	idleAfter = skipTime + staleTime
	// stuckPause is the time from the timeout of one retry to the next retry, while tests are stuck.
	stuckPause = 2 * time.Second
	// restFactor scales how long a hung node rests after a retry: restFactor timeouts for each other address. During that rest, a
	// failed test permits no further retry.
	restFactor = 3
)

// health holds the failures and tests of one address. nodePool.mu protects it. The zero value is healthy.
type health struct {
	failed    bool      // failed is true if the latest call has failed.
	skipUntil time.Time // skipUntil is when calls stop skipping the address. It matters only if failed is true.
	timeouts  int       // timeouts is the number of timeouts in a row. It is 0 while the address is healthy.
	timedOut  time.Time // timedOut is when the latest of these timeouts was counted.

	tested     time.Time // tested is when the latest test began.
	passedTest bool      // passedTest is true if the address has passed a test, and no call has retried it since.
}

func (h *health) state(now time.Time) healthState {
	switch {
	case !h.failed:
		return stateHealthy
	case now.Before(h.skipUntil):
		return stateSkipped
	case h.needsTest():
		return stateAwaitingTest
	}
	return stateMayRetry
}

// needsTest reports whether the node should pass a test before a call retries it.
func (h *health) needsTest() bool { return h.timeouts > 0 && !h.passedTest }

// isOverdue reports whether no call has tried the failed node for maxSkipTime.
func (h *health) isOverdue(now time.Time) bool { return now.Sub(h.skipUntil) >= maxSkipTime-skipTime }

// beginRetry returns a failed node that is due for another try, or nil. The caller must hold p.mu.
//
// If no node is healthy, there are three cases in which a node need not await its test. If this process has been idle, the nodes
// may be back, so all calls try them until the next timeout. If tests are stuck, as in a function that is frozen between
// requests, one call retries now and then. And an overdue node gets a retry, because only its tests may time out.
func (p *nodePool) beginRetry(nodes []*node, now time.Time, once bool) *node {
	wasIdle := now.Sub(p.active) > idleAfter
	if !wasIdle {
		p.active = now
	}
	allFailed := !slices.ContainsFunc(nodes, func(n *node) bool { return !n.failed })
	if once && !allFailed {
		return nil // The call cannot be repeated, so it would be lost at a node that still hangs.
	}
	areStuck := p.areTestsStuck(now)
	lacksTests := wasIdle || areStuck
	due := dueAmong(nodes, now, allFailed, lacksTests)
	if len(due) == 0 {
		return nil
	}
	n := due[0]
	if areStuck { // Retries are rare now, so each node must get its turn.
		n = slices.MinFunc(due, func(a, b *node) int { return a.skipUntil.Compare(b.skipUntil) })
	}
	if areStuck && n.needsTest() {
		p.testEnds = now.Add(p.timeout + stuckPause - staleTime)
	}
	if wasIdle && allFailed {
		n.timeouts = min(n.timeouts, maxTimeouts-1)
	}
	n.skipUntil = now.Add(skipTime) // Other calls keep skipping the node.
	n.passedTest = false
	return n
}

// dueAmong returns the nodes that a call may retry.
func dueAmong(nodes []*node, now time.Time, allFailed, lacksTests bool) (due []*node) {
	for _, n := range nodes {
		state := n.state(now)
		hasWaitedEnough := lacksTests || n.isOverdue(now)
		isWaived := allFailed && hasWaitedEnough && state == stateAwaitingTest
		if state == stateMayRetry || isWaived {
			due = append(due, n)
		}
	}
	return due
}

// areTestsStuck reports whether a test should have ended, and none has. The caller must hold p.mu.
func (p *nodePool) areTestsStuck(now time.Time) bool {
	return !p.testEnds.IsZero() && now.Sub(p.testEnds) > staleTime
}

// answered marks a node as healthy and reports whether it had failed before.
func (p *nodePool) answered(n *node) (recovered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	recovered = n.failed
	n.failed, n.abandoned, n.timeouts = false, false, 0
	n.warned = false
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
		return wasHealthy
	}
	p.active = now
	if n.timeouts == 0 {
		n.passedTest = false // An earlier test was passed before the node hung.
	}
	if !began.Before(n.timedOut) {
		n.timeouts++
		n.timedOut = now
	}
	return wasHealthy
}
