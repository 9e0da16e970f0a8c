package cluster

import (
	"context"
	"time"
)

// arrivalTime is how long a node that starts may take to offer its copies.
const arrivalTime = 5 * time.Second

// dismissUnknowable dismisses losses once all members are back, if this node has loaded a snapshot of release 0.3 or older. Such
// a snapshot has only words, and says nothing about partitions without counts. Their loss could therefore never end by a merge.
func (c *Cluster) dismissUnknowable() {
	now, m := c.now(), c.members.Load()
	allAreBack := len(m.living()) == len(m.byName) && !c.peers.AwaitsMembers(now)
	if allAreBack && time.Duration(now-c.opened.Load()) >= arrivalTime && c.disk.TakeOnlyWords() {
		c.Dismiss(context.Background())
	}
}
