package weir

import (
	"context"
	"fmt"
	"net/http"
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

	mu                        sync.Mutex
	hung, hungTakes, rejected string // the nodes that answer nothing, no takes, or peeks with a proxy's 403
	primary                   string
	delay                     time.Duration
	taken, peeked             string // the nodes that have got these calls, in order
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
	if name == k.primary {
		rw.Header().Set("Weir-Hop", name+" "+name)
	}
	if r.URL.Path != "/v1/check" {
		k.taken += name
		if strings.Contains(k.hung+k.hungTakes, name) {
			return hang, 0
		}
		return allowAll, k.delay
	}
	k.peeked += name
	switch {
	case strings.Contains(k.hung, name):
		return hang, 0
	case strings.Contains(k.rejected, name):
		return respond(http.StatusForbidden, "text/html", "no"), 0
	}
	return respond(http.StatusOK, "application/json", peekedJSON), k.delay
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
		if time.Since(began) > k.delay {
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

func TestWorkerWaitsThreeTimesWhileNoNodeAnswers(t *testing.T) {
	hangAll := func(k *worker) { k.hung = "abc" }
	for name, c := range map[string]struct {
		nodes          string
		timeout, pause time.Duration
		fault          func(*worker)
	}{
		"all hang":       {"abc", 0, busy, hangAll},
		"a firewall":     {"abc", 0, busy, func(k *worker) { k.net.Isolate("api") }},
		"one address":    {"a", 0, busy, hangAll},
		"one refuses":    {"abc", 0, busy, func(k *worker) { hangAll(k); k.net.Crash("a") }},
		"slow handlers":  {"abc", 0, 800 * time.Millisecond, hangAll},
		"a long timeout": {"abc", 5 * time.Second, 100 * time.Millisecond, hangAll},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				k := newWorker(w, Config{Timeout: c.timeout}, c.nodes)
				k.change(func() { c.fault(k) })
				same(t, "requests", k.work(300, c.pause), served{3, 300})
				same(t, "calls of OnAway", w.away.Load(), 300)
			})
		})
	}
}

func TestThreadsStopWaitingWhileAllNodesHang(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{}, "abc")
		k.change(func() { k.hung = "abc" })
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

func TestWorkerWaitsOnceForOneHungNode(t *testing.T) {
	for _, primary := range []string{"", "b"} {
		for _, pause := range []time.Duration{busy, 1200 * time.Millisecond, time.Minute} {
			t.Run(fmt.Sprint(primary, pause), func(t *testing.T) {
				simulate(t, func(t *testing.T, w *world) {
					k := newWorker(w, Config{}, "abc")
					k.change(func() { k.primary = primary })
					k.work(3, pause)
					k.change(func() { k.hung = "b" })
					same(t, "it hangs", k.work(121, pause), served{1, 0})
					k.change(func() { k.hung = "" })
					k.work(60, pause)
					w.net.Isolate("b")
					same(t, "it returns, and loses power", k.work(121, pause), served{1, 0})
				})
			})
		}
	}
}

func TestRequestsCountAgainWhenNodesReturn(t *testing.T) {
	for _, rejected := range []string{"", "abc"} {
		simulate(t, func(t *testing.T, w *world) {
			k := newWorker(w, Config{WhenAway: Closed}, "abc")
			k.change(func() { k.hung, k.primary, k.rejected = "abc", "b", rejected })
			k.work(110, busy)
			k.change(func() { k.hung = "" })
			same(t, "waits until the next tests have ended", k.work(55, busy).waited, 0)
			k.change(func() {})
			same(t, "after them", k.work(5, busy), served{})
			same(t, "their nodes", k.read(&k.taken), "bbbbb")
		})
	}
}

func TestIdleWorkerNoticesThatNodesReturn(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{}, "abc")
		k.change(func() { k.hung = "abc" })
		same(t, "seconds apart", k.work(10, 2*time.Second), served{10, 10})
		same(t, "busy", k.work(200, busy), served{1, 200})
		time.Sleep(2 * time.Second)
		k.change(func() { k.hung = "" })
		same(t, "they are back", k.work(10, busy), served{})
	})
}

func TestWaitingForAReleaseIsNoIdleTime(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{Timeout: 3 * time.Second}, "abc")
		k.change(func() { k.hung = "abc" })
		k.work(100, busy)
		k.change(func() {})
		_, err := k.weir.Decide(t.Context(), Request{Route: "GET /a", Action: Release, Hold: "h"})
		same(t, "the release fails", err != nil, true)
		same(t, "its tries", len(k.read(&k.taken)), 3)
		same(t, "takes", k.work(100, busy), served{0, 100})
	})
}

// Here the tests are answered, although the retries time out. The bounds are the results of release 0.11, which has no tests.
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
			k.change(func() { k.delay, k.hungTakes = c.delay, c.hungTakes })
			if got := k.work(200, c.pause); got.waited > c.most.waited || got.unanswered > c.most.unanswered {
				t.Errorf("%+v: got %+v", c, got)
			}
		})
	}
}

func TestWarnsOnceOfEachHiddenNodeBesideAPrimary(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{}, "abc")
		k.change(func() { k.primary = "a" })
		k.work(1, time.Second)
		same(t, "tests after the first answer", len(k.read(&k.peeked)), 2)
		for range 2 {
			k.change(func() { k.hung = "bc" })
			same(t, "requests", k.work(62, time.Second), served{})
			synctest.Wait()
			log := w.logged()
			same(t, "warnings", fmt.Sprint(strings.Count(log, "node=http://b"), strings.Count(log, "node=http://c")), "1 1")
			k.work(120, time.Second)
			same(t, "tests in three minutes", len(k.read(&k.peeked)), 6)
			k.change(func() { k.hung = "" })
			k.work(60, time.Second)
			same(t, "later lines", w.logged(), "")
		}
	})
}

func TestRingWithoutTimeoutsGetsNoTests(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{}, "abc")
		w.net.Crash("b")
		same(t, "requests", k.work(100, time.Second), served{})
		same(t, "tests", k.read(&k.peeked), "")
	})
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

// In a function that is frozen between its requests, a test hardly advances.
func TestRequestsCountAgainIfTestsAreStuck(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.ownHTTPClient = true
		k := newWorker(w, Config{}, "a")
		stuck := make(chan context.Context)
		k.weir.http.Transport = watchedTransport{k.weir.http.Transport.(*http.Transport), stuck}
		k.change(func() { k.hung = "a" })
		k.work(maxTimeouts, busy)
		k.change(func() { k.hung = "" })
		same(t, "requests", k.work(10, 800*time.Millisecond), served{0, 2})
		for {
			select {
			case <-stuck:
			default:
				return
			}
		}
	})
}

func TestBackgroundTestBelongsToTheClient(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.ownHTTPClient = true
		k := newWorker(w, Config{}, "ab")
		k.change(func() { k.primary, k.hung = "a", "b" })
		peeks := make(chan context.Context, 1)
		k.weir.http.Transport = watchedTransport{k.weir.http.Transport.(*http.Transport), peeks}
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
