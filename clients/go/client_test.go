package weir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Whatever a node does wrong, the client tries the next one in time. It skips the failed node
// for a second, and then retries it with one call, unless that would have to wait.
func TestSkipsFailedNode(t *testing.T) {
	for name, fault := range map[string]struct {
		node  http.HandlerFunc
		delay time.Duration // half of the timeout, for the first of two nodes
	}{
		"hangs":     {hang, 500 * time.Millisecond},
		"slow":      {func(w http.ResponseWriter, r *http.Request) { time.Sleep(501 * time.Millisecond); allowAll(w, r) }, 500 * time.Millisecond},
		"cut short": {func(w http.ResponseWriter, r *http.Request) { allowAll(w, r); w.(http.Flusher).Flush(); hang(w, r) }, 500 * time.Millisecond},
		"hangs up":  {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, 0},
		"503":       {respond(503, "application/problem+json", `{"title":"Service Unavailable","status":503}`), 0},
		"500":       {respond(500, "text/plain", "a fault"), 0},
		"redirects": {func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "http://good:8080/", http.StatusTemporaryRedirect)
		}, 0},
		"garbage":       {respond(200, "text/html", "<html>"), 0},
		"other JSON":    {respond(200, "application/json", `{"allowed":true}`), 0},
		"an error":      {respond(200, "application/json", `{"error":{"status":400}}`), 0},
		"cut JSON":      {respond(200, "application/json", allowedJSON[:len(allowedJSON)-1]), 0},
		"an array":      {respond(200, "application/json", "["+allowedJSON+"]"), 0},
		"without end":   {respond(200, "application/json", allowedJSON+strings.Repeat(" ", maxAnswer)), 0},
		"contradictory": {respond(200, "application/json", strings.Replace(refusedJSON, "false", "true", 1)), 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				bad, good := w.serve("bad", fault.node), w.serve("good", allowAll)
				c := w.client(Config{WhenAway: Closed}, "bad", "good")
				decide := func() {
					if d, err := c.Decide(t.Context(), request); err != nil || !d.Allowed || d.Away {
						t.Errorf("%+v, %v", d, err)
					}
				}
				same(t, "first call", elapsed(decide), fault.delay)
				same(t, "ten more", elapsed(func() {
					for range 10 {
						decide()
					}
				}), 0)
				same(t, "calls to the failed node", bad.Load(), 1)
				time.Sleep(skipTime)
				same(t, "after a second", elapsed(decide), 0)
				decide()
				synctest.Wait()
				want := "2 0"
				if fault.delay > 0 {
					want = "1 1"
				}
				same(t, "calls and tests at the failed node", fmt.Sprint(bad.Load(), w.peeks.Load()), want)
				same(t, "calls to the other node", good.Load(), 13)
				same(t, "log", strings.Count(w.logged(), "\n"), 1)
			})
		})
	}
}

// Calls rotate among the nodes, including a recovered one.
func TestUsesNodesInTurn(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.serve("a", allowAll), w.serve("b", allowAll)
		c := w.client(Config{}, "a", "b", "c")
		call := func(times int) {
			for range times {
				if d, err := c.Decide(t.Context(), request); err != nil || d.Away {
					t.Errorf("%+v, %v", d, err)
				}
			}
		}
		call(6)
		same(t, "calls to two nodes", a.Load()+b.Load(), 6)
		same(t, "log", w.logged(), `WARN msg="weir node failed; trying others" node=http://c:8080 error="Post \"http://c:8080/v1/decide\": dial tcp: fabric: connection refused"`+"\n")
		recovered := w.serve("c", allowAll)
		time.Sleep(skipTime)
		call(1) // tests c, out of turn
		recovered.Store(0)
		a.Store(0)
		b.Store(0)
		call(9)
		same(t, "calls", fmt.Sprint(a.Load(), b.Load(), recovered.Load()), "3 3 3")
		same(t, "log", w.logged(), `INFO msg="weir node answers again" node=http://c:8080`+"\n")
	})
}

// If no node answers, WhenAway determines the result, and the outage is logged.
func TestAppliesWhenAwayIfNoNodeAnswers(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		open, err := w.client(Config{}, "a", "b").Decide(t.Context(), request)
		same(t, "open", fmt.Sprintf("%+v %v", open, err), fmt.Sprintf("%+v <nil>", Decision{Allowed: true, Degraded: true, Away: true}))
		if log := w.logged(); !strings.Contains(log, `ERROR msg="no weir node answers; requests go ahead uncounted" unanswered=1 reason=`) {
			t.Errorf("log: %s", log)
		}

		c := w.client(Config{WhenAway: Closed}, "a", "b")
		closed, err := c.Decide(t.Context(), request)
		same(t, "closed", fmt.Sprint(closed.Allowed, closed.Away, closed.Status, closed.Headers, closed.RetryAfter(), err), "false true 503 map[Retry-After:1] 1s <nil>")
		same(t, "reason", closed.Reason, "unreachable")
		all, err := c.DecideAll(t.Context(), []Request{request, request})
		same(t, "all", fmt.Sprint(len(all), all[1].Away, all[1].Status, err), "2 true 503 <nil>")
		checked, err := c.Check(t.Context(), Each, Check{Key: "k", Limit: 5, Window: time.Second})
		same(t, "check", fmt.Sprintf("%+v %v", checked, err), "{Allowed:false Reason:unreachable Degraded:true Checks:[{Allowed:false Limit:5 Remaining:0 Used:0 Debt:0 RetryAfter:1s ResetAfter:0s Never:false}] ReservedAt: Hold: HoldFor:0s Taken:false Away:true Delay:0s} <nil>")
		same(t, "calls of OnAway", w.away.Load(), 4)
		if log := w.logged(); strings.Count(log, "\n") != 3 || !strings.Contains(log, `ERROR msg="no weir node answers; requests are refused" unanswered=1 reason=`) {
			t.Errorf("log: %s", log)
		}
		w.serve("a", allowAll)
		if d, err := c.Decide(t.Context(), request); err != nil || !d.Allowed || d.Away {
			t.Errorf("%+v, %v", d, err) // immediately, because a refused connection takes no time
		}
		if log := w.logged(); !strings.Contains(log, `INFO msg="weir answers again" unanswered=3`) {
			t.Errorf("log: %s", log)
		}
	})
}

// When all nodes hang, a few calls time out. After that, calls fail at once, and each node gets one test at a time.
func TestConcurrentCallsStartOneTestForEachHungNode(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.serve("a", hang), w.serve("b", hang)
		c := w.client(Config{}, "a", "b")
		decide := func() {
			if d, err := c.Decide(t.Context(), request); err != nil || !d.Away {
				t.Errorf("%+v, %v", d, err)
			}
		}
		for range maxTimeouts {
			same(t, "a call", elapsed(decide), DefaultTimeout)
		}
		same(t, "calls", a.Load()+b.Load(), 2*maxTimeouts)
		time.Sleep(skipTime)
		w.peeks.Store(0)
		same(t, "a thousand calls at once", elapsed(func() {
			var callers sync.WaitGroup
			for range 1000 {
				callers.Go(decide)
			}
			callers.Wait()
		}), 0)
		synctest.Wait()
		same(t, "calls", a.Load()+b.Load(), 2*maxTimeouts)
		same(t, "tests", w.peeks.Load(), 2)
	})
}

// If weir rejects a request as invalid, the client returns an error and tries no other node.
func TestReturnsProblemWithoutRetry(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		for _, c := range []struct {
			status     int
			kind, body string
			want       Problem
			text       string
		}{
			{400, "application/problem+json", `{"type":"about:blank","title":"Bad Request","status":400,"detail":"unknown route \"GET /a\"","field":"route"}`,
				Problem{400, "Bad Request", `unknown route "GET /a"`, "route"}, `weir: Bad Request: route: unknown route "GET /a"`},
			{401, "application/problem+json", `{"title":"Unauthorized","detail":"no such token"}`,
				Problem{401, "Unauthorized", "no such token", ""}, "weir: Unauthorized: no such token"},
			{404, "text/html", allowedJSON, Problem{404, "Not Found", "the response is not from weir; check what listens at http://n404:8080", ""},
				"weir: Not Found: the response is not from weir; check what listens at http://n404:8080"},
			{429, "application/json", allowedJSON, Problem{429, "Too Many Requests", "the response is not from weir; check what listens at http://n429:8080", ""},
				"weir: Too Many Requests: the response is not from weir; check what listens at http://n429:8080"},
		} {
			name := fmt.Sprint("n", c.status)
			w.serve(name, respond(c.status, c.kind, c.body))
			other := w.serve("other-"+name, allowAll)
			d, err := w.client(Config{}, name, "other-"+name).Decide(t.Context(), request)
			var problem *Problem
			if !errors.As(err, &problem) || *problem != c.want || err.Error() != c.text {
				t.Errorf("%d: %v", c.status, err)
			}
			same(t, "decision", fmt.Sprintf("%+v", d), fmt.Sprintf("%+v", Decision{}))
			same(t, "calls to another node", other.Load(), 0)
		}
		same(t, "away", w.away.Load(), 0)
	})
}

// If the context ends, the client returns its error whatever WhenAway says, and does not blame
// the node.
func TestReturnsContextError(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", hang)
		c := w.client(Config{}, "a")
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		d, err := c.Decide(ctx, request)
		if !errors.Is(err, context.DeadlineExceeded) || d.Allowed {
			t.Errorf("%+v, %v", d, err)
		}
		same(t, "log", w.logged(), "")
		same(t, "away", w.away.Load(), 0)
	})
}

// The client reuses a connection even after an error response.
func TestReusesConnection(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			if r.Context().Value(onConnection{}).(*atomic.Int64).Add(1)%3 == 0 {
				respond(400, "text/plain", strings.Repeat("x", 5000))(rw, r)
				return
			}
			allowAll(rw, r)
		})
		c := w.client(Config{}, "a")
		for range 9 {
			c.Decide(t.Context(), request)
		}
		same(t, "connections", w.dialed.Load(), 1)
	})
}

// If the only node closes an idle connection just when the client uses it, the client sends
// the request again on a new one. It does not repeat a refund, because the node may have
// processed it.
func TestRetriesOnClosedIdleConnection(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			if r.Context().Value(onConnection{}).(*atomic.Int64).Add(1) > 1 {
				panic(http.ErrAbortHandler)
			}
			allowAll(rw, r)
		})
		c := w.client(Config{}, "a")
		for range 3 {
			if d, err := c.Decide(t.Context(), request); err != nil || d.Away {
				t.Errorf("%+v, %v", d, err)
			}
		}
		same(t, "connections", w.dialed.Load(), 3)
		for _, want := range []error{nil, ErrAway} { // refunds have a connection of their own
			if _, err := c.Decide(t.Context(), Request{Action: Refund}); !errors.Is(err, want) {
				t.Errorf("refund: %v, want %v", err, want)
			}
		}
		same(t, "connections", w.dialed.Load(), 4)
	})
}

// A node may close an unused connection with a 408 just when a request arrives. The client
// sends that request to the same node again.
func TestRetriesAfterRequestTimeout(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		calls := w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			if r.Context().Value(onConnection{}).(*atomic.Int64).Add(1) == 1 {
				rw.Header().Set("Connection", "close")
				respond(408, "application/problem+json", `{"title":"Request Timeout","status":408}`)(rw, r)
			}
		})
		c := w.client(Config{}, "a", "b")
		w.serve("b", allowAll)
		if d, err := c.Decide(t.Context(), request); err != nil || !d.Allowed || d.Away {
			t.Errorf("%+v, %v", d, err)
		}
		same(t, "calls", calls.Load(), 2)
	})
}

func TestRejectsInvalidConfig(t *testing.T) {
	for want, config := range map[string]Config{
		"Config.Nodes is empty":                   {},
		`Config.Nodes: "127.0.0.1:8080"`:          {Nodes: []string{"127.0.0.1:8080"}},
		`Config.Nodes: "localhost:8080"`:          {Nodes: []string{"http://a", "localhost:8080"}},
		`Config.Nodes: "http://a?b"`:              {Nodes: []string{"http://a?b"}},
		"Config.Timeout is negative: -1s":         {Nodes: []string{"http://a"}, Timeout: -time.Second, WhenAway: Open},
		`Config.Nodes: "http://a:b@c"`:            {Nodes: []string{"http://a:b@c"}},
		"Config.WhenAway must be Open, Closed or": {Nodes: []string{"http://a"}},
		"Config.Token contains a control":         {Nodes: []string{"http://a"}, WhenAway: Open, Token: "one\ntwo"},
	} {
		if _, err := New(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// The client sends the token, and neither errors nor the log contain it.
func TestSendsTokenWithoutLoggingIt(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var header atomic.Value
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			header.Store(r.Header.Get("Authorization"))
			respond(503, "text/plain", "")(rw, r)
		})
		if _, err := w.client(Config{Token: "secret\n"}, "a").Refund(t.Context()); err == nil || strings.Contains(err.Error(), "secret") {
			t.Error(err)
		}
		same(t, "token", header.Load().(string), "Bearer secret")
		w.client(Config{Token: "secret2"}, "a").Decide(t.Context(), request)
		same(t, "token of a take", header.Load().(string), "Bearer secret2")
		if bytes.Contains(w.log.Bytes(), []byte("secret")) {
			t.Error(w.logged())
		}
	})
}

// A node hangs up while such a call is being sent, so its 413 may never be read.
func TestHugeCallIsRejectedAndNoOutage(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		calls := w.serve("a", hangUp)
		d, err := w.client(Config{}, "a").Decide(t.Context(), Request{Route: strings.Repeat("x", 20<<20)})
		same(t, "allowed, and calls", fmt.Sprint(d.Allowed, calls.Load()), "false 0")
		same(t, "error", fmt.Sprint(err), "weir: Request Entity Too Large: more than 4194304 bytes of body")
	})
}
