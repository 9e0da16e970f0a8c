package weir

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Keep renews the slots that a decision has taken in concurrency limits, until ctx ends or
// release is called. It then releases them in the background. It does nothing for a decision
// without slots. The context of an HTTP request ends when its client disconnects. If the work
// goes on after that, pass it through [context.WithoutCancel].
func (c *Client) Keep(ctx context.Context, request Request, d Decision) (release func()) {
	release, _ = c.keep(ctx, c.slotsOf(request, d))
	return release
}

// KeepChecks is like [Client.Keep] for the result of [Client.Check].
func (c *Client) KeepChecks(ctx context.Context, result Checked, checks ...Check) (release func()) {
	release, _ = c.keep(ctx, c.slotsOfChecks(checks, result))
	return release
}

// releaseUnused releases the slots of a request that will not be served, in the background.
func (c *Client) releaseUnused(ctx context.Context, request *Request, d *Decision) {
	release, _ := c.keep(ctx, c.slotsOf(*request, *d))
	release()
}

// slots lets the client renew and release the slots of one take.
type slots struct {
	holdFor time.Duration
	send    func(context.Context, Action) (expired bool, err error)
}

// slotsOf returns the slots that a decision has taken, or nil if it has none.
func (c *Client) slotsOf(request Request, d Decision) *slots {
	if d.Hold == "" {
		return nil
	}
	held := request.clone()
	held.Hold, held.Mode, held.CanWait = d.Hold, "", false
	return &slots{d.HoldFor.Duration, func(ctx context.Context, action Action) (bool, error) {
		held.Action = action
		d, err := c.Decide(ctx, held)
		return !d.Allowed && !d.Degraded, err
	}}
}

func (c *Client) slotsOfChecks(checks []Check, result Checked) *slots {
	if result.Hold == "" {
		return nil
	}
	held := checkRequest{checks: slices.Clone(checks), hold: result.Hold}
	return &slots{result.HoldFor.Duration, func(ctx context.Context, action Action) (bool, error) {
		held.action = action
		result, err := c.sendChecks(ctx, held)
		return !result.Allowed && !result.Degraded, err
	}}
}

// keep implements [Client.Keep]. released ends when the release has been answered or has failed. It is nil if s is nil.
func (c *Client) keep(ctx context.Context, s *slots) (release func(), released context.Context) {
	if s == nil {
		return func() {}, nil
	}
	ctx, release = context.WithCancel(ctx)
	released, done := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer done()
		c.renew(ctx, s)
		<-ctx.Done()
		// Only a rejection needs a line, because outages are logged anyway.
		if _, err := s.send(released, Release); invalidField(err) != "" {
			c.log.Error("cannot release slots; they will expire", "error", err)
		}
	}()
	return release, released
}

// renew renews slots until ctx ends or they have expired. They survive one failed renewal.
func (c *Client) renew(ctx context.Context, s *slots) {
	tick := time.Tick(max(s.holdFor/3, time.Millisecond))
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		if expired, err := s.send(ctx, Renew); expired && err == nil {
			c.log.Warn("a slot has expired while its request is in progress", "hold", s.holdFor)
			return
		}
	}
}

func (c *Caller) key() string { return cmp.Or(c.Account, c.IP) }
