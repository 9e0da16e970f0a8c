package weir

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// The folder integration has the tests with a real queue.

const (
	slotJSON   = `{"allowed":true,"buckets":[],"hold":"p1","hold_for":300}`
	noSlotJSON = `{"allowed":false,"reason":"concurrency","status":429,"body":{},"buckets":[]}`
	placeJSON  = `{"allowed":false,"reason":"concurrency","status":429,"body":{},"buckets":[],"place":"p1","ask_in":0.5}`
)

// queueNode is a node with one slot, which becomes free at a given time.
type queueNode struct {
	began  time.Time
	freeAt time.Duration
	slot   string // slot is the answer that allows a request. The default is slotJSON.

	// trouble may answer a call in place of the node, and reports whether it has.
	trouble func(at time.Duration, w http.ResponseWriter, r *http.Request) bool

	mu       sync.Mutex
	requests []string
	batches  int
}

func (w *world) serveQueue(freeAt time.Duration) *queueNode {
	n := &queueNode{began: time.Now(), freeAt: freeAt}
	w.serve("a", func(w http.ResponseWriter, r *http.Request) {
		if n.trouble != nil && n.trouble(time.Since(n.began), w, r) {
			return
		}
		inCall := 0
		answerEach(func(request string) string {
			inCall++
			return n.answer(request, r.Header.Get("Weir-Can-Queue") == "true", inCall)
		})(w, r)
	})
	return n
}

func (n *queueNode) answer(text string, canQueue bool, inCall int) string {
	var r struct {
		Action, Hold, Place string
		Waited              json.Number
		CanWait             bool `json:"can_wait"`
	}
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		panic(err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if inCall == 2 {
		n.batches++
	}
	acceptsPlace := canQueue || r.Place != ""
	switch {
	case r.Action != "":
		n.requests = append(n.requests, strings.TrimSpace(r.Action+" "+r.Hold))
		return allowedJSON
	case r.Place == "":
		n.requests = append(n.requests, "first")
	case r.CanWait:
		n.requests = append(n.requests, fmt.Sprint(r.Place, " ", r.Waited))
	default:
		n.requests = append(n.requests, fmt.Sprint("last ", r.Waited))
	}
	switch {
	case time.Since(n.began) >= n.freeAt:
		return cmp.Or(n.slot, slotJSON)
	case acceptsPlace && r.CanWait:
		return placeJSON
	}
	return noSlotJSON
}

// seen returns the requests that the node has answered.
func (n *queueNode) seen() string {
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.requests, ", ")
}

// acquire returns the outcome of Acquire and its duration, and finishes the permit.
func acquire(ctx context.Context, c *Client) string {
	began := time.Now()
	permit, err := c.Acquire(ctx, request)
	took := time.Since(began)
	if refused, ok := errors.AsType[*Refused](err); ok {
		return fmt.Sprint(refused.Decision.Status, " after ", took)
	}
	if errors.Is(err, ErrAway) {
		return fmt.Sprint("ErrAway after ", took)
	}
	if err != nil {
		return fmt.Sprint(err, " after ", took)
	}
	defer permit.Finish(http.StatusOK)
	if permit.Decision().Away {
		return fmt.Sprint("uncounted after ", took)
	}
	return fmt.Sprint("slot after ", took)
}

func TestWaiterAsksAgainUntilItHasASlot(t *testing.T) {
	for _, ownHTTPClient := range []bool{false, true} {
		simulate(t, func(t *testing.T, w *world) {
			w.ownHTTPClient = ownHTTPClient
			n := w.serveQueue(1200 * time.Millisecond)
			same(t, "outcome", acquire(t.Context(), w.client(Config{}, "a")), "slot after 1.5s")
			same(t, "requests", n.seen(), "first, p1 0.500, p1 1.000, p1 1.500, release p1")
		})
	}
}

func TestSingleDecisionsGetNoPlaceBesideWaiters(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		n := w.serveQueue(time.Second)
		n.trouble = func(time.Duration, http.ResponseWriter, *http.Request) bool {
			time.Sleep(100 * time.Microsecond) // Further requests meanwhile form batches.
			return false
		}
		c := w.client(Config{}, "a")
		patient := request
		patient.CanWait = true
		var all sync.WaitGroup
		for range 40 {
			all.Go(func() { same(t, "Acquire gets a slot", strings.HasPrefix(acquire(t.Context(), c), "slot"), true) })
			all.Go(func() {
				d, err := c.Decide(t.Context(), patient)
				same(t, "Decide", fmt.Sprint(d.Status, d.place, err), "429 <nil> <nil>")
			})
		}
		all.Wait()
		same(t, "calls were shared", n.batches > 0, true)
	})
}

func TestWaiterThatLeavesReleasesItsPlaceInItsNamespace(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		n := w.serveQueue(time.Hour)
		n.trouble = func(_ time.Duration, _ http.ResponseWriter, r *http.Request) bool {
			same(t, "path", r.URL.Path, "/ns/shop/v1/decide")
			return false
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(700*time.Millisecond, cancel)
		same(t, "outcome", acquire(ctx, w.client(Config{Nodes: []string{"http://a:8080/ns/shop"}})), "context canceled after 700ms")
		same(t, "requests", n.seen(), "first, p1 0.500, release p1")
	})
}

func TestDeadlineEndsTheWaitWithALastTry(t *testing.T) {
	for freeAt, want := range map[time.Duration]string{time.Hour: "429 after 800ms", 600 * time.Millisecond: "slot after 800ms"} {
		simulate(t, func(t *testing.T, w *world) {
			n := w.serveQueue(freeAt)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			same(t, "outcome", acquire(ctx, w.client(Config{}, "a")), want)
			same(t, "requests", strings.TrimSuffix(n.seen(), ", release p1"), "first, p1 0.500, last 0.800")
		})
	}
}

func TestTimeoutsOfHTTPEndTheWaitWithALastTry(t *testing.T) {
	tests := map[string]struct {
		server *http.Server
		header http.Header
		length int64
		want   string
	}{
		"WriteTimeout":                  {server: &http.Server{WriteTimeout: 2 * time.Second}, want: "429 1.7s"},
		"ReadTimeout with a long body":  {server: &http.Server{ReadTimeout: time.Second}, length: maxBodyAhead + 1, want: "429 800ms"},
		"ReadTimeout with a short body": {server: &http.Server{ReadTimeout: time.Second}, length: 4, want: "200 5s"},
		"a header of gRPC": {
			server: &http.Server{WriteTimeout: time.Minute}, header: http.Header{"Grpc-Timeout": {"3S"}}, want: "429 2.6s",
		},
	}
	for name, test := range tests {
		simulate(t, func(t *testing.T, w *world) {
			w.serveQueue(5 * time.Second)
			r := httptest.NewRequestWithContext(context.WithValue(t.Context(), http.ServerContextKey, test.server), "POST", "/", nil)
			r.Header = test.header
			r.ContentLength = test.length
			response := httptest.NewRecorder()
			limited := w.client(Config{}, "a").Limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), Options{})
			took := elapsed(func() { limited.ServeHTTP(response, r) })
			same(t, name, fmt.Sprint(response.Code, " ", took), test.want)
		})
	}
}

func TestMaxWaitingBoundsTheWaiters(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serveQueue(5 * time.Second)
		c := w.client(Config{MaxWaiting: 2}, "a")
		var waiters sync.WaitGroup
		for range 2 {
			waiters.Go(func() { same(t, "a waiter", acquire(t.Context(), c), "slot after 5s") })
		}
		time.Sleep(time.Second)
		same(t, "a third request", acquire(t.Context(), c), "429 after 500ms")
		waiters.Wait()
		same(t, "waiters left", c.room.waiters.Load(), 0)
	})
	simulate(t, func(t *testing.T, w *world) {
		n := w.serveQueue(time.Second)
		same(t, "with a negative bound", acquire(t.Context(), w.client(Config{MaxWaiting: -1}, "a")), "429 after 0s")
		same(t, "requests", n.seen(), "first")
	})
}

func TestStopWaitingGivesALastTry(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		n := w.serveQueue(time.Minute)
		c := w.client(Config{}, "a")
		time.AfterFunc(600*time.Millisecond, c.StopWaiting)
		same(t, "the waiter", acquire(t.Context(), c), "429 after 600ms")
		c.StopWaiting()
		same(t, "a later request", acquire(t.Context(), c), "429 after 0s")
		same(t, "requests", n.seen(), "first, p1 0.500, last 0.600, first")
	})
}

// failsBetween returns trouble for a queueNode.
func failsBetween(from, to time.Duration, failure http.HandlerFunc) func(time.Duration, http.ResponseWriter, *http.Request) bool {
	return func(at time.Duration, w http.ResponseWriter, r *http.Request) bool {
		fails := from <= at && at < to
		if fails {
			failure(w, r)
		}
		return fails
	}
}

var badGateway = respond(http.StatusBadGateway, "text/plain", "")

func TestWaitersOutlastThreeSecondsOfOutage(t *testing.T) {
	for name, failure := range map[string]http.HandlerFunc{"hang": hang, "502": badGateway} {
		// With the shorter timeouts, the client has stopped sending takes to the hung node before the outage ends.
		for _, timeout := range []time.Duration{time.Second, 400 * time.Millisecond, 100 * time.Millisecond} {
			simulate(t, func(t *testing.T, w *world) {
				w.serveQueue(10 * time.Second).trouble = failsBetween(time.Second, 4*time.Second, failure)
				c := w.client(Config{WhenAway: Open, Timeout: timeout}, "a")
				var waiters sync.WaitGroup
				for range 20 {
					waiters.Go(func() {
						outcome, _, _ := strings.Cut(acquire(t.Context(), c), " ")
						same(t, fmt.Sprint(name, " with a timeout of ", timeout), outcome, "slot")
					})
					time.Sleep(25 * time.Millisecond)
				}
				waiters.Wait()
				same(t, "calls of OnAway", w.away.Load(), 0)
				same(t, "the log counts no request", strings.Contains(w.logged(), "unanswered=0 after="), true)
			})
		}
	}
}

func TestWhenAwayAppliesOnceToAWaiterAfterThreeSeconds(t *testing.T) {
	for want, config := range map[string]Config{
		"uncounted after 4s": {WhenAway: Open, Fallback: Fallback{Limit: 1, Window: time.Hour}},
		"503 after 4s":       {WhenAway: Closed},
		"ErrAway after 4s":   {WhenAway: Failing},
	} {
		simulate(t, func(t *testing.T, w *world) {
			w.serveQueue(time.Hour).trouble = failsBetween(time.Second, time.Hour, badGateway)
			c := w.client(config, "a")
			same(t, "outcome", acquire(t.Context(), c), want)
			synctest.Wait()
			same(t, "calls of OnAway", w.away.Load(), 1)
			same(t, "unanswered requests for the log", c.outage.tally.unanswered, 1)
		})
	}
}

func TestUnansweredLastTryIsARefusalAndReleasesThePlace(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		n := w.serveQueue(time.Hour)
		failures := 0
		n.trouble = func(at time.Duration, w http.ResponseWriter, r *http.Request) bool {
			if at < 600*time.Millisecond || failures == 2 { // A single address is tried twice.
				return false
			}
			failures++
			badGateway(w, r)
			return true
		}
		c := w.client(Config{WhenAway: Open}, "a")
		time.AfterFunc(600*time.Millisecond, c.StopWaiting)
		same(t, "outcome", acquire(t.Context(), c), "429 after 600ms")
		same(t, "requests", n.seen(), "first, p1 0.500, release p1")
	})
}

func TestWaitDoesNotShortenTheTimeForARefund(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		n := w.serveQueue(time.Second)
		n.slot = `{"allowed":true,"buckets":[],"refundable":[{"bucket":"b","statuses":["200"],"within":0.9}]}`
		acquire(t.Context(), w.client(Config{}, "a"))
		same(t, "requests", n.seen(), "first, p1 0.500, p1 1.000, refund")
	})
}
