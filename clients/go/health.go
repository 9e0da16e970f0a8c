package weir

import (
	"slices"
	"time"
)

const (
	// skipTime is how long calls skip a node after it failed, while others answer.
	skipTime = time.Second
	// maxTimeouts is how many calls in a row may time out at a node. After that takes omit it, even if no other node
	// answers. Calls that were under way together count as one, so a single stall skips no request.
	maxTimeouts = 3
	// staleTime is how long the start or the end of a test may be overdue. After that this process has been idle or frozen.
	staleTime = skipTime / 2
	// idleAfter is the pause between calls after which the tests are out of date, because only calls start them.
	idleAfter = skipTime + staleTime
)

// beginRetry returns the first failed node that is due for another try, or nil. The caller must hold p.mu.
//
// A node that has timed out must first answer a test. But if no node is healthy, and this process has been idle or frozen,
// the nodes may be back. All calls then try them, until the next timeout.
// One call also retries if a test has not ended in time, as in a function that is frozen between requests.
func (p *nodePool) beginRetry(nodes []*node, now time.Time, once bool) *node {
	wasIdle := now.Sub(p.active) > idleAfter
	if !wasIdle {
		p.active = now
	}
	anyHealthy := slices.ContainsFunc(nodes, func(n *node) bool { return !n.failed })
	if once && anyHealthy {
		return nil // the call would be lost at a node that still hangs
	}
	for _, n := range nodes {
		if !n.failed || now.Before(n.skipUntil) {
			continue
		}
		testIsStuck := !anyHealthy && n.isTestOverdue(now)
		if wasIdle && !anyHealthy {
			n.timeouts = min(n.timeouts, maxTimeouts-1)
		} else if n.needsTest() && !testIsStuck {
			continue
		}
		n.skipUntil = now.Add(skipTime) // other calls keep skipping it
		n.passedTest = false
		return n
	}
	return nil
}

// needsTest reports whether the node must answer a test before a call retries it.
func (n *node) needsTest() bool { return n.timeouts > 0 && !n.passedTest }

// isTestOverdue reports whether a test should have ended, and none has.
func (n *node) isTestOverdue(now time.Time) bool {
	return !n.testEnds.IsZero() && now.Sub(n.testEnds) > staleTime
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
		n.passedTest = false // that was before it hung
	}
	if !began.Before(n.timedOut) {
		n.timeouts++
		n.timedOut = now
	}
	return wasHealthy
}
