package rpc

import (
	"context"
	"time"
)

// Call is one request of [DecideAll].
type Call struct {
	Client  *Client
	Request *DecideRequest
	Reply   *DecideReply // Reply is supplied by the caller, and receives the answer.
	// Err is set by DecideAll. It is nil if Reply has the answer.
	Err error

	// call is the exchange in progress. It is nil outside DecideAll.
	call *call
}

// DecideAll is like [Client.DecideInto] for calls to several peers, which share the timeout. It sends all
// requests before it waits for a reply, and needs no further goroutine. A client that is not
// [Client.Connected] connects only after the calls before its own have ended.
func DecideAll(ctx context.Context, within time.Duration, calls []Call) {
	if len(calls) == 0 {
		return
	}
	for i := range calls {
		c := &calls[i]
		c.call = c.Client.begin(ctx, exchange{request: c.Request, reply: c.Reply})
	}
	first := calls[0].call
	first.timeout.start(within, first.sent)
	for i := range calls {
		c := &calls[i]
		c.Err = c.Client.await(ctx, c.call, &first.timeout)
	}
	for i := range calls {
		c := &calls[i]
		c.Client.recycle(c.call)
		c.call = nil
	}
}

// begin returns a call for the exchange, which it has sent if there is a connection. The caller must then call await and recycle.
func (c *Client) begin(ctx context.Context, x exchange) *call {
	call := c.calls.Get().(*call)
	call.exchange = x
	if x.request != nil && !x.request.fits() { // The peer would end the connection, and with it other calls.
		call.refusal = c.error(CodeInvalid, "the request has too many checks", nil)
	} else if l := c.live.Load(); l != nil && ctx.Err() == nil {
		l.start(call)
	}
	return call
}

// await waits for the call, counts it in Stats, and returns its error. Afterwards no link refers to the call any more.
func (c *Client) await(ctx context.Context, call *call, within *timeout) error {
	err := c.outcome(ctx, call, within)
	c.cfg.Stats.call(err)
	if err != nil {
		return err
	}
	return nil
}

// outcome connects and sends the call if begin has not, and waits for its reply. If the time runs out while the link is already
// completing the call, it waits for that.
func (c *Client) outcome(ctx context.Context, call *call, within *timeout) *Error {
	// A link may end just before the call starts, so try again. The loop ends: connect never returns the same link twice, and
	// returns an error once a link has ended without any reply.
	for call.link == nil {
		if call.refusal != nil {
			return call.refusal
		}
		if ctx.Err() != nil || within.over {
			return ended(ctx, c.peer.Name, false)
		}
		l, err := c.connect(ctx, within)
		if err != nil {
			return err
		}
		l.start(call)
		within.awake = call.sent
	}
	if c.wait(ctx, within, call.done) {
		return call.err
	}
	if call.link.abandon(call, within.pauses > 0) {
		return ended(ctx, c.peer.Name, true)
	}
	<-call.done
	return call.err
}

// wait reports whether done receives within the timeout, which [Config].Patience may extend.
func (c *Client) wait(ctx context.Context, within *timeout, done <-chan struct{}) bool {
	for !within.wait(ctx, done) {
		if ctx.Err() != nil || c.cfg.Patience == nil {
			return false
		}
		waited := within.total
		if l := c.live.Load(); l != nil && within.pauses == 0 { // After a pause of this node, replies may be waiting to be read.
			waited = max(waited, l.silence())
		}
		more := c.cfg.Patience(c.peer, waited)
		if more <= 0 {
			return false
		}
		within.extend(more)
	}
	return true
}

// recycle clears a call that has ended, and returns it to the pool.
func (c *Client) recycle(old *call) {
	old.timeout.timer.Stop()
	*old = call{done: old.done, timeout: old.timeout}
	c.calls.Put(old)
}
