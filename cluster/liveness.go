package cluster

import (
	"time"

	"weir/ring"
	"weir/rpc"
)

// noteFrame notes that a frame has arrived from a peer. sign is inbound or outbound, by the connection on which it came.
func (c *Cluster) noteFrame(now int64, from rpc.Node, sign uint32) {
	p := c.members.Load().peer(from)
	p.note(sign)
	if p != nil && !p.connected() && c.peers.Silent(now, from) { // The peer is back.
		p.endBackOff()
	}
	c.peers.NoteAlive(now, from)
}

// HearsAll reports whether no other member is silent, and whether none of them is late or slow.
func (c *Cluster) HearsAll() (heard, quick bool) { return c.peers.HearsAll(c.now()) }

// StoodStill returns the length of a pause of this process that has just ended, or 0. A call that seems to arrive
// now may have waited that long.
func (c *Cluster) StoodStill() time.Duration { return c.peers.StoodStill(c.now()) }

// isLate reports whether calls avoid the member, or its answers stay late although they meet the timeout.
func (c *Cluster) isLate(m ring.Member) bool {
	if m.Name == c.self.Name {
		return false
	}
	return c.Circuit(m.Name) || c.peers.Health(c.now(), rpc.Node{Name: m.Name, Boot: m.Boot}).Delay > 0
}
