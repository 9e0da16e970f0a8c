package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weir/cluster/holder"
	"weir/ring"
	"weir/rpc"
)

// peer has the connections to another node. One is for calls and heartbeats, the other for all
// other messages, so that copies of partitions do not delay decisions.
type peer struct {
	node     rpc.Node
	address  string
	failed   atomic.Bool           // according to gossip, which may be wrong
	failure  atomic.Pointer[error] // of the latest call, until one succeeds
	reported atomic.Bool           // the log says that it is sidelined

	calls      *rpc.Client
	heartbeats chan []rpc.Message // sent by calls
	messages   *rpc.Client
	queue      chan []rpc.Message // sent by messages

	cancel  context.CancelFunc
	workers sync.WaitGroup
}

const (
	queueSize    = 64                  // batches; the protocol repeats batches that did not fit
	sendTimeout  = time.Second         // for one batch, including the time to connect
	measureEvery = holder.SilenceLimit // a longer pause allows others to take over, so it must be noticed
)

// newPeer returns the peer for a member, and starts its goroutines.
func (c *Cluster) newPeer(m ring.Member) *peer {
	config := c.config.RPC
	node := rpc.Node{Name: m.Name, Boot: m.Boot}
	forCalls := config
	forCalls.Behind = nil // messages notices a pause as well
	ctx, cancel := context.WithCancel(context.Background())
	p := &peer{
		node:       node,
		address:    m.RPC,
		calls:      rpc.NewClient(forCalls, node, m.RPC),
		heartbeats: make(chan []rpc.Message, queueSize),
		messages:   rpc.NewClient(config, node, m.RPC),
		queue:      make(chan []rpc.Message, queueSize),
		cancel:     cancel,
	}
	p.failed.Store(m.State == ring.Failed)
	p.workers.Go(func() { c.sendQueue(ctx, p, p.calls, p.heartbeats) })
	p.workers.Go(func() { c.sendQueue(ctx, p, p.messages, p.queue) })
	p.workers.Go(func() { c.measureClock(ctx, p) })
	return p
}

// close closes the connections and waits for the goroutines of the peer.
func (p *peer) close() {
	p.cancel()
	p.calls.Close()
	p.messages.Close()
	p.workers.Wait()
}

// endBackOff allows the next call or message to connect at once. Call it when the peer has sent
// something.
func (p *peer) endBackOff() {
	p.calls.EndBackOff()
	p.messages.EndBackOff()
}

// enqueue queues messages, and reports whether there was room.
func (p *peer) enqueue(messages []rpc.Message) bool {
	queue := p.queue
	if !holder.AboutPartition(&messages[0]) {
		queue = p.heartbeats
	}
	select {
	case queue <- messages:
		return true
	default:
		return false
	}
}

// sendQueue sends the queued messages in order.
func (c *Cluster) sendQueue(ctx context.Context, p *peer, client *rpc.Client, queue <-chan []rpc.Message) {
	for {
		var messages []rpc.Message
		select {
		case <-ctx.Done():
			return
		case messages = <-queue:
		}
		sending, cancel := context.WithTimeout(ctx, sendTimeout)
		err := client.Send(sending, messages)
		cancel()
		c.noteError(p, err)
	}
}

// noteFailure keeps the error of a call, if there is one, for the observer.
func (p *peer) noteFailure(err error) {
	if err != nil && !errors.Is(err, rpc.CodeCanceled) {
		p.failure.Store(&err)
	}
}

// noteError informs the protocol if an error means that the peer is gone.
func (c *Cluster) noteError(p *peer, err error) {
	p.noteFailure(err)
	switch rpc.CodeOf(err) {
	case rpc.CodeUnavailable:
		c.peers.MarkDisconnected(c.now(), p.node)
	case rpc.CodeWrongPeer:
		c.peers.MarkDisconnected(c.now(), p.node)
		c.config.Members.Doubt(p.node.Name)
	}
}

// measureClock compares the clocks of the two nodes again and again, by an empty call. Words that
// go to the peer are moved by the difference. A sudden change reveals that this machine was paused.
func (c *Cluster) measureClock(ctx context.Context, p *peer) {
	for {
		next := measureEvery
		if !p.failed.Load() { // a failed node would add errors to the metrics for ever
			calling, cancel := context.WithTimeout(ctx, sendTimeout)
			_, err := p.messages.Decide(calling, &rpc.DecideRequest{})
			cancel()
			switch {
			case err == nil:
				p.failure.Store(nil)
			case ctx.Err() == nil:
				p.noteFailure(err)
				c.config.Log.Debug("a node does not answer", "node", p.node.Name, "error", err)
				next = sendTimeout // call less often, because the metrics count each failure
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(next):
		}
	}
}

// emit counts and sends the output of the protocol.
func (c *Cluster) emit(out *holder.Out) {
	c.stats.BucketsCopied.Add(int64(out.Copied))
	c.stats.TakenOver.Add(int64(len(out.TakenFrom)))
	c.stats.Opened.Add(int64(out.Opened))
	c.stats.HandedOver.Add(int64(out.HandedOver))
	c.takeovers.add(c.now(), out)
	if len(out.Messages) == 0 {
		return
	}
	type batch struct {
		to        rpc.Node
		heartbeat bool
	}
	members := c.members.Load()
	batches := make(map[batch][]rpc.Message)
	for i := range out.Messages {
		m := &out.Messages[i]
		b := batch{m.To, !holder.AboutPartition(&m.Message)}
		batches[b] = append(batches[b], m.Message)
	}
	for b, messages := range batches {
		if p := members.peer(b.to); p == nil || !p.enqueue(messages) {
			c.config.RPC.Stats.MessagesDropped.Add(uint64(len(messages)))
		}
	}
}
