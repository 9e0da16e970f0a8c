package cluster

import (
	"context"
	"slices"
	"sync"

	"weir/cluster/internal/holder"
	"weir/internal/traces"
	"weir/leaky"
	"weir/rpc"
)

// delivery has the groups for one receiver, and the reusable memory of their calls.
type delivery struct {
	to      receiver
	groups  []*group
	request rpc.DecideRequest
	reply   rpc.DecideReply
}

// pack divides groups into one delivery for each next receiver. The result is valid until the next call.
func (s *store) pack(groups []*group) []delivery {
	deliveries := s.deliveries[:0]
	for _, g := range groups {
		to, i := g.next(), 0
		for i < len(deliveries) && deliveries[i].to != to {
			i++
		}
		if i == len(deliveries) {
			deliveries = slices.Grow(deliveries, 1)[:i+1]
			deliveries[i].to, deliveries[i].groups = to, deliveries[i].groups[:0]
		}
		deliveries[i].groups = append(deliveries[i].groups, g)
	}
	s.deliveries = deliveries
	return deliveries
}

// send sends groups to their next receivers, to all at the same time.
func (s *store) send(ctx context.Context, groups []*group) {
	c := s.cluster
	deliveries := s.pack(groups)
	if i := slices.IndexFunc(deliveries, c.isOwn); i >= 0 && len(deliveries) > 1 {
		// This node seldom has to wait for its own groups, so they usually need no goroutine.
		deliveries[0], deliveries[i] = deliveries[i], deliveries[0]
		if own := &deliveries[0]; !c.routeOwn(own) {
			var waiting sync.WaitGroup
			defer waiting.Wait()
			waiting.Go(func() { c.complete(ctx, own.groups) })
		}
		deliveries = deliveries[1:]
	}
	if others := deliveries[1:]; len(others) > 0 {
		if s.sendTogether(ctx, deliveries) {
			return
		}
		var calls sync.WaitGroup
		defer calls.Wait()
		for i := range others {
			calls.Go(func() { c.sendTo(ctx, &others[i]) })
		}
	}
	c.sendTo(ctx, &deliveries[0])
}

func (c *Cluster) isOwn(d delivery) bool { return d.to.node == c.self }

// sendTogether sends the deliveries without further goroutines, if each is one call on an open connection. It reports whether it
// has sent them. It declines traced calls, because the span of each must end with its own reply.
func (s *store) sendTogether(ctx context.Context, deliveries []delivery) bool {
	if traces.Traced(ctx) {
		return false
	}
	c := s.cluster
	members := c.members.Load()
	s.calls = s.calls[:0]
	for i := range deliveries {
		d := &deliveries[i]
		peer := members.peer(d.to.node)
		if _, rest := nextBatch(d.groups); len(rest) > 0 || peer == nil || !peer.calls.Connected() {
			return false
		}
		s.calls = append(s.calls, rpc.Call{Client: peer.calls.Client, Request: d.newRequest(d.to, d.groups), Reply: &d.reply})
	}
	version, sent := c.refusals.version.Load(), c.now()
	rpc.DecideAll(ctx, c.peers.Timeout(c.config.ForwardTimeout), s.calls)
	for i, call := range s.calls {
		d := &deliveries[i]
		c.noteAnswer(members.peer(d.to.node), d.groups, call.Reply, call.Err)
		c.noteForward(d.groups, call.Err, version, sent)
	}
	return true
}

// sendTo sends groups to one node, which may be this one.
func (c *Cluster) sendTo(ctx context.Context, d *delivery) {
	if d.to.node != c.self {
		c.forward(ctx, d.to, d.groups, d)
	} else if !c.routeOwn(d) {
		c.complete(ctx, d.groups)
	}
}

// routeOwn calls [Cluster.route] for a delivery to this node, and reports whether all its groups are done.
func (c *Cluster) routeOwn(d *delivery) (done bool) {
	for _, g := range d.groups {
		g.call = holder.Call{Hop: d.to.hop, Failed: d.to.failed}
		g.noteReason(ReasonNoHolder, nil)
	}
	return c.route(d.groups, c.clock())
}

// forward sends groups to another node, with as few calls as possible. The calls follow one
// another, so that the node decides the groups in order.
func (c *Cluster) forward(ctx context.Context, to receiver, groups []*group, memory *delivery) {
	for len(groups) > 0 {
		batch, rest := nextBatch(groups)
		version, sent := c.refusals.version.Load(), c.now()
		err := c.call(ctx, to, batch, c.config.ForwardTimeout, memory)
		if err != nil { // The remaining groups would fail too.
			batch, rest = groups, nil
		}
		c.noteForward(batch, err, version, sent)
		groups = rest
	}
}

// noteForward notes why a call has not decided groups, and caches its refusals. version and sent were read
// before the call.
func (c *Cluster) noteForward(groups []*group, err error, version uint64, sent int64) {
	answered := c.now()
	for _, g := range groups {
		if err != nil {
			g.route = holder.Route{Action: holder.Fail}
			g.noteReason(reasonOf(err), err)
			continue
		}
		g.noteReason(ReasonNoHolder, nil)
		if g.round.Cached && g.round.Action == leaky.Take && g.route.Action == holder.Decide && !g.route.Degraded {
			c.refusals.note(&g.checks[0], g.results[0], version, sent, answered)
		}
	}
}
