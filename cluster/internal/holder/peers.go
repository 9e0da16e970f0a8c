package holder

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/rpc"
)

// If no node has had a request for a second, the cluster rests: it sends a tenth of its heartbeats, and may notice a failure half
// a second later. The next request ends the rest. If that request needs a node that has failed unnoticed, it takes as long as if
// the node had failed just then.
//
// A paused virtual machine, as during a live migration, behaves like a node that hangs. But its own clock does not show
// the pause, so it may decide for up to 0.1 seconds before it compares clocks with the others. If the cluster rests, it
// compares them within half a second, or within 0.1 seconds of its first request. After a pause of up to a second, a
// replica's rate limits may also be too empty, by as many units as return during the pause.

// State is what a member is doing, according to gossip.
type State uint8

const (
	Joining State = iota // Joining means that the member holds no partition yet.
	Active
	Leaving
	Failed // Failed may be wrong, if the node was only paused.
)

// Member is one run of a member, from a start of its process to the end, with its state.
type Member struct {
	rpc.Node
	// State says whether the member is joining, active, leaving or failed, according to gossip.
	State State
}

// mayHold reports whether the member lives and may hold partitions, according to gossip.
func (m Member) mayHold() bool { return m.State == Active || m.State == Leaving }

// Placement is the part of a view that the protocol needs. It is immutable.
type Placement struct {
	Others   []Member   // Others has all members except this node.
	Owners   []rpc.Node // Owners has the owner of each partition. An entry is zero if no member is active.
	Replicas []rpc.Node // Replicas has the replica of each partition, or zero if it has none. With zones, that need not be the next owner.
	Leaving  bool       // Leaving is true if this node is leaving the cluster. It then takes no new copy, and no longer acts as an owner.

	// SameZone has the other members in this node's availability zone. A holder avoids them when it must choose a replica itself.
	SameZone []rpc.Node
}

// assigned returns the nodes that the view assigns the partition to.
func (p *Placement) assigned(partition uint32) (owner, replica rpc.Node) {
	if int(partition) < len(p.Owners) {
		return p.Owners[partition], p.Replicas[partition]
	}
	return rpc.Node{}, rpc.Node{}
}

// Owns reports whether the view assigns the partition to the node.
func (p *Placement) Owns(partition uint32, node rpc.Node) bool {
	owner, _ := p.assigned(partition)
	return owner == node
}

func (p *Placement) anyFailed() bool { return p.has(Failed) }

// has reports whether another member is in the state.
func (p *Placement) has(state State) bool {
	return slices.ContainsFunc(p.Others, func(m Member) bool { return m.State == state })
}

// preferOtherZones returns the nodes outside this node's zone, or all of them if there are none.
func (p *Placement) preferOtherZones(nodes []rpc.Node) []rpc.Node {
	if len(p.SameZone) == 0 {
		return nodes
	}
	outside := slices.DeleteFunc(slices.Clone(nodes), func(n rpc.Node) bool { return slices.Contains(p.SameZone, n) })
	if len(outside) == 0 {
		return nodes
	}
	return outside
}

// Peers is what all partitions of a node share: the view, the failure detector, and the rate at
// which the node builds copies. It is safe for concurrent use.
type Peers struct {
	// Detector has the view, and finds out by heartbeats which members have failed or are slow.
	Detector
	// flows paces the batches of all partitions to each peer, so that they do not fill the link and delay heartbeats and calls.
	flows   flows
	copying copyThrottle // copying limits how many words a second this node sends to build copies.
	// journals makes the partitions take turns at sending their journals, the logs of recent changes. Sending them would
	// otherwise take several cores while a member is missing.
	journals turns
}

// NewPeers returns the Peers of a node that knows no other node yet. Each partition gets 0 or 1
// replicas. forward is how long a call to another node may take.
func NewPeers(self rpc.Node, replicas int, forward time.Duration, now int64) *Peers {
	p := new(Peers)
	p.replicas = replicas
	p.Detector.init(self, forward, now)
	p.placement.Store(&Placement{})
	return p
}

// SetPlacement puts a new view into force.
func (p *Peers) SetPlacement(now int64, to *Placement) {
	p.setMembers(now, to.Others)
	p.placement.Store(to)
	p.flows.keep(p.hasRoute)
}

// Placement returns the view in force.
func (p *Peers) Placement() *Placement { return p.placement.Load() }

// hasRoute reports whether this node can send to n, which it can if the view shows that run of
// the member, alive or failed.
func (p *Peers) hasRoute(n rpc.Node) bool {
	return slices.ContainsFunc(p.Placement().Others, func(m Member) bool { return m.Node == n })
}

// possibleHolders returns the other members that may hold partitions. A member that gossip
// reports as failed is one of them as long as its heartbeats arrive.
func (p *Peers) possibleHolders(now int64) (holders []rpc.Node) {
	for _, m := range p.Placement().Others {
		if m.State != Joining && !p.gone(now, m.Node) {
			holders = append(holders, m.Node)
		}
	}
	return holders
}

// substitute returns the node that keeps the copy of a partition while its replica is unreachable. It prefers nodes in other
// zones, and among those the current substitute. It returns zero if no node is reachable.
func (p *Peers) substitute(partition uint32, current rpc.Node) rpc.Node {
	reachable := p.Placement().preferOtherZones(p.reach.Load().with)
	switch {
	case len(reachable) == 0:
		return rpc.Node{}
	case slices.Contains(reachable, current):
		return current
	}
	return reachable[int(partition)%len(reachable)]
}

// Situation is everything that a partition depends on besides its messages: the view, the reachable members, and this node's
// pauses. Comparing two situations with == shows whether any of these has changed.
type Situation struct {
	placement *Placement
	reach     *reachability
	pauses    uint64
}

// Situation returns the present situation.
func (p *Peers) Situation(now int64) Situation {
	s := p.situationWithoutPauses()
	s.pauses = p.CountPauses(now)
	return s
}

// situationWithoutPauses returns the present situation, with 0 pauses.
func (p *Peers) situationWithoutPauses() Situation {
	return Situation{placement: p.placement.Load(), reach: p.reach.Load()}
}

const (
	wordTime  = time.Second / 450_000 // wordTime is the average time between two words that a node sends to build copies.
	wordBurst = 10 * time.Millisecond // wordBurst is how far the node may be ahead of that rate.
)

// copyThrottle limits how fast a node builds copies on a quick link, so that moving partitions leaves CPU time for decisions. It
// is a leaky bucket: sent is the time at which the words sent so far would have been sent at an even rate.
type copyThrottle struct{ sent atomic.Int64 }

// allows reports whether the node may send words now.
func (t *copyThrottle) allows(now int64) bool { return t.sent.Load()-now <= int64(wordBurst) }

// count notes that the node has sent words.
func (t *copyThrottle) count(now int64, words int) {
	for {
		sent := t.sent.Load()
		if t.sent.CompareAndSwap(sent, max(sent, now)+int64(words)*int64(wordTime)) {
			return
		}
	}
}
