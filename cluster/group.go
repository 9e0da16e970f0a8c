package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/txn"
	"weir/internal/traces"
	"weir/leaky"
	"weir/rpc"
)

// group is a group of checks on its way to the node that decides it. The first node, which has received the request, makes a
// group for checks that it cannot decide at once. A node to which the checks are forwarded does the same.
type group struct {
	checks []leaky.Check
	// round has the action to apply to the checks, and says what to do if no node answers.
	round   txn.Round
	results []leaky.Result // results has what the deciding node returned. It is empty until then.
	route   holder.Route   // route is what the last node has done with the group, or says to do next.

	// call is the group's state on a node that looks for the holder. While the group waits, its partition refers to call.
	call holder.Call
	// ready receives the route of a group that has waited. It is nil until the group waits.
	ready chan holder.Route
	// copied is closed when the replica knows of the group's refund. It is nil if the answer need not wait for that.
	copied chan struct{}

	// maybeApplied is true if a node has failed after it may have applied a charge or a refund. A retry could apply that twice.
	maybeApplied bool
	// maybeTaken is true if a node has failed after it may have applied a take. A take is repeated all the same, because the
	// caller needs a decision.
	maybeTaken bool

	// Only the first node uses the fields below.
	reply *txn.Reply // reply is where the caller of Decide finds the outcome.
	// path has the node to ask next, and chooses another one after a redirect or a failure.
	path holder.Path
	// latest says why the last node has not decided the group. Only ReasonNoHolder allows the path's LastResort.
	latest Reason
	// reason is the first reason other than ReasonNoHolder, or ReasonNoHolder if there was no other. The metrics and the log give
	// it if no node decides the group.
	reason Reason
	err    error // err is the error that caused reason, or nil if no failed call did.
}

// receiver is the next node for some groups, with what their call says about their way so far. Groups with equal receivers can
// share a call.
type receiver struct {
	node   rpc.Node
	hop    uint8    // hop is the Hop of the rpc.DecideRequest. From 1 on, the node passes groups on instead of naming their holder.
	failed rpc.Node // failed is the node that has failed these groups before, or zero.
}

// next returns the next node on the path.
func (g *group) next() receiver { return receiver{g.path.To, g.path.Hop, g.path.Failed} }

// noteReason notes why a node has not decided the group. err is nil if its call has not failed.
func (g *group) noteReason(reason Reason, err error) {
	g.latest = reason
	if g.reason == ReasonNoHolder {
		g.reason, g.err = reason, err
	}
}

// culprit returns the name of the node that should have decided the group, but did not. It returns ""
// if only the node that has decided the group knows.
func (g *group) culprit() string {
	if failure, ok := errors.AsType[*rpc.Error](g.err); ok {
		return failure.Peer
	}
	switch {
	case !g.path.Failed.IsZero():
		return g.path.Failed.Name
	case g.route.Action == holder.Decide:
		return g.call.Failed.Name
	}
	return g.path.To.Name
}

// mustNotRetry reports whether a retry could charge or refund twice. A second refund would return
// units of other callers, and a second charge could lock the caller out for hours. A second take
// admits nothing extra, and the other actions are idempotent.
func (g *group) mustNotRetry(err error) bool {
	action := g.round.Action
	return (action == leaky.Charge || action == leaky.Refund) && g.mayCount(err)
}

// mayCount reports whether a node may have counted the group's cost although its call has failed. Slots do not matter here,
// because a ticket counts once, however often it arrives.
func (g *group) mayCount(err error) bool {
	failure, ok := errors.AsType[*rpc.Error](err)
	return ok && failure.Sent && slices.ContainsFunc(g.checks, func(c leaky.Check) bool { return c.Cost > 0 && !c.Rule.Traits().Tickets })
}

// nextBatch returns as many groups as one request can carry, and the rest.
func nextBatch(groups []*group) (batch, rest []*group) {
	checks := len(groups[0].checks)
	n := 1
	for n < len(groups) && n < rpc.MaxGroups && checks+len(groups[n].checks) <= rpc.MaxChecks {
		checks += len(groups[n].checks)
		n++
	}
	return groups[:n], groups[n:]
}

// errNoMember means that a node has named a holder that this node does not know.
var errNoMember = errors.New("no such member")

// call sends groups to another node, and stores its answer in them.
func (c *Cluster) call(ctx context.Context, to receiver, groups []*group, timeout time.Duration, memory *delivery) error {
	p := c.members.Load().peer(to.node)
	if p == nil {
		return &rpc.Error{Code: rpc.CodeUnavailable, Peer: to.node.Name, Err: errNoMember}
	}
	end := traces.Forward(ctx, p.node.Name)
	err := p.calls.DecideInto(ctx, c.peers.Timeout(timeout), memory.newRequest(to, groups), &memory.reply)
	if err != nil {
		end(rpc.CodeOf(err).String())
	} else {
		end("")
	}
	c.noteAnswer(p, groups, &memory.reply, err)
	return err
}

// newRequest returns the request for groups, in the delivery's memory.
func (d *delivery) newRequest(to receiver, groups []*group) *rpc.DecideRequest {
	d.request = rpc.DecideRequest{Hop: to.hop, Failed: to.failed, Action: groups[0].round.Action, Groups: d.request.Groups[:0]}
	for _, g := range groups {
		d.request.Groups = append(d.request.Groups, g.checks)
	}
	return &d.request
}

// noteAnswer stores the reply or the error of a call in its groups.
func (c *Cluster) noteAnswer(p *peer, groups []*group, reply *rpc.DecideReply, err error) {
	if err != nil {
		c.noteError(p, err)
		c.config.Log.Debug("a call to another node failed", "node", p.node.Name, "error", err)
		for _, g := range groups {
			g.maybeApplied = g.mustNotRetry(err)
			g.maybeTaken = g.maybeTaken || g.round.Action.Takes() && g.mayCount(err)
		}
		return
	}
	for i, g := range groups {
		answer := &reply.Groups[i]
		g.maybeTaken = g.maybeTaken || answer.NotHolder && answer.Degraded
		switch {
		case !answer.NotHolder:
			g.results = append(g.results, answer.Results...)
			g.route = holder.Route{Action: holder.Decide, Degraded: answer.Degraded}
		// If the named holder is unknown here, the call fails, and returns to the node that has named it and can reach it.
		case answer.Holder != "":
			g.route = holder.Route{Action: holder.Forward, To: c.nodeNamed(answer.Holder)}
		default:
			g.route = holder.Route{Action: holder.Fail}
		}
	}
}

// reasonOf returns the reason that metrics give for the error of a call.
func reasonOf(err error) Reason {
	if errors.Is(err, errNoMember) {
		return ReasonNoHolder
	}
	switch rpc.CodeOf(err) {
	case rpc.CodeTimeout:
		return ReasonTimeout
	case rpc.CodeOverloaded:
		return ReasonOverloaded
	}
	return ReasonUnavailable
}
