package cluster

import "time"

// Prolong extends the counters of all periods whose end is from, so that they last until to. Both are times of the wall clock.
// Prolong is idempotent, and affects only the words that this node has now.
//
// Prolong also keeps the counters that expire between the two times, because conversions between clocks and earlier calls move an
// expiry.
func (c *Cluster) Prolong(from, to time.Time) {
	ahead := c.clock() - c.config.Wall().UnixNano()
	// A counter outlives its period by a minute.
	first, until := from.UnixNano()+ahead, to.Add(time.Minute).UnixNano()+ahead
	for i := range c.partitions {
		p := &c.partitions[i]
		p.mu.Lock()
		p.Prolong(first, until, c.clock())
		p.tickSoon()
		p.unlock()
	}
}
