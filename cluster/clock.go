package cluster

import (
	"context"
	"time"

	"weir/cluster/internal/holder"
	"weir/rpc"
)

// Nodes compare their clocks by an empty call. Package rpc shifts the words that go to a peer by the difference, and a sudden
// change of the difference reveals that this machine was paused. Pongs carry a clock as well, which saves most of these calls.
const (
	// measureEvery is the time between two comparisons. A longer pause allows other nodes to take over, so it must be noticed.
	measureEvery = holder.SilenceLimit
	// measureAgain replaces measureEvery while pongs confirm the last comparison.
	measureAgain = time.Second
)

// measureClock compares this node's clock with the peer's whenever that is due, until ctx ends.
func (c *Cluster) measureClock(ctx context.Context, p *peer) {
	defer p.measure.Stop()
	var request rpc.DecideRequest
	var reply rpc.DecideReply
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.measure.C:
		}
		p.measuredAt.Store(0)
		if p.failed.Load() { // Calls to a failed node would add errors to the metrics for ever.
			c.postponeMeasure(p)
			continue
		}
		c.keepAlive(ctx, p)
		switch err := p.messages.DecideInto(ctx, sendTimeout, &request, &reply); {
		case err == nil:
			p.failure.Store(nil)
			p.measuredAt.Store(c.now())
			c.postponeMeasure(p)
		case ctx.Err() == nil:
			p.noteFailure(err)
			c.config.Log.Debug("a node does not answer", "node", p.node.Name, "error", err)
			p.measure.Reset(c.untilNext(sendTimeout)) // Call less often, because the metrics count each failure.
		}
	}
}

// postponeMeasure sets the next comparison to the last beat within measureEvery.
func (c *Cluster) postponeMeasure(p *peer) {
	p.measure.Reset(c.untilNext(holder.Beat) + measureEvery - holder.Beat)
}

// addClockToPongs puts this node's clock into the answers to heartbeats.
func (c *Cluster) addClockToPongs(messages []rpc.Message) {
	for i := range messages {
		if holder.IsPong(&messages[i]) {
			messages[i].Epoch = uint64(c.clock())
		}
	}
}

// readPongClock postpones the next comparison of clocks if the clock in a pong confirms the last one.
func (c *Cluster) readPongClock(now int64, from rpc.Node, pong *rpc.Message) {
	p := c.members.Load().peer(from)
	switch {
	case p == nil:
	case !p.messages.ClockAgrees(int64(pong.Epoch)):
		p.measuredAt.Store(0)
	case p.measuredLately(now):
		c.postponeMeasure(p)
	}
}

// postponeMeasures postpones the comparisons of clocks for a beat in which this node rests. A comparison is still due within
// measureEvery of the node's next decision.
func (c *Cluster) postponeMeasures(now int64) {
	for _, p := range c.members.Load().byName {
		if p.measuredLately(now) {
			c.postponeMeasure(p)
		}
	}
}

// measuredLately reports whether the next comparison of clocks may be postponed.
func (p *peer) measuredLately(now int64) bool {
	return now-p.measuredAt.Load() < int64(measureAgain-measureEvery)
}
