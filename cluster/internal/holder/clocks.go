package holder

import (
	"time"

	"weir/cluster/internal/merge"
	"weir/rpc"
)

// stampAge puts the age of this copy into the stamp of an offer, so that the holder can detect a wrong clock. It uses the field
// Revised, which an offer does not need otherwise.
func (p *Partition) stampAge(s *rpc.Stamp, at int64) { s.Revised = uint64(p.lineage.Age(at)) }

// needs reports whether an offered copy may have something that this holder lacks. That is either later changes, or words that
// have expired here only because a node has loaded its disk by a wrong clock.
func (p *Partition) needs(offer *rpc.Stamp) bool {
	covered := p.lineage.Covers(merge.Version{ID: offer.Lineage, Number: offer.Number})
	return !covered || p.lineage.OlderThan(time.Duration(offer.Revised), p.clock())
}

// mergeOffered merges the sealed lineage of another node, after it has corrected the effects of wrong clocks.
func (p *Partition) mergeOffered(sealed *merge.Lineage) {
	p.inherit(p.table, func() {
		if p.lineage.CorrectClocks(p.table, sealed, p.clock(), func(fingerprint uint64) { p.change(fingerprint, 0, true) }) {
			p.revised()
		}
	})
	if !p.lineage.Covers(sealed.Head) {
		p.merge(sealed)
	}
}
