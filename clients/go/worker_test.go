package weir

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	busy       = 20 * time.Millisecond // the pause between the requests of a busy worker
	peekedJSON = `{"allowed":true,"degraded":false,"checks":[{"allowed":true,"limit":1,"remaining":1,"retry_after":0,"reset_after":0}]}`
)

// worker has a client of its own, and serves one request at a time. Its nodes have names of one letter.
type worker struct {
	*world
	weir *Client

	mu sync.Mutex
	nodeFaults
	taken, peeked string // the nodes that have got these calls, in order
}

// nodeFaults is a step's set in the section outages of scenarios.json, which explains the fields.
type nodeFaults struct {
	Hang, Refuse, Primary, Late, Peeks string
	Delay                              int
	LateBy                             int `json:"late_by"`

	hungTakes string // the nodes that answer only tests
}

func newWorker(w *world, config Config, nodes string) *worker {
	k := &worker{world: w}
	names := strings.Split(nodes, "")
	for _, name := range names {
		w.serve(name, func(rw http.ResponseWriter, r *http.Request) {
			handler, delay := k.receive(name, rw, r)
			time.Sleep(delay)
			handler(rw, r)
		})
	}
	k.weir = w.client(config, names...)
	return k
}

func (k *worker) receive(name string, rw http.ResponseWriter, r *http.Request) (http.HandlerFunc, time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if name == k.Primary {
		rw.Header().Set("Weir-Hop", name+" "+name)
	}
	delay := time.Duration(k.Delay) * time.Millisecond
	if strings.Contains(k.Late, name) {
		delay += time.Duration(k.LateBy) * time.Millisecond
	}
	if r.URL.Path != "/v1/check" {
		k.taken += name
		if strings.Contains(k.Hang+k.hungTakes, name) {
			return hang, 0
		}
		return allowAll, delay
	}
	k.peeked += name
	if status, err := strconv.Atoi(k.Peeks); err == nil {
		return respond(status, "text/html", "no"), 0
	}
	if strings.Contains(k.Hang, name) || k.Peeks == "hang" {
		return hang, 0
	}
	return respond(http.StatusOK, "application/json", peekedJSON), delay
}

// served counts the requests that took longer than an answer does, and those that got none.
type served struct{ waited, unanswered int }

// work serves requests, with a pause after each.
func (k *worker) work(requests int, pause time.Duration) (s served) {
	for range requests {
		began := time.Now()
		d, err := k.weir.Decide(k.t.Context(), request)
		if err != nil {
			k.t.Error(err)
		}
		if time.Since(began) > time.Duration(k.Delay)*time.Millisecond {
			s.waited++
		}
		if d.Away {
			s.unanswered++
		}
		time.Sleep(pause)
	}
	return s
}

// read returns a list of calls, once the tests that have begun have arrived.
func (k *worker) read(calls *string) string {
	synctest.Wait()
	k.mu.Lock()
	defer k.mu.Unlock()
	return *calls
}

// change changes the nodes, and forgets their calls.
func (k *worker) change(f func()) {
	synctest.Wait()
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
	k.taken = ""
	k.peeked = ""
}

func TestWorkerStopsWaitingIfPacketsAreDropped(t *testing.T) {
	for isolated, want := range map[string]served{"api": {3, 300}, "b": {1, 0}} {
		simulate(t, func(t *testing.T, w *world) {
			k := newWorker(w, Config{}, "abc")
			w.net.Isolate(isolated)
			same(t, isolated, k.work(300, busy), want)
		})
	}
}

func TestThreadsStopWaitingWhileAllNodesHang(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{}, "abc")
		k.change(func() { k.Hang = "abc" })
		var threads sync.WaitGroup
		for range 8 {
			threads.Go(func() {
				k.work(100, busy)
				same(t, "later requests", k.work(300, busy), served{0, 300})
			})
		}
		threads.Wait()
	})
}

func TestWaitingForAReleaseIsNoIdleTime(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{Timeout: 3 * time.Second}, "abc")
		k.change(func() { k.Hang = "abc" })
		k.work(100, busy)
		k.change(func() {})
		_, err := k.weir.Decide(t.Context(), Request{Route: "GET /a", Action: Release, Hold: "h"})
		same(t, "the release fails", err != nil, true)
		same(t, "its tries", len(k.read(&k.taken)), 3)
		same(t, "takes", k.work(100, busy), served{0, 100})
	})
}

// Here the tests are answered, although the retries time out. The bounds are the results of a client that sends no tests.
func TestMisleadingTestsMakeNothingWorse(t *testing.T) {
	for _, c := range []struct {
		delay     time.Duration
		hungTakes string
		pause     time.Duration
		most      served
	}{
		{400 * time.Millisecond, "", busy, served{71, 87}},
		{400 * time.Millisecond, "", 1200 * time.Millisecond, served{68, 68}},
		{400 * time.Millisecond, "", 3 * time.Second, served{68, 68}},
		{0, "abc", busy, served{184, 200}},
		{0, "b", 1200 * time.Millisecond, served{199, 0}},
	} {
		simulate(t, func(t *testing.T, w *world) {
			k := newWorker(w, Config{}, "abc")
			k.change(func() { k.Delay, k.hungTakes = int(c.delay.Milliseconds()), c.hungTakes })
			if got := k.work(200, c.pause); got.waited > c.most.waited || got.unanswered > c.most.unanswered {
				t.Errorf("%+v: got %+v", c, got)
			}
		})
	}
}

// watchedTransport passes on the context of each peek.
type watchedTransport struct {
	*http.Transport
	peeks chan context.Context
}

func (w watchedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/v1/check" {
		w.peeks <- r.Context()
	}
	return w.Transport.RoundTrip(r)
}

func TestBackgroundTestBelongsToTheClient(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.ownHTTPClient = true
		k := newWorker(w, Config{}, "ab")
		k.change(func() { k.Primary, k.Hang = "a", "b" })
		peeks := make(chan context.Context, 1)
		k.weir.http.Load().Transport = watchedTransport{k.weir.http.Load().Transport.(*http.Transport), peeks}
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), onConnection{}, "a trace"))
		_, err := k.weir.Decide(ctx, request)
		cancel()
		peek := <-peeks
		same(t, "after the request", fmt.Sprint(err, peek.Value(onConnection{}), peek.Err()), "<nil> <nil> <nil>")
		k.weir.Close()
		synctest.Wait()
		same(t, "after Close", peek.Err(), context.Canceled)
		same(t, "log", w.logged(), "")
	})
}

func TestBatchesAndOneStallMakeNoNodeSlow(t *testing.T) {
	for name, c := range map[string]struct{ rounds, calls, size int }{"batches": {5, 1, 2}, "a stall": {1, 5, 1}} {
		simulate(t, func(t *testing.T, w *world) {
			k := newWorker(w, Config{}, "abc")
			k.change(func() { k.Primary = "a" })
			k.work(1, busy)
			k.change(func() { k.Delay = 160 })
			for range c.rounds {
				var callers sync.WaitGroup
				for range c.calls {
					callers.Go(func() { k.weir.DecideAll(t.Context(), slices.Repeat([]Request{request}, c.size)) })
				}
				callers.Wait()
			}
			k.work(1, busy)
			same(t, name, k.read(&k.taken), "aaaaaa")
		})
	}
}
