package cluster

import (
	"sync"

	"weir/cluster/internal/holder"
	"weir/rpc"
)

// output collects what steps of the protocol want to send, in memory that is reused.
type output struct {
	holder.Out
	batch []rpc.Message // batch is the buffer in which emit gathers the messages for one peer.
}

var outputs = sync.Pool{New: func() any { return new(output) }}

// newOutput returns an empty output, for one call of [Cluster.emit].
func newOutput() *output { return outputs.Get().(*output) }

// class says on which connection a message goes, and so which messages may share a frame.
type class uint8

const (
	// heartbeatMessage goes on the connection for calls. It is delayed there if a call before it waits for a partition.
	heartbeatMessage class = iota
	// awaitedMessage goes on the connection for calls too, because no node decides while it is under way, see
	// [holder.CallsAwait].
	awaitedMessage
	// otherMessage goes on the connection for messages.
	otherMessage
)

func classOf(m *rpc.Message) class {
	switch {
	case !holder.AboutPartition(m):
		return heartbeatMessage
	case holder.CallsAwait(m):
		return awaitedMessage
	}
	return otherMessage
}

// emit adds the output to the statistics, and sends its messages in one batch for each peer and class. The caller must not use
// out afterwards.
func (c *Cluster) emit(out *output) {
	c.stats.CountsCopied.Add(int64(out.Copied))
	c.stats.TakenOver.Add(int64(len(out.TakenFrom)))
	c.stats.HandedOver.Add(int64(out.HandedOver))
	if out.Cleared > 0 {
		c.cleared.Store(c.now())
	}
	c.takeovers.add(c.now(), &out.Out)
	members := c.members.Load()
	for left := out.Messages; len(left) > 0; {
		to, first := left[0].To, classOf(&left[0].Message)
		batch, others := out.batch[:0], left[:0]
		for i := range left {
			if m := &left[i]; m.To == to && classOf(&m.Message) == first {
				batch = append(batch, m.Message)
			} else {
				others = append(others, *m)
			}
		}
		if p := members.peer(to); p == nil || !c.post(p, batch) {
			c.config.RPC.Stats.MessagesDropped.Add(uint64(len(batch)))
		}
		clear(batch)
		out.batch, left = batch, others
	}
	clear(out.Messages)
	out.Out = holder.Out{Messages: out.Messages[:0]}
	outputs.Put(out)
}
