package weir

import (
	"slices"
	"time"
)

const (
	// skipTime is how long calls skip a node after it failed, while others answer.
	skipTime = time.Second
	// maxSkipTime is how long calls skip a node at most, whatever becomes of its tests.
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
)

// beginRetry returns a failed node that is due for another try, or nil. The caller must hold p.mu.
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
	isStale := wasIdle && !anyHealthy
	isBlind := isStale || !anyHealthy && p.areTestsStuck(now)
	var retry *node
	for _, n := range nodes {
		if !n.failed || now.Before(n.skipUntil) {
			continue
		}
		if n.needsTest() && now.Sub(n.skipUntil) < maxSkipTime-skipTime && !isBlind {
			continue
		}
		if retry == nil || p.areTestsStuck(now) && n.skipUntil.Before(retry.skipUntil) {
			retry = n
		}
	}
	if retry == nil {
		return nil
	}
	if retry.needsTest() && p.areTestsStuck(now) {
		p.testEnds = now.Add(p.timeout + stuckPause - staleTime)
	}
	if isStale {
		retry.timeouts = min(retry.timeouts, maxTimeouts-1)
	}
	retry.skipUntil = now.Add(skipTime) // other calls keep skipping it
	retry.passedTest = false
	return retry
}

// needsTest reports whether the node must answer a test before a call retries it.
func (n *node) needsTest() bool { return n.timeouts > 0 && !n.passedTest }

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
		n.passedTest = false // that was before it hung
	}
	if !began.Before(n.timedOut) {
		n.timeouts++
		n.timedOut = now
	}
	return wasHealthy
}
