package cluster

import (
	"slices"

	"weir/cluster/faults"
	"weir/cluster/holder"
	"weir/internal/features"
)

// distrustClock tells the partitions if this node's clock is wrong while a member knows no histories.
func (c *Cluster) distrustClock() {
	older := func(p *peer) bool { return p.lacks(features.Histories) }
	if !c.faults.Has(faults.Clock) || !slices.ContainsFunc(c.members.Load().living(), older) {
		return
	}
	out := newOutput()
	for i := range uint32(len(c.partitions)) {
		c.step(i, &out.Out, func(p *holder.Partition) {
			p.DistrustClock(c.now())
			p.Tick(c.now(), &out.Out)
		})
	}
	c.emit(out)
}
