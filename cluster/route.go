package cluster

import (
	"context"
	"errors"
	"sync"

	"weir/cluster/internal/holder"
	"weir/rpc"
)

// route decides each group whose partition this node holds, and finds the route of each other group. It reports whether nothing
// is left to do here, so that [Cluster.complete] is not needed.
func (c *Cluster) route(groups []*group, at int64) (done bool) {
	out := newOutput()
	done = true
	for _, g := range groups {
		c.routeGroup(g, at, &out.Out)
		done = done && g.route.Action != holder.Wait && !g.mustPassOn() && g.copied == nil
	}
	c.emit(out)
	return done
}

// mustPassOn reports whether this node has to forward the group itself. At hop 0 it only names the holder, and the node that has
// received the request calls the holder.
func (g *group) mustPassOn() bool { return g.route.Action == holder.Forward && g.call.Hop > 0 }

// complete finishes the groups that route has left: it waits for the waiting groups, and passes on the groups that another node
// holds. While its partition moves, a group can alternate between the two a few times. Finally, complete waits until the replicas
// have the refunds.
func (c *Cluster) complete(ctx context.Context, groups []*group) {
	const rounds = 4
	for range rounds {
		calls := make(map[receiver][]*group)
		for _, g := range groups {
			if g.route.Action == holder.Wait {
				c.await(ctx, g)
			}
			if g.mustPassOn() {
				to := receiver{g.route.To, g.call.Hop + 1, g.call.Failed}
				calls[to] = append(calls[to], g)
			}
		}
		if len(calls) == 0 {
			break
		}
		var running sync.WaitGroup
		for to, groups := range calls {
			running.Go(func() { c.passOn(ctx, to, groups) })
		}
		running.Wait()
	}
	for _, g := range groups {
		if g.route.Action == holder.Wait {
			c.stopWaiting(g)
		}
		if g.mustPassOn() {
			g.route = holder.Route{Action: holder.Fail}
		}
	}
	c.awaitCopies(ctx, groups)
}

// maxQuick is the number of groups that a healthy node always decides within the timeout of passOn, even if it is busy. A timeout
// with more groups is no evidence of a failure.
const maxQuick = 16

// passOn forwards groups to the node that should hold their partitions. If that node does not decide a group, this node notes the
// failure and routes the group again, which may make it take over.
func (c *Cluster) passOn(ctx context.Context, to receiver, groups []*group) {
	for len(groups) > 0 {
		var batch []*group
		batch, groups = nextBatch(groups)
		sent := c.now()
		pauses := c.peers.CountPauses(sent)
		err := c.call(ctx, to, batch, c.peers.RelayTimeout(), new(delivery))
		paused := c.peers.CountPauses(c.now()) != pauses
		code := rpc.CodeOf(err)
		tooMany := code == rpc.CodeTimeout && len(batch) > maxQuick
		if errors.Is(err, errNoMember) {
			sent = 0
		}
		out := newOutput()
		for _, g := range batch {
			switch {
			case err == nil && g.route.Action == holder.Decide:
				continue
			case g.maybeApplied || code == rpc.CodeOverloaded || paused || tooMany || ctx.Err() != nil:
				// A retry would be unsafe, or the cause is this node, its caller or the number of groups. So the other node is
				// not blamed.
				g.route = holder.Route{Action: holder.Fail}
				continue
			}
			g.call.NoteFailure(to.node, sent)
			c.routeGroup(g, c.clock(), &out.Out)
			// Call the same node again only after a timeout that this node itself may have caused.
			if g.route.Action == holder.Forward && g.route.To == to.node && (code != rpc.CodeTimeout || !c.peers.SuspectsItself()) {
				g.route = holder.Route{Action: holder.Fail}
			}
		}
		c.emit(out)
	}
}

// awaitCopies waits until the replicas know of all refunds. If a replica does not confirm in time,
// the result is degraded: a failure now would undo the refund.
func (c *Cluster) awaitCopies(ctx context.Context, groups []*group) {
	// The wait is short, because the nodes that have passed the groups on must still be waiting when it ends.
	ctx, cancel := context.WithTimeout(ctx, c.peers.RelayTimeout())
	defer cancel()
	for _, g := range groups {
		if g.copied == nil {
			continue
		}
		select {
		case <-g.copied:
			continue
		case <-ctx.Done():
		case <-c.stop:
		}
		if c.partitions[g.checks[0].Partition].stopAwaitingCopy(g.copied) {
			g.route.Degraded = true
		}
	}
}
