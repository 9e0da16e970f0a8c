package cluster

// Sealing a partition, copying it whole, and its first merge after a failure take time for each of its counts, under the
// partition's lock. A forwarded call for that partition then holds up the reader of its connection, and so the calls and
// heartbeats behind it. This file warns of partitions that are large enough for that to matter. They are no fault: such a cluster
// works, and settles after at most one stall.

import (
	"fmt"

	"weir/internal/english"
)

const (
	// largeCounts is the size of a partition up to which a node's failure holds up no other partition for half a second.
	largeCounts = 100_000
	// largeFactor is by how much a large partition must also exceed the average of the others. If all partitions were large,
	// choosing another key would not help.
	largeFactor = 10
)

const largeAdvice = "reorder the key, as in [caller, params.org], or divide the group. That costs a round trip, " +
	"and starts the counts from 0; the old ones stay until they expire. See docs/routes.md#large-tenants"

// describeLarge returns the note on a large partition of this node, or "".
func (c *Cluster) describeLarge() string {
	counts := c.largePartition()
	if counts == 0 {
		return ""
	}
	return fmt.Sprintf("holds %s counts in one partition, so the failure of a node can stall other requests. To spread them, %s",
		english.Number(int64(counts)), largeAdvice)
}

// largePartition returns the counts of the largest partition that this node holds, or 0 if that is within the bound.
func (c *Cluster) largePartition() int {
	hasLarge := false
	for i := range c.partitions {
		hasLarge = hasLarge || c.partitions[i].Table().Len() > largeCounts
	}
	if !hasLarge { // The usual node returns here, without taking a lock.
		return 0
	}
	var held []int
	now := c.now()
	for i := range c.partitions {
		if p := &c.partitions[i]; p.status(now).Holds {
			held = append(held, p.Table().Len())
		}
	}
	return outlier(held)
}

// outlier returns the largest of the sizes if it exceeds both largeCounts and largeFactor times the average, and otherwise 0. The
// average leaves the largest size out, because a node of a large cluster holds only a few partitions.
func outlier(sizes []int) int {
	largest, sum := 0, 0
	for _, n := range sizes {
		largest = max(largest, n)
		sum += n
	}
	average := (sum - largest) / max(len(sizes)-1, 1)
	if largest <= max(largeCounts, largeFactor*average) {
		return 0
	}
	return largest
}

// warnIfLarge reports whether this node holds a large partition, and warns of it unless hasWarned is true. Pass the result to the
// next call, so that the warning appears once.
func (c *Cluster) warnIfLarge(hasWarned bool) (isLarge bool) {
	counts := c.largePartition()
	if counts > 0 && !hasWarned {
		c.config.Log.Warn("one partition has far more counts than the others, so the failure of a node can stall other requests",
			"counts", counts, "hint", largeAdvice)
	}
	return counts > 0
}
