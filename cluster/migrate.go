package cluster

import (
	"context"
	"time"
)

// arrivalTime is how long a node that starts may take to offer its copies.
const arrivalTime = 5 * time.Second

// dismissUnknowable ends losses when all members are back, but this node's snapshot has only words, as up to release 0.3.
// It says nothing about partitions without counts, so such a loss could never end.
func (c *Cluster) dismissUnknowable() {
	now, m := c.now(), c.members.Load()
	allAreBack := len(m.living()) == len(m.byName) && !c.peers.AwaitsMembers(now)
	if allAreBack && time.Duration(now-c.opened.Load()) >= arrivalTime && c.disk.TakeOnlyWords() {
		c.Dismiss(context.Background())
	}
}
