package weir

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// reports returns all ways to report what has already happened.
func reports() map[string]func(context.Context, *Client) error {
	all := make(map[string]func(context.Context, *Client) error)
	for name, send := range senders {
		all["charge by "+name] = func(ctx context.Context, c *Client) error { return send(ctx, c, Charge) }
	}
	for _, action := range []Action{Fail, Issue, Impose} {
		all[string(action)] = allowanceOf(action)
	}
	return all
}

func allowanceOf(action Action) func(context.Context, *Client) error {
	return func(ctx context.Context, c *Client) error {
		_, err := c.Allowance(ctx, "log_in", AllowanceRequest{Action: action})
		return err
	}
}

func endedContext(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

// allowAfter returns a node that takes so long for each call.
func allowAfter(delay time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(delay)
		allowAny(w, r)
	}
}

// The caller repeats a report that has failed. If the client returned the context's error at once, it would count twice.
func TestReportWithEndedContextCountsOnce(t *testing.T) {
	for name, report := range reports() {
		simulate(t, func(t *testing.T, w *world) {
			calls := w.serve("a", allowAfter(10*time.Millisecond))
			c := w.client(Config{}, "a")
			err := report(endedContext(t), c)
			if err != nil {
				report(t.Context(), c)
			}
			time.Sleep(time.Minute)
			same(t, name, fmt.Sprint(calls.Load(), err), "1 <nil>")
		})
	}
}

// If the client waited for the answer, a hung node would turn each deadline into the client's timeout.
func TestReportKeepsItsDeadline(t *testing.T) {
	for name, report := range reports() {
		for timeout, want := range map[time.Duration]time.Duration{50 * time.Millisecond: 50 * time.Millisecond, 0: 100 * time.Millisecond} {
			simulate(t, func(t *testing.T, w *world) {
				w.serve("a", hang)
				c := w.client(Config{}, "a")
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				var err error
				same(t, name+": wait", elapsed(func() { err = report(ctx, c) }), want)
				same(t, name+": the error is the context's", errors.Is(err, context.DeadlineExceeded), true)
				time.Sleep(time.Minute)
			})
		}
	}
}

func TestReportIsSentIfItsContextEndsInTheQueue(t *testing.T) {
	for name, report := range reports() {
		simulate(t, func(t *testing.T, w *world) {
			calls := w.serve("a", allowAfter(50*time.Millisecond))
			c := w.client(Config{}, "a")
			var others sync.WaitGroup
			defer others.Wait()
			for range maxCalls {
				others.Go(func() { c.Decide(t.Context(), request) })
				synctest.Wait()
			}
			ctx, cancel := context.WithTimeout(t.Context(), maxWait/2)
			defer cancel()
			same(t, name+": the error is the context's", errors.Is(report(ctx, c), context.DeadlineExceeded), true)
			time.Sleep(time.Minute)
			same(t, name+": calls", calls.Load(), maxCalls+1)
		})
	}
}

func TestOtherActionsWithEndedContextAreNotSent(t *testing.T) {
	others := map[string]func(context.Context, *Client) error{"take": allowanceOf(Take), "succeed": allowanceOf(Succeed)}
	for name, send := range senders {
		others["refund by "+name] = func(ctx context.Context, c *Client) error { return send(ctx, c, Refund) }
	}
	for name, send := range others {
		simulate(t, func(t *testing.T, w *world) {
			calls := w.serve("a", allowAny)
			err := send(endedContext(t), w.client(Config{}, "a"))
			time.Sleep(time.Minute)
			same(t, name, fmt.Sprint(calls.Load(), err), "0 weir: context canceled")
		})
	}
}
