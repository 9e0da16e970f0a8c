package holder

import (
	"slices"

	"weir/rpc"
)

// Action is what to do with a call.
type Action uint8

const (
	Decide  Action = iota // Decide means that this node decides the call now.
	Forward               // Forward means that the call goes to another node.
	Wait                  // Wait means that the call comes back in Out.Ready, after 3.2 seconds at most.
	Fail                  // Fail means that no node is known that could decide the call.
)

// Route says where a call goes next.
type Route struct {
	// Action says whether this node decides the call, forwards it, lets it wait, or fails it.
	Action   Action
	To       rpc.Node // To is the next node if the action is Forward.
	Degraded bool     // Degraded is true if the result may lack units that a failed holder has admitted.
}

const (
	// maxHop is how often a call is forwarded at most: by the node that received it, and by three
	// nodes that have just handed the partition over, as when several restart at once.
	maxHop = 4
	// maxWaiting bounds the calls that wait for one partition. Further calls fail.
	maxWaiting = 4096
)

// Call is a call for one partition, from a client or another node. It belongs to the partition
// while it waits.
type Call struct {
	Hop    uint8    // Hop is the hop of the rpc.DecideRequest. From 1 on, this node passes the call on instead of naming the holder.
	Failed rpc.Node // Failed is the node that failed to answer the call, or zero if none has.
	Tag    any      // Tag belongs to the user of this package, which finds its own state by it when the call has waited.

	// tried is true if this node has itself asked Failed in vain. That is stronger evidence of a failure than the caller's
	// report.
	tried bool
	// sentAt is when this node asked Failed, on the steady clock. It is 0 if this node could not connect. A call from before this
	// node could take over does not prove that the holder is dead.
	sentAt int64
	until  int64 // until is when the call stops waiting, on the steady clock.
	waited bool  // waited is true once the call has waited. It may wait again only after NoteFailure.
}

// NoteFailure notes that this node has itself tried the failed node, and got no answer. sentAt is when it sent the call, or 0 if
// it could not connect.
func (c *Call) NoteFailure(failed rpc.Node, sentAt int64) {
	c.Failed, c.tried, c.sentAt, c.waited = failed, true, sentAt, false
}

// Route returns where the call goes. It may make this node the holder.
func (p *Partition) Route(now int64, c *Call, out *Out) Route {
	if p.Decides(now) {
		return Route{Action: Decide}
	}
	p.beginStep(now, out)
	r := p.routeOrKeep(c)
	p.endStep(out)
	return r
}

// routeOrKeep routes a call, and adds it to the waiting calls if it must wait. A call waits only once, and fails the second time.
func (p *Partition) routeOrKeep(c *Call) Route {
	r := p.route(c)
	switch {
	case r.Action == Forward && (r.To == p.peers.self || c.Hop >= maxHop):
		return Route{Action: Fail}
	case r.Action != Wait:
		return r
	case c.waited || len(p.waiting) >= maxWaiting:
		return Route{Action: Fail}
	}
	c.waited = true
	c.until = p.now + int64(p.peers.RelayTimeout())
	switch {
	case p.retired:
		c.until += int64(p.peers.RelayTimeout())
	case p.role == roleGranting:
		c.until = max(c.until, p.grantDue(c))
	// This node was paused, and must first find out whether another node has taken over.
	case p.role == roleHolder:
		c.until = p.now + int64(unreachableAfter+2*retryAfter)
	}
	p.waiting = append(p.waiting, c)
	return r
}

// route chooses the route of a call by this node's role. A node that can neither decide nor take over tries the known holder,
// then the owner, then the node that a survey has suggested, and finally a new survey.
func (p *Partition) route(c *Call) Route {
	switch {
	case p.retired:
		return p.routeRetired()
	case p.role == roleHolder:
		if !p.confirm() {
			return Route{Action: Wait}
		}
		degraded := p.degradeNext
		p.degradeNext = false
		return Route{Action: Decide, Degraded: degraded}
	case p.role == roleRecovering, p.role == roleGranting && !c.waited && p.now < p.grantDue(c):
		return Route{Action: Wait}
	case p.canTakeOver():
		return p.routeReplica(c)
	}
	owner, _ := p.peers.Placement().assigned(p.id)
	switch {
	case p.peers.hasRoute(p.holder) && p.isPeer(p.holder) && p.worthAsking(c, p.holder):
		return Route{Action: Forward, To: p.holder}
	case !owner.IsZero() && owner != p.peers.self && p.worthAsking(c, owner):
		return Route{Action: Forward, To: owner}
	case owner.IsZero() && p.leavesLast():
		p.open(p.epoch + 1)
		return Route{Action: Decide}
	case !p.suggested.IsZero() && p.now-p.suggestedAt < int64(newsLifetime) && p.worthAsking(c, p.suggested):
		return Route{Action: Forward, To: p.suggested}
	}
	return p.routeBySurvey(c)
}

// routeReplica routes a call at the replica. It takes over if the holder has failed the call and
// does not answer this node either.
func (p *Partition) routeReplica(c *Call) Route {
	gone := p.gone(p.holder)
	// The call has bounced between this node and the owner, so the grant is not arriving. If this node failed the call now, the
	// owner would take over without the changes in the grant. This node has those changes, so it takes the lease back.
	takesBack := p.role == roleGranting && c.Hop >= maxHop
	switch {
	case !gone && !takesBack && !p.holderFailed(c):
		return Route{Action: Forward, To: p.holder}
	case p.takeOver():
		p.contested = true
		p.reviewContest()
		return Route{Action: Decide, Degraded: !gone}
	case p.survey.number != 0:
		return Route{Action: Wait}
	}
	return Route{Action: Fail}
}

// holderFailed reports whether the holder has failed the call, and does not answer this node either.
func (p *Partition) holderFailed(c *Call) bool {
	return sameNode(c.Failed, p.holder) && p.peers.failed(p.now, p.holder, c.tried && c.sentAt > p.canTakeOverSince)
}

// routeBySurvey starts a survey for a call if no holder is known.
func (p *Partition) routeBySurvey(c *Call) Route {
	ended := p.survey.endedAt
	p.startSurvey()
	switch {
	case p.role == roleHolder: // There is no other node.
		return Route{Action: Decide}
	case p.survey.number != 0:
		p.awaitNewMembers(&p.survey) // So far the survey may ask only the holder, which has failed this call.
		return Route{Action: Wait}
	case p.survey.endedAt != ended: // The survey has ended at once, perhaps with a result.
		return p.route(c)
	}
	return Route{Action: Fail} // Another survey has just failed to find the holder.
}

// worthAsking reports whether the call should be forwarded to a node. A node that has failed the caller may still answer this
// node, unless this node has tried it too, or finds it unresponsive.
func (p *Partition) worthAsking(c *Call, n rpc.Node) bool {
	return !sameNode(c.Failed, n) || !c.tried && !p.peers.unresponsive(p.now, n)
}

// Retire makes this node decide nothing more, because it is about to stop. The replica takes
// over without loss once [Status].ReplicaLags is false.
func (p *Partition) Retire(now int64, out *Out) {
	p.retired = true
	p.Flush(now, out)
}

// routeRetired routes a call at a node that is about to stop. While the replica lacks changes,
// the call waits, so that the replica does not take over without them.
func (p *Partition) routeRetired() Route {
	switch {
	case p.role == roleHolder && p.lease.replica.exists() && p.lease.replica.lags():
		return Route{Action: Wait}
	case !p.hasLease() && p.isPeer(p.holder):
		return Route{Action: Forward, To: p.holder}
	}
	return Route{Action: Fail}
}

// routeWaiting routes the waiting calls again: all of them, or only the calls whose time is up.
func (p *Partition) routeWaiting(all bool) {
	calls := p.waiting
	p.waiting = nil
	for _, c := range calls {
		if !all && p.now < c.until {
			p.waiting = append(p.waiting, c)
		} else if r := p.routeOrKeep(c); r.Action != Wait {
			p.out.Ready = append(p.out.Ready, Ready{c, r})
		}
	}
}

// Abandon removes a waiting call whose caller has given up.
func (p *Partition) Abandon(c *Call) {
	p.waiting = slices.DeleteFunc(p.waiting, func(other *Call) bool { return other == c })
}
