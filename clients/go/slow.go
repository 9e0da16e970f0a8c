package weir

import "time"

// A node that answers late, but in time, would cost a worker that serves one request at a time most of its capacity. So calls
// try it last for a while. If most nodes answer late, none is slow: the cause is this process, its network or a flood.

const (
	// lateMargin is how long an answer must be overdue to be late. It is overdue after overdueAfter times the quickest round
	// trip.
	lateMargin = 50 * time.Millisecond
	// maxLate is the number of late answers in a row that make a node slow. Calls that were under way together count as one.
	maxLate = 3
	// lateFor is how long a late answer counts against its node.
	lateFor = 5 * time.Second
)

// lateness describes a node's late answers since its latest prompt one. nodePool.mu protects it.
type lateness struct {
	answers    int       // answers counts the late answers to single requests in a row.
	latest     time.Time // latest is the time of the latest late answer, or zero.
	isReported bool      // isReported is true once the client has logged that the node is slow.
}

func (l *lateness) isRecent(now time.Time) bool {
	return !l.latest.IsZero() && now.Sub(l.latest) < lateFor
}

// isSlow reports whether other nodes should go first. The caller must hold p.mu.
func (p *nodePool) isSlow(n *node, now time.Time) bool {
	if n.late.answers < maxLate || !n.late.isRecent(now) {
		return false
	}
	var healthy, late int
	for _, each := range p.all {
		if each.failed {
			continue
		}
		healthy++
		if each.late.isRecent(now) {
			late++
		}
	}
	return 2*late <= healthy
}

// noteRoundTrip notes how long the answer to a test took. If a primary is slow from the start, only tests of the other nodes show
// how quick a round trip can be.
func (p *nodePool) noteRoundTrip(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.quickest = min(p.quickest, took)
}

// notePace notes the answer to a call. A batch may be late because of its size, so it makes no node slow.
// notePace reports whether to warn, because the node is still slow after others have answered promptly in its place.
func (p *nodePool) notePace(n *node, began, now time.Time, isBatch bool) (warn bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	took := now.Sub(began)
	p.quickest = min(p.quickest, took)
	late := &n.late
	if took < overdueAfter*p.quickest+lateMargin {
		*late = lateness{}
		p.promptAt = now
		return false
	}
	wasReplaced := late.answers >= maxLate && !late.isRecent(began) && p.promptAt.After(late.latest)
	switch {
	case isBatch:
		late.answers = 0
	case began.Before(late.latest):
		return false
	default:
		late.answers++
	}
	late.latest = now
	if late.isReported || !wasReplaced || !p.isSlow(n, now) {
		return false
	}
	late.isReported = true
	return true
}
