package weir

import (
	"strings"
	"time"
)

// A primary holds all counts, so a call to any other node costs a hop. It names itself twice in the Weir-Hop of each
// answer. While the client knows no primary, its calls go to all nodes in turn, and so find one.

// batchTime is how long a healthy primary may take for a batch, however short its round trip is.
const batchTime = 10 * time.Millisecond

// isFromPrimary reports whether an answer with this Weir-Hop is the primary's.
func isFromPrimary(hop string) bool {
	self, owner, _ := strings.Cut(hop, " ")
	return self != "" && self == owner
}

// notePrimary notes and reports whether a node's answer says that it is the primary.
func (p *nodePool) notePrimary(from *node, hop string) bool {
	isPrimary := isFromPrimary(hop)
	p.mu.Lock()
	defer p.mu.Unlock()
	if isPrimary {
		p.primary = from
	} else if p.primary == from {
		p.primary = nil
	}
	return isPrimary
}

// hasPrimary reports whether a primary is known, and has answered its latest call. The caller must hold p.mu.
func (p *nodePool) hasPrimary() bool {
	return p.primary != nil && !p.primary.failed && !p.primary.abandoned
}

// rankOfPrimary puts a healthy primary first, unless calls pile up there. The caller must hold p.mu.
func (p *nodePool) rankOfPrimary(now time.Time) int {
	if p.pilesUp(p.primary, now) && now.Sub(p.primary.awaited) >= batchTime {
		return rankPiledUp
	}
	return rankPreferred
}
