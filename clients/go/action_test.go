package weir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// anyJSON is a valid answer both to a request and to one check.
const anyJSON = `{"allowed":true,"degraded":false,"buckets":[],"checks":[{}]}`

var allowAny = answerEach(func(string) string { return anyJSON })

func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

// senders are all ways to send a charge, refund or reset.
var senders = map[string]func(context.Context, *Client, Action) error{
	"Decide": func(ctx context.Context, c *Client, action Action) error {
		_, err := c.Decide(ctx, Request{Action: action})
		return err
	},
	"DecideAll": func(ctx context.Context, c *Client, action Action) error {
		_, err := c.DecideAll(ctx, []Request{request, {Action: action}, request})
		return err
	},
	"checks": func(ctx context.Context, c *Client, action Action) error {
		methods := map[Action]func(context.Context, ...Check) (Checked, error){Charge: c.Charge, Refund: c.Refund, Reset: c.Reset}
		_, err := methods[action](ctx, Check{})
		return err
	},
}

// A charge or refund goes to a second node only if the first cannot have processed it. A reset
// always does.
func TestChargesAndRefundsAreProcessedOnce(t *testing.T) {
	for name, first := range map[string]struct {
		node        http.HandlerFunc // nil: nothing listens
		unprocessed bool
	}{
		"absent":          {nil, true},
		"not ready":       {respond(503, "application/problem+json", `{"detail":"this node is not ready to decide"}`), true},
		"proxy's 503":     {respond(503, "text/plain", ""), false},
		"proxy's 408":     {respond(408, "text/plain", ""), false},
		"proxy's problem": {respond(503, "application/problem+json", `{"type":"about:blank","title":"Service Unavailable","status":503,"detail":"upstream reset"}`), false},
		"500":             {respond(500, "text/plain", ""), false},
		"hangs up":        {hangUp, false},
		"hangs":           {hang, false},
	} {
		for sender, send := range senders {
			for _, action := range []Action{Charge, Refund, Reset} {
				simulate(t, func(t *testing.T, w *world) {
					if first.node != nil {
						w.serve("a", first.node)
					}
					second := w.serve("b", allowAny)
					err := send(t.Context(), w.client(Config{}, "a", "b"), action)
					want := "0 true"
					if first.unprocessed || action == Reset {
						want = "1 false"
					}
					same(t, fmt.Sprintln(name, sender, action), fmt.Sprint(second.Load(), errors.Is(err, ErrAway)), want)
				})
			}
		}
	}
}

func TestResetHasNoFallback(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		for sender, send := range senders {
			same(t, sender, errors.Is(send(t.Context(), w.client(Config{}, "a"), Reset), ErrAway), true)
		}
	})
}

func TestChargeTestsFailedNodeOnlyIfNoneIsHealthy(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a := w.serve("a", hang)
		w.serve("b", allowAny)
		c := w.client(Config{}, "a", "b")
		c.Decide(t.Context(), request)
		time.Sleep(skipTime)
		_, err := c.Charge(t.Context(), Check{})
		same(t, "with a healthy node", fmt.Sprint(a.Swap(0), err), "1 <nil>")

		c = w.client(Config{}, "a")
		for range maxTimeouts + 1 {
			time.Sleep(skipTime)
			c.Charge(t.Context(), Check{})
		}
		same(t, "without", a.Load(), maxTimeouts+1)
	})
}

func TestCallHasOneActionAndMode(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			time.Sleep(time.Millisecond)
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(strings.NewReader(string(body)))
			answerEach(func(request string) string {
				same(t, "equal requests", strings.Count(string(body), request), strings.Count(string(body), `"caller"`))
				return anyJSON
			})(rw, r)
		})
		c := w.client(Config{}, "a")
		var callers sync.WaitGroup
		for range 10 {
			for _, r := range []Request{{}, {Mode: All}, {Action: Peek}, {Action: Charge}, {Action: Refund}} {
				callers.Go(func() {
					_, err := c.Decide(t.Context(), r)
					same(t, "error", err, nil)
				})
			}
		}
		callers.Wait()
	})
}

// A proxy can send any status after the node has processed a call.
func TestChargesAreNotRepeatedAfterProxyError(t *testing.T) {
	for _, status := range []int{400, 408, 499, 503} {
		simulate(t, func(t *testing.T, w *world) {
			var charges atomic.Int64
			w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
				time.Sleep(time.Millisecond)
				body, _ := io.ReadAll(r.Body)
				charges.Add(int64(strings.Count(string(body), "charge")))
				rw.WriteHeader(status)
			})
			c := w.client(Config{}, "a")
			var callers sync.WaitGroup
			for range 20 {
				callers.Go(func() { c.Charge(t.Context(), Check{}) })
			}
			callers.Wait()
			same(t, fmt.Sprint("charges with status ", status), charges.Load(), 20)
		})
	}
}

// The transport has no timeouts, like most that only add a certificate authority.
func TestHangingTLSHandshakeEnds(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		listener := w.net.Listen("a:8080")
		defer listener.Close()
		var closed atomic.Bool
		go func() {
			if conn, err := listener.Accept(); err == nil {
				io.Copy(io.Discard, conn)
				conn.Close()
				closed.Store(true)
			}
		}()
		w.serve("b", allowAny)
		c := w.client(Config{Nodes: []string{"https://a:8080"}}, "b")
		c.http.Load().Transport.(*http.Transport).TLSHandshakeTimeout = 0
		_, err := c.Charge(t.Context(), Check{})
		same(t, "charge at the second node", err, nil)
		time.Sleep(DefaultTimeout)
		same(t, "closed", closed.Load(), true)
	})
}
