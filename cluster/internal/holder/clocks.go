package holder

import (
	"time"

	"weir/cluster/internal/merge"
	"weir/rpc"
)

// stampAge puts the age of the copy into an offer, whose stamp has no other use for Revised.
func (p *Partition) stampAge(s *rpc.Stamp, at int64) { s.Revised = uint64(p.history.Age(at)) }

// needs reports whether an offered copy may have something that this holder lacks: later changes, or words that have
// expired here only because a node has loaded its disk by a wrong clock.
func (p *Partition) needs(offer *rpc.Stamp) bool {
	covered := p.history.Covers(merge.Version{ID: offer.History, Number: offer.Number})
	return !covered || p.history.OlderThan(time.Duration(offer.Revised), p.clock())
}

// mergeOffered merges the sealed history of another node.
func (p *Partition) mergeOffered(sealed *merge.History) {
	p.inherit(p.table, func() {
		if p.history.CorrectClocks(p.table, sealed, p.clock(), func(fingerprint uint64) { p.change(fingerprint, 0, true) }) {
			p.revised()
		}
	})
	if !p.history.Covers(sealed.Head) {
		p.merge(sealed)
	}
}
