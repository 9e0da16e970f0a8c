package holder

import (
	"time"

	"weir/rpc"
)

// verdict is what this node knows about a peer at one instant; late.go explains the states. A peer that is only late
// keeps its partitions, and merely shows in the status, the log and the answers to clients' pings. A slow one has four
// consequences, which are the methods of verdict:
//
//	                 if this node is           even if the       even if this
//	                 well   stalled   late     peer complains    node leaves
//	opensCircuit     yes    no        no       yes               yes
//	givesUp          yes    no        no       no                no
//	complains        yes    yes       no       yes               yes
//	withholdsLease   yes    yes       yes      no                no
//
// A node complains by a flag in its answers to the peer's heartbeats. If two nodes complain to each other, only their
// link is late, and neither would do better than the other.
//
// Silence needs less evidence: a peer is silent after 150 ms without a frame. That becomes 300 ms if this node suspects
// itself, or either node is overloaded.
type verdict struct {
	// peer says whether the peer is quick, late or slow, by its answers to heartbeats.
	peer peerState
	// self says whether this node is well, stalled or late, and so whether a delay may be its own.
	self          selfState
	silent        bool // silent is true if no frame has arrived from the peer for too long, on any connection.
	peerComplains bool // peerComplains is true if the peer finds this node slow.
	leaving       bool // leaving is true if this node is leaving the cluster.
}

// opensCircuit reports whether calls go to the peer's replicas first, as they also do if it is silent.
func (v verdict) opensCircuit() bool {
	if v.silent {
		return true
	}
	return v.peer == peerSlow && v.self == selfWell
}

// givesUp reports whether this node stops waiting for the peer although it answers, and may take over its partitions.
func (v verdict) givesUp() bool {
	switch {
	case v.peerComplains: // Each node would keep taking partitions from the other.
		return false
	case v.leaving: // This node would take back the partitions that it has just handed over.
		return false
	}
	return v.peer == peerSlow && v.self == selfWell
}

// complains reports whether this node's pongs carry flagComplaint. A stall of this node must not interrupt a complaint: across a
// late link, the peer takes over as soon as the complaint ends.
func (v verdict) complains() bool { return v.peer == peerSlow && v.self != selfLate }

// withholdsLease reports whether this node keeps a lease that the view assigns to the peer. This node's own state does not
// matter, or it would hand the lease back after each of its stalls.
func (v verdict) withholdsLease() bool {
	switch {
	case v.silent:
		return true
	case v.peerComplains: // The peer is no slower than this node.
		return false
	case v.leaving: // The peer would take over a little later anyway.
		return false
	}
	return v.peer == peerSlow
}

// judge returns the verdict on a peer, given the state of this node. It changes nothing. The caller must hold mu.
func (d *Detector) judge(now int64, c *contact, self selfState) verdict {
	limit := d.limits(c).Silence
	if self.suspectsItself() {
		limit = d.normalLimits.MaxSilence
	}
	return verdict{
		peer:          c.lateness.state(now),
		self:          self,
		silent:        d.silence(now, c.activeAt) >= limit,
		peerComplains: c.pongFlags&flagComplaint != 0,
		leaving:       d.placement.Load().Leaving,
	}
}

// verdictOn returns the present verdict on a peer. It first checks for a pause of this node, which the next beat would notice too
// late: the caller would blame the peer for the silence, or trust a lease that is lost.
func (d *Detector) verdictOn(now int64, n rpc.Node) verdict {
	d.CountPauses(now)
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.judge(now, d.contact(n, now), d.assessSelf(now))
}

// Silent reports whether no frame has arrived from the peer lately.
func (d *Detector) Silent(now int64, n rpc.Node) bool { return d.verdictOn(now, n).silent }

// unresponsive reports whether the peer is silent, or so slow that this node gives up on it.
func (d *Detector) unresponsive(now int64, n rpc.Node) bool {
	v := d.verdictOn(now, n)
	return v.silent || v.givesUp()
}

// failed reports whether a holder has failed, given that a call to it has. tried is true if that call was this node's own, which
// is proof enough unless this node suspects itself.
func (d *Detector) failed(now int64, n rpc.Node, tried bool) bool {
	v := d.verdictOn(now, n)
	if v.silent || v.givesUp() {
		return true
	}
	return tried && !v.self.suspectsItself()
}

// Patience returns how much longer a late call should wait for the peer if no further frame arrives.
func (d *Detector) Patience(now int64, n rpc.Node, waited time.Duration) time.Duration {
	d.CountPauses(now)
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.contact(n, now)
	if d.judge(now, c, d.assessSelf(now)).givesUp() || d.deaf(now, c) {
		return 0
	}
	silence := d.silence(now, c.heardAt) // Use heardAt, because even a resting peer must answer a call.
	return min(d.limits(c).Call-silence, d.normalLimits.Deaf-waited)
}

// deaf reports whether the peer has long owed the answer to a heartbeat, as on a link that fails one way.
func (d *Detector) deaf(now int64, c *contact) bool {
	return c.unanswered != 0 && now-c.unanswered >= int64(d.normalLimits.Deaf)
}

// reviewComplaints publishes the members that may take over from this node, because they find it slow while it does not find them
// slow. [Peers.Bypassed] reads them. The caller must hold mu.
func (d *Detector) reviewComplaints(now int64) {
	var complainers []rpc.Node
	for _, m := range d.members {
		v := d.judge(now, d.contact(m.Node, now), d.ownState)
		if v.peerComplains && !v.silent && !v.complains() {
			complainers = append(complainers, m.Node)
		}
	}
	if complainers == nil {
		d.complainers.Store(nil)
		return
	}
	d.complainers.Store(new(complainers))
}
