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

// parcel is the groups for one receiver, with the memory of their calls.
type parcel struct {
	to      receiver
	groups  []*group
	request rpc.DecideRequest
	reply   rpc.DecideReply
}

// pack sorts groups by their next receivers.
func (m *Memory) pack(groups []*group) []parcel {
	parcels := m.parcels[:0]
	for _, g := range groups {
		to, i := g.next(), 0
		for i < len(parcels) && parcels[i].to != to {
			i++
		}
		if i == len(parcels) {
			parcels = slices.Grow(parcels, 1)[:i+1]
			parcels[i].to, parcels[i].groups = to, parcels[i].groups[:0]
		}
		parcels[i].groups = append(parcels[i].groups, g)
	}
	m.parcels = parcels
	return parcels
}

// send sends groups to their next receivers, to all at the same time.
func (c *Cluster) send(ctx context.Context, groups []*group, memory *Memory) {
	parcels := memory.pack(groups)
	if i := slices.IndexFunc(parcels, c.isOwn); i >= 0 && len(parcels) > 1 {
		// This node seldom has to wait for its own groups, so they usually need no goroutine.
		parcels[0], parcels[i] = parcels[i], parcels[0]
		if own := &parcels[0]; !c.routeOwn(own) {
			var waiting sync.WaitGroup
			defer waiting.Wait()
			waiting.Go(func() { c.complete(ctx, own.groups) })
		}
		parcels = parcels[1:]
	}
	if others := parcels[1:]; len(others) > 0 {
		if c.sendTogether(ctx, parcels, memory) {
			return
		}
		var calls sync.WaitGroup
		defer calls.Wait()
		for i := range others {
			calls.Go(func() { c.sendTo(ctx, &others[i]) })
		}
	}
	c.sendTo(ctx, &parcels[0])
}

func (c *Cluster) isOwn(p parcel) bool { return p.to.node == c.self }

// sendTogether sends the parcels without further goroutines, if each is one call on an open connection. It
// reports whether it did. It does not send traced calls, because each span must end with its own reply.
func (c *Cluster) sendTogether(ctx context.Context, parcels []parcel, memory *Memory) bool {
	if traces.Traced(ctx) {
		return false
	}
	members := c.members.Load()
	memory.calls = memory.calls[:0]
	for i := range parcels {
		p := &parcels[i]
		peer := members.peer(p.to.node)
		if _, rest := nextBatch(p.groups); len(rest) > 0 || peer == nil || !peer.calls.Connected() {
			return false
		}
		memory.calls = append(memory.calls, rpc.Call{Client: peer.calls.Client, Request: p.newRequest(p.to, p.groups), Reply: &p.reply})
	}
	version, sent := c.refusals.version.Load(), c.now()
	rpc.DecideAll(ctx, c.peers.Timeout(c.config.ForwardTimeout), memory.calls)
	for i, call := range memory.calls {
		p := &parcels[i]
		c.noteAnswer(members.peer(p.to.node), p.groups, call.Reply, call.Err)
		c.noteForward(p.groups, call.Err, version, sent)
	}
	return true
}

// sendTo sends groups to one node, which may be this one.
func (c *Cluster) sendTo(ctx context.Context, p *parcel) {
	if p.to.node != c.self {
		c.forward(ctx, p.to, p.groups, p)
	} else if !c.routeOwn(p) {
		c.complete(ctx, p.groups)
	}
}

// routeOwn is [Cluster.route] for a parcel to this node.
func (c *Cluster) routeOwn(p *parcel) (done bool) {
	for _, g := range p.groups {
		g.call = holder.Call{Hop: p.to.hop, Failed: p.to.failed}
		g.noteReason(ReasonNoHolder, nil)
	}
	return c.route(p.groups, c.clock())
}

// forward sends groups to another node, with as few calls as possible. The calls follow one
// another, so that the node decides the groups in order.
func (c *Cluster) forward(ctx context.Context, to receiver, groups []*group, memory *parcel) {
	for len(groups) > 0 {
		batch, rest := nextBatch(groups)
		version, sent := c.refusals.version.Load(), c.now()
		err := c.call(ctx, to, batch, c.config.ForwardTimeout, memory)
		if err != nil { // the remaining ones would fail, too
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
		if g.options.CachedRefusals && g.options.Action == leaky.Take && g.route.Action == holder.Decide && !g.route.Degraded {
			c.refusals.note(&g.checks[0], g.results[0], version, sent, answered)
		}
	}
}
