package cluster

// A seal, a full copy and the first merge after a failure take time for each count of a partition, under its lock. A call
// for that partition then holds up the reader of its connection, and so the calls and heartbeats behind it. That is no
// fault: such a cluster works, and settles after at most one stall.

import (
	"fmt"

	"weir/internal/english"
)

const (
	// largeCounts is the partition size up to which a node's failure holds no other partition up for half a second.
	largeCounts = 100_000
	// largeFactor is how many times the average of the others a large partition must also exceed. If all partitions were
	// large, another key would not help.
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
	if !hasLarge { // so that the usual node takes no lock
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

// outlier returns the largest of the sizes if it is beyond the bound, and else 0. The average is that of the others,
// because a node of a large cluster holds only a few partitions.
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

// warnIfLarge warns when this node has come to hold a large partition. It returns whether it holds one, for the next call.
func (c *Cluster) warnIfLarge(hasWarned bool) (isLarge bool) {
	counts := c.largePartition()
	if counts > 0 && !hasWarned {
		c.config.Log.Warn("one partition has far more counts than the others, so the failure of a node can stall other requests",
			"counts", counts, "hint", largeAdvice)
	}
	return counts > 0
}
