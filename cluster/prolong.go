package cluster

import "time"

// Prolong makes this node keep the counters of all periods that end at from until to. Both are times of
// the wall clock. It is idempotent, and affects the words that the node has now.
//
// It also keeps the counters that expire between the two instants, because shifts between clocks and
// earlier calls move an expiry.
func (c *Cluster) Prolong(from, to time.Time) {
	ahead := c.clock() - c.config.Wall().UnixNano()
	first, until := from.UnixNano()+ahead, to.Add(time.Minute).UnixNano()+ahead // a count outlives its period by a minute
	for i := range c.partitions {
		p := &c.partitions[i]
		p.mu.Lock()
		p.Prolong(first, until, c.clock())
		p.tickSoon()
		p.unlock()
	}
}
