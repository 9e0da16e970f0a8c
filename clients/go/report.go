package weir

import (
	"context"
	"fmt"
	"time"
)

// A report of use, such as a Charge or a Fail, is sent whether or not its context has ended. A visitor can end that context,
// as by closing its sending half, and would otherwise guess passwords for free.

// lateWait is how long a report waits for its answer if its context had already ended. If it failed at once, callers would repeat
// a report that still counts. If it waited for the client's whole timeout, a hung node would hold them up.
const lateWait = 100 * time.Millisecond

// waitForReport returns the context that ends the wait for a report's answer.
func waitForReport(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() == nil {
		return ctx, func() {}
	}
	return context.WithTimeoutCause(context.WithoutCancel(ctx), lateWait, context.Cause(ctx))
}

// tryReport is like try for a call with a report. If it returns the context's error, the call goes on, and may still call read.
func (c *Client) tryReport(ctx context.Context, call *call, nodes []*node, read func(text []byte) bool) error {
	wait, cancel := waitForReport(ctx)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- c.try(context.WithoutCancel(ctx), call, nodes, read) }()
	select {
	case err := <-result:
		return err
	case <-wait.Done():
		return fmt.Errorf("weir: %w", context.Cause(wait))
	}
}
