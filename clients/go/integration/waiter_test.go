package integration_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/fronttest"
	"weir/tests/kit/nodetest"
)

const (
	oneSlot     = `{version: 1, buckets: {jobs: {limit: 1, hold: 1h, wait: 30s}}, routes: {"*": [jobs]}}`
	sharedSlots = `{version: 1, buckets: {jobs: {limit: 2, hold: 1h, wait: 30s, key: [params.pool]}}, routes: {"*": [jobs]}}`
)

// A queueWorld has a real node in virtual time. Unlike in other worlds, the node's clock follows that time.
type queueWorld struct {
	*fronttest.World
	node  *fronttest.Node
	log   nodetest.Output
	mu    sync.Mutex
	setAt time.Time // setAt is when the node's clock was last set.
}

func withQueue(t *testing.T, rules string, test func(*testing.T, *queueWorld)) {
	fronttest.Virtually(t, func(t *testing.T, world *fronttest.World) {
		w := &queueWorld{World: world, node: world.Start(fronttest.Setup{Rules: rules})}
		w.Net.Delay = func(string, string) time.Duration { return 0 }
		w.Settle(w.node)
		w.setAt = time.Now()
		test(t, w)
	})
}

// transport returns a transport from a host of the world.
func (w *queueWorld) transport(host string) *http.Transport {
	dial := w.Net.Dialer(host)
	transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }}
	w.T.Cleanup(transport.CloseIdleConnections)
	return transport
}

// client returns the client of a process on the host.
func (w *queueWorld) client(host string, maxWaiting int) *weir.Client {
	transport := w.transport(host)
	c, err := weir.New(weir.Config{
		Nodes: []string{"http://" + w.node.API}, WhenAway: weir.Failing, MaxWaiting: maxWaiting,
		HTTPClient: &http.Client{Transport: clockSetter{w, transport}}, Log: slog.New(slog.NewTextHandler(&w.log, nil)),
	})
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(c.Close)
	return c
}

// clockSetter moves the clocks of the node's tables and of its limiter to the present before each call.
type clockSetter struct {
	w *queueWorld
	*http.Transport
}

func (s clockSetter) RoundTrip(r *http.Request) (*http.Response, error) {
	s.w.mu.Lock()
	s.w.Clock.Advance(time.Since(s.w.setAt))
	s.w.node.Clock.Advance(time.Since(s.w.setAt))
	s.w.setAt = time.Now()
	s.w.mu.Unlock()
	return s.Transport.RoundTrip(r)
}

func jobOf(ip string) weir.Request {
	return weir.Request{Method: "POST", Path: "/jobs", Params: map[string]string{"pool": "p"}, Caller: weir.Caller{IP: ip}}
}

const visitorIP = "192.0.2.1"

// occupy takes a slot for the visitor, and frees it after a while.
func (w *queueWorld) occupy(c *weir.Client, d time.Duration) {
	permit, err := c.Acquire(ctx, jobOf(visitorIP))
	if err != nil {
		w.T.Fatal(err)
	}
	timer := time.AfterFunc(d, func() { permit.Finish(http.StatusOK) })
	w.T.Cleanup(func() {
		timer.Stop()
		permit.Finish(http.StatusOK)
	})
}

// A workshop runs jobs of a second, and notes their order and concurrency.
type workshop struct {
	mu            sync.Mutex
	order         []int
	running, most int
}

func (s *workshop) run(c *weir.Client, id int, request weir.Request) error {
	permit, err := c.Acquire(ctx, request)
	if err != nil {
		return err
	}
	defer permit.Finish(http.StatusOK)
	s.mu.Lock()
	s.order = append(s.order, id)
	s.running++
	s.most = max(s.most, s.running)
	s.mu.Unlock()
	time.Sleep(time.Second)
	s.mu.Lock()
	s.running--
	s.mu.Unlock()
	return nil
}

func TestWaitersOfOneBatchAreAllServed(t *testing.T) {
	withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 0)
		var shop workshop
		var jobs sync.WaitGroup
		for id := range 10 { // No time passes, so the node sees all arrive at one instant.
			jobs.Go(func() { same(t, "error", shop.run(c, id, jobOf(visitorIP)), nil) })
		}
		jobs.Wait()
		same(t, "served, and the most at once", fmt.Sprint(len(shop.order), shop.most), "10 1")
	})
}

func TestCallerThatKeepsHangingUpDelaysNobody(t *testing.T) {
	withQueue(t, sharedSlots, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 0)
		began := time.Now()
		var shop workshop
		var jobs, flood sync.WaitGroup
		for id := range 2 {
			jobs.Go(func() { same(t, "error", shop.run(c, id, jobOf(visitorIP)), nil) })
			time.Sleep(200 * time.Millisecond)
		}
		flooding, stop := context.WithCancel(ctx)
		flood.Go(func() {
			for flooding.Err() == nil {
				visit, hangUp := context.WithCancel(ctx)
				time.AfterFunc(5*time.Millisecond, hangUp)
				flood.Go(func() {
					if permit, err := c.Acquire(visit, jobOf("192.0.2.66")); err == nil {
						permit.Finish(http.StatusOK)
					}
				})
				time.Sleep(time.Second / 150)
			}
		})
		for id := 2; id < 8; id++ {
			time.Sleep(200 * time.Millisecond)
			jobs.Go(func() { same(t, "error", shop.run(c, id, jobOf(visitorIP)), nil) })
		}
		jobs.Wait()
		took := time.Since(began)
		stop()
		flood.Wait()
		same(t, "served, and the most at once", fmt.Sprint(len(shop.order), shop.most), "8 2")
		same(t, fmt.Sprint("four rounds of a second have taken less than five: ", took), took < 5*time.Second, true)
	})
}

func TestWaitersOfADeadProcessKeepASlotIdleForASecondAtMost(t *testing.T) {
	withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
		survivor := w.client("api", 0)
		doomed := w.client("doomed", 0)
		w.occupy(survivor, 5*time.Second)
		freeAt := time.Now().Add(5 * time.Second)
		var dead sync.WaitGroup
		defer dead.Wait()
		for range 3 {
			dead.Go(func() {
				_, err := doomed.Acquire(ctx, jobOf(visitorIP))
				same(t, "a waiter of the dead process reaches no node", errors.Is(err, weir.ErrAway), true)
			})
		}
		time.AfterFunc(5*time.Second-time.Millisecond, func() { w.Net.Isolate("doomed") })
		time.Sleep(time.Second)
		permit, err := survivor.Acquire(ctx, jobOf(visitorIP))
		if err != nil {
			t.Fatal(err)
		}
		idle := time.Since(freeAt)
		same(t, fmt.Sprint("idle for a second at most: ", idle), idle <= time.Second, true)
		permit.Finish(http.StatusOK)
		dead.Wait()
		time.Sleep(2 * time.Second) // The releases of their places time out.
		w.Net.Crash("doomed")
	})
}

func TestBurstOfOneCallerLeavesTheWaitingRoomToOthers(t *testing.T) {
	const rules = `{version: 1, buckets: {jobs: {limit: 1, hold: 1h, wait: 30s, queue: 3}}, routes: {"*": [jobs]}}`
	withQueue(t, rules, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 50)
		var flooder, other workshop
		var jobs sync.WaitGroup
		jobs.Go(func() { other.run(c, 0, jobOf(visitorIP)) })
		synctest.Wait()
		for id := range 100 {
			jobs.Go(func() { flooder.run(c, id, jobOf("192.0.2.66")) })
		}
		synctest.Wait() // Each request of the burst has the answer to its first ask.
		jobs.Go(func() { other.run(c, 1, jobOf(visitorIP)) })
		jobs.Wait()
		same(t, "jobs of the other caller", fmt.Sprint(other.order), "[0 1]")
	})
}

// tcpLikeListener gives each connection a local address of its own, as package net does.
type tcpLikeListener struct{ net.Listener }

func (l tcpLikeListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return addressedConn{conn, &net.TCPAddr{Port: 80}}, err
}

type addressedConn struct {
	net.Conn
	local net.Addr
}

func (c addressedConn) LocalAddr() net.Addr { return c.local }

// serve starts an application behind Limit, which speaks HTTP/1 and h2c.
func (w *queueWorld) serve(c *weir.Client, server *http.Server, handler http.HandlerFunc) {
	server.Handler = c.Limit(handler, weir.Options{Caller: func(*http.Request) weir.Caller { return weir.Caller{IP: visitorIP} }})
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	listener := tcpLikeListener{w.Net.Listen("app:80")}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	w.T.Cleanup(func() {
		server.Close()
		serving.Wait()
	})
}

// visitor returns a function that posts a body with that version of HTTP, and returns the status and the response's body.
func (w *queueWorld) visitor(version int) func(context.Context, io.Reader) string {
	transport := w.transport("visitor")
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetHTTP1(version == 1)
	transport.Protocols.SetUnencryptedHTTP2(version == 2)
	return func(ctx context.Context, body io.Reader) string {
		r, _ := http.NewRequestWithContext(ctx, "POST", "http://app/jobs", body)
		resp, err := transport.RoundTrip(r)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Sprint(resp.StatusCode)
		}
		text, _ := io.ReadAll(resp.Body)
		return "200 " + string(text)
	}
}

func TestPostWhoseVisitorLeavesNeverStarts(t *testing.T) {
	for _, version := range []int{1, 2} {
		for _, length := range []int{0, 10, 64 << 10} {
			withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
				c := w.client("api", 0)
				var started atomic.Int64
				w.serve(c, new(http.Server), func(http.ResponseWriter, *http.Request) { started.Add(1) })
				w.occupy(c, 2*time.Second)
				visit, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				same(t, "outcome", w.visitor(version)(visit, strings.NewReader(strings.Repeat("x", length))), "context deadline exceeded")
				time.Sleep(3 * time.Second)
				same(t, fmt.Sprintf("jobs with HTTP/%d and %d bytes", version, length), started.Load(), 0)
			})
		}
	}
}

func TestHandlerGetsTheWholeBodyAfterAWait(t *testing.T) {
	long := strings.Repeat("0123456789", 10_000)
	for _, version := range []int{1, 2} {
		withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
			c := w.client("api", 0)
			server := &http.Server{HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
			w.serve(c, server, func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				w.Write(body)
			})
			post := w.visitor(version)
			for _, text := range []string{"short", long[:64<<10], long} {
				withoutLength := io.MultiReader(strings.NewReader(text))
				for _, body := range []io.Reader{strings.NewReader(text), withoutLength} {
					w.occupy(c, time.Second)
					same(t, fmt.Sprintf("HTTP/%d echoes %d bytes", version, len(text)), post(ctx, body) == "200 "+text, true)
				}
			}
		})
	}
}

func TestHandlerGetsTheErrorOfABodyThatWasReadAhead(t *testing.T) {
	withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 0)
		server := new(http.Server)
		w.serve(c, server, func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			fmt.Fprint(w, string(body), ": ", err)
		})
		synctest.Wait()
		server.Handler = http.MaxBytesHandler(server.Handler, 3)
		w.occupy(c, time.Second)
		same(t, "response", w.visitor(1)(ctx, strings.NewReader("abcdef")), "200 abc: http: request body too large")
	})
}

func TestShutdownAnswersTheWaiters(t *testing.T) {
	withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 0)
		server := new(http.Server)
		server.RegisterOnShutdown(c.StopWaiting)
		w.serve(c, server, func(http.ResponseWriter, *http.Request) {})
		w.occupy(c, time.Minute)
		var visits sync.WaitGroup
		for _, version := range []int{1, 2} {
			post := w.visitor(version)
			visits.Go(func() { same(t, "status", post(ctx, strings.NewReader("job")), "429") })
		}
		time.Sleep(time.Second)
		draining, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		same(t, "error of Shutdown", server.Shutdown(draining), nil)
		visits.Wait()
	})
}

func TestInnerLimitWaitsExceptInABucketOfTheOuterOne(t *testing.T) {
	const rules = `{version: 1, buckets: {jobs: {limit: 1, hold: 1h, wait: 30s}, site: {limit: 1, hold: 1h}}, routes: {"*": [jobs]}}`
	withQueue(t, rules, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 0)
		var outcomes []string
		for _, bucket := range []string{"jobs", "site"} {
			outer, err := c.Acquire(ctx, weir.Request{Buckets: []string{bucket}, Caller: weir.Caller{IP: visitorIP}})
			if err != nil {
				t.Fatal(err)
			}
			if bucket == "site" {
				w.occupy(c, 2*time.Second)
			}
			began := time.Now()
			inner, err := c.Acquire(context.WithValue(ctx, (*weir.Permit)(nil), outer), jobOf(visitorIP))
			outcomes = append(outcomes, fmt.Sprint(err == nil, " ", time.Since(began).Truncate(2*time.Second)))
			if err == nil {
				inner.Finish(http.StatusOK)
			}
			outer.Finish(http.StatusOK)
		}
		same(t, "outcomes", strings.Join(outcomes, ", "), "false 0s, true 2s")
	})
}
