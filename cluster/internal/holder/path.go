package holder

import (
	"slices"

	"weir/rpc"
)

// Path is the way of one call from the node that received it to the holder: first to the owner, then to the node that the owner
// names, and after a failure to one more node. So a call is sent at most three times, or four times with LastResort.
type Path struct {
	To rpc.Node // To is the node to ask now.
	// Hop is 0 if the path begins at the owner, which may name the holder. It becomes 1 for nodes that must pass the call on
	// themselves.
	Hop    uint8
	Failed rpc.Node // Failed is the node that failed this call, knew no holder or was skipped. It is zero if there is none.

	// owner is the node to which the view assigns the partition, and replica is the node to try after a failure.
	owner   rpc.Node
	replica rpc.Node
	// redirector is the node that named the holder, or zero if none has. If that holder fails, the call returns to this node
	// instead of the replica.
	redirector rpc.Node
	// failedOver is true once the call has moved on after a failure, or has skipped the owner. After that, only the skipped owner
	// and LastResort remain to be tried.
	failedOver bool
	skipped    rpc.Node // skipped is the owner if the path began without it, until it is tried after all. Otherwise it is zero.
	// lastResort is true once LastResort has moved the call on because no node knew the holder, which it does only once.
	lastResort bool
}

// Path returns the way of a call to the partition. The path begins at the replica if the owner's circuit is open, or if this node
// is the owner and is [Peers.Bypassed]. It does not skip a slow owner for a slow replica.
func (p *Peers) Path(partition uint32) Path {
	owner, replica := p.Placement().assigned(partition)
	if owner.IsZero() {
		owner = p.self // The last node of a cluster goes on alone.
	}
	path := Path{To: owner, owner: owner, replica: replica}
	skip := p.CircuitOpen(owner)
	if p.onlySlow(owner) && p.onlySlow(replica) { // The replica would pass the call on too late, and it would count twice.
		skip = false
	}
	if owner == p.self {
		skip = p.Bypassed(partition)
	}
	if skip && path.Fail() {
		path.skipped = owner
	}
	return path
}

// Bypassed reports whether the replica of a partition finds this node slow. The replica then takes over with the first call,
// and this node learns of that only later. So this node sends its own calls to the replica too, or both would decide meanwhile.
func (p *Peers) Bypassed(partition uint32) bool {
	complainers := p.complainers.Load()
	if complainers == nil {
		return false
	}
	_, replica := p.Placement().assigned(partition)
	return slices.Contains(*complainers, replica)
}

// Redirect moves on to the holder that the last node has named. It returns false if there is no node left to ask.
func (p *Path) Redirect(to rpc.Node) bool {
	if p.Hop > 0 || to.IsZero() { // From hop 1 on, nodes pass calls on and name no holder.
		return p.Fail()
	}
	p.redirector, p.To, p.Hop = p.To, to, 1
	return true
}

// Fail moves on after the last node has failed or does not know the holder: to the node that
// redirected the call, or else to the replica. It returns false if there is no node left to ask.
func (p *Path) Fail() bool {
	if !p.skipped.IsZero() { // The skipped owner has not been tried yet.
		p.Failed, p.To, p.Hop = p.To, p.skipped, 1
		p.skipped = rpc.Node{}
		return true
	}
	next := p.replica
	if !p.redirector.IsZero() {
		next = p.redirector
	}
	if p.failedOver || next.IsZero() || next == p.To {
		return false
	}
	p.failedOver = true
	p.Failed, p.To, p.Hop = p.To, next, 1
	return true
}

// LastResort moves on once more after no node has known the holder: to this node itself, because
// owner and replica may both have joined just now. If this node is the owner, it moves on to the
// replica, which had the partition before the owner joined.
func (p *Path) LastResort(self rpc.Node) bool {
	last := self
	if p.owner == self {
		last = p.replica
	}
	if p.lastResort || last.IsZero() || last == p.To || p.failedOver && p.replica == self {
		return false
	}
	p.lastResort, p.failedOver = true, true
	p.Failed, p.To, p.Hop = p.owner, last, 1
	return true
}

// FailedOver reports whether the call goes to another node because one has failed
// or knew no holder.
func (p *Path) FailedOver() bool { return p.failedOver }
