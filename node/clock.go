package node

import (
	"context"
	"slices"
	"time"

	"weir/internal/faults"
)

// maxClockDifference is how much the nodes' wall clocks may differ without a fault. Clocks set by NTP differ by milliseconds, and
// callers see only whole seconds, in X-RateLimit-Reset.
const maxClockDifference = 2 * time.Second

// checkClock reports a fault while the wall clock of this node differs from most of the others.
func (n *Node) checkClock(ctx context.Context) {
	answers, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	sent := n.config.Now()
	clocks := n.cluster.Clocks(answers)
	received := n.config.Now()
	if ctx.Err() != nil {
		return // The node is stopping.
	}
	var behind []time.Duration
	for _, clock := range clocks {
		behind = append(behind, behindClock(clock, sent, received))
	}
	allowed := maxClockDifference
	if n.cluster.Faults().Has(faults.Clock) {
		allowed /= 2 // A lower bound for ending the fault keeps it from flapping.
	}
	n.setVaryingFault(faults.Clock, describeClock(behind, allowed))
}

// behindClock returns the least time by which this node's clock is behind a peer's. The peer has read its clock between sent and
// received. The result is negative if this node's clock is ahead.
func behindClock(peer, sent, received time.Time) time.Duration {
	switch {
	case peer.After(received):
		return peer.Sub(received)
	case peer.Before(sent):
		return peer.Sub(sent)
	}
	return 0
}

// describeClock returns the text of the clock's fault, or "". behind has the time by which this node's clock is behind each other
// member's. There is a fault only if more than half of them exceed allowed in the same direction. So among three nodes, only the
// node with the wrong clock reports it. Of two nodes, both do.
func describeClock(behind []time.Duration, allowed time.Duration) string {
	if len(behind) == 0 {
		return ""
	}
	slices.Sort(behind)
	least, most := behind[(len(behind)-1)/2], behind[len(behind)/2] // These two medians are equal if the number is odd.
	var difference string
	switch {
	case least > allowed:
		difference = least.Round(time.Second).String() + " behind"
	case most < -allowed:
		difference = (-most).Round(time.Second).String() + " ahead of"
	default:
		return ""
	}
	if len(behind) == 1 {
		return "has a clock that is " + difference + " that of the other member, so one of the two names wrong times, as in X-RateLimit-Reset. Set both clocks by NTP"
	}
	return "has a clock that is " + difference + " those of most other members, so it names wrong times, as in X-RateLimit-Reset. Set it by NTP"
}
