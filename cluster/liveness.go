package cluster

import (
	"time"

	"weir/rpc"
)

// heard notes that a frame has arrived from a peer, on any connection.
func (c *Cluster) heard(now int64, from rpc.Node, sign uint32) {
	p := c.members.Load().peer(from)
	p.note(sign)
	if p != nil && !p.connected() && c.peers.Silent(now, from) { // the peer is back
		p.endBackOff()
	}
	c.peers.MarkAlive(now, from)
}

// HearsAll reports whether no other member is silent, and whether none of them is slow.
func (c *Cluster) HearsAll() (heard, quick bool) { return c.peers.HearsAll(c.now()) }

// StoodStill returns the length of a pause of this process that has just ended, or 0. A call that seems to arrive
// now may have waited that long.
func (c *Cluster) StoodStill() time.Duration { return c.peers.StoodStill(c.now()) }
