package weir

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/dnstest"
)

func TestLoneRequestStaysOnCallersGoroutine(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			same(t, "target", r.Host+r.RequestURI, "a:8080/my%20weir/v1/decide")
			rw.WriteHeader(http.StatusEarlyHints)
			rw.(http.Flusher).Flush() // so that the body is chunked
			allowAll(rw, r)
		})
		c := w.client(Config{Nodes: []string{"http://a:8080/my%20weir/"}, WhenAway: Failing, MaxConnectionAge: time.Hour})
		w.beforeDial = func() error {
			same(t, "Decide is on the stack", strings.Contains(string(debug.Stack()), "(*Client).Decide"), true)
			return nil
		}
		for _, pause := range []time.Duration{0, idleTimeout, idleTimeout + 1} {
			time.Sleep(pause)
			_, err := c.Decide(t.Context(), request)
			same(t, "error", err, nil)
		}
		same(t, "connections", w.dialed.Load(), 2)

		w.beforeDial = nil
		var traced atomic.Bool
		c.Decide(httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{WroteHeaders: func() { traced.Store(true) }}), request)
		same(t, "traced", traced.Load(), true)
	})
}

// Callers give up long before the client would. It must still find out that a node hangs.
func TestImpatientCallersLeaveHangingNode(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		hangs := w.serve("a", hang)
		w.serve("b", allowAll)
		c := w.client(Config{}, "a", "b")
		for range 100 {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			c.Decide(ctx, request)
			cancel()
			time.Sleep(10*time.Millisecond + time.Microsecond) // so that no request coincides with a timeout
		}
		same(t, "calls to the node that hangs", hangs.Load(), 2)
	})
}

// A load balancer has given all connections so far to a node that then hangs.
func TestOneAddressIsRetriedOnNewConnection(t *testing.T) {
	for _, own := range []bool{false, true} {
		simulate(t, func(t *testing.T, w *world) {
			w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
				time.Sleep(time.Millisecond)
				if r.Context().Value(onConnection{}).(*atomic.Int64).Add(1) > 1 {
					hang(rw, r)
				}
				allowAll(rw, r)
			})
			w.ownHTTPClient = own
			c := w.client(Config{WhenAway: Failing}, "a")
			var callers sync.WaitGroup
			for range 5 {
				callers.Go(func() { c.DecideAll(t.Context(), []Request{request}) })
			}
			callers.Wait()
			_, err := c.Decide(t.Context(), request)
			same(t, "connections and error", fmt.Sprint(w.dialed.Load(), err), "6 <nil>")
		})
	}
}

// A load balancer gives all connections but the second to a node that hangs.
func TestOneAddressIsRetriedOnAConnectionThatHasAnsweredSince(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.pong = http.NotFound
		var calls atomic.Int64
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			isNew := r.Context().Value(onConnection{}).(*atomic.Int64).Add(1) == 1
			if calls.Add(1) != 2 && isNew {
				hang(rw, r)
			}
			allowAll(rw, r)
		})
		c := w.client(Config{WhenAway: Failing}, "a")
		time.AfterFunc(150*time.Millisecond, func() { c.Decide(t.Context(), request) })
		_, err := c.Decide(t.Context(), request)
		same(t, "error", err, nil)
	})
}

// A full queue answers late, and that answer shows no working node.
func TestLate503IsRetriedOnNewConnection(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			time.Sleep(150 * time.Millisecond)
			rw.WriteHeader(http.StatusServiceUnavailable)
		})
		w.client(Config{WhenAway: Failing}, "a").Decide(t.Context(), request)
		same(t, "connections", w.dialed.Load(), 2)
	})
}

// toThree returns a resolver that knows weir.test at 127.0.0.1 to 127.0.0.3.
func toThree(t *testing.T) *net.Resolver {
	dns := dnstest.Start(t)
	dns.Set("weir.test", "127.0.0.1", "127.0.0.2", "127.0.0.3")
	return dns.Resolver()
}

func TestOneNameIsRetriedAtItsNextAddress(t *testing.T) {
	first := httptest.NewServer(respond(503, "application/problem+json", `{"detail":"this node is not ready to decide"}`))
	defer first.Close()
	_, port, _ := net.SplitHostPort(first.Listener.Addr().String())
	listener, err := net.Listen("tcp", "127.0.0.2:"+port)
	if err != nil {
		t.Skip("no second loopback address: ", err)
	}
	second := &httptest.Server{Listener: listener, Config: &http.Server{Handler: allowAny}}
	second.Start()
	defer second.Close()
	for _, action := range []Action{Take, Charge} {
		c, _ := New(Config{Nodes: []string{"http://weir.test.:" + port}, WhenAway: Failing, Timeout: time.Minute})
		defer c.Close()
		c.dialer.Resolver = toThree(t)
		_, err := c.Decide(t.Context(), Request{Action: action})
		same(t, string(action), err, nil)
	}
}

func TestNameWithTwoFailedAddressesReachesTheThird(t *testing.T) {
	port := "0"
	for i, node := range []http.Handler{http.HandlerFunc(hangUp), http.HandlerFunc(hangUp), allowAny} {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.%d:%s", i+1, port))
		if err != nil {
			t.Skip("no further loopback address: ", err)
		}
		_, port, _ = net.SplitHostPort(listener.Addr().String())
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: node}}
		server.Start()
		defer server.Close()
	}
	c, _ := New(Config{Nodes: []string{"http://weir.test.:" + port}, WhenAway: Open, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	defer c.Close()
	c.dialer.Resolver = toThree(t)
	c.dialer.FallbackDelay = time.Hour // one address at a time, also on a busy machine
	for _, away := range []bool{true, false} {
		d, _ := c.Decide(t.Context(), request)
		same(t, "away", d.Away, away)
	}
}

func TestBusyClientReplacesOldConnections(t *testing.T) {
	for _, own := range []bool{false, true} {
		simulate(t, func(t *testing.T, w *world) {
			var mu sync.Mutex
			opened, oldest := make(map[any]time.Time), time.Duration(0)
			w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
				mu.Lock()
				conn := r.Context().Value(onConnection{})
				opened[conn] = cmp.Or(opened[conn], time.Now())
				oldest = max(oldest, time.Since(opened[conn]))
				mu.Unlock()
				time.Sleep(400 * time.Millisecond)
				allowAll(rw, r)
			})
			w.ownHTTPClient = own
			c := w.client(Config{Timeout: 10 * time.Second}, "a") // no call is late, so no ping uses a connection
			var callers sync.WaitGroup
			for range 2 {
				callers.Go(func() {
					for range 400 {
						d, _ := c.Decide(t.Context(), request)
						same(t, "degraded", d.Degraded, false)
					}
				})
				time.Sleep(200 * time.Millisecond) // so that a call is always under way
			}
			callers.Wait()
			if oldest < 45*time.Second || oldest > time.Minute {
				t.Errorf("a connection was used at the age of %s", oldest)
			}
		})
	}
}
