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
	"testing/synctest"
	"time"
)

// requestOf returns a request whose answer echoAccounts marks with its account.
func requestOf(account int) Request {
	return Request{Route: "GET /a", Caller: Caller{Account: fmt.Sprint(account)}}
}

// echoAccounts returns a slow but near node that answers with the account as the remaining units. It
// appends the number of requests in each call to calls.
func echoAccounts(calls *[]int) http.HandlerFunc {
	var mu sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(farAway / 2)
		requests := 0
		answerEach(func(request string) string {
			requests++
			_, rest, _ := strings.Cut(request, `"account":"`)
			account, _, _ := strings.Cut(rest, `"`)
			return strings.Replace(allowedJSON, `"remaining":1`, `"remaining":`+account, 1)
		})(w, r)
		mu.Lock()
		defer mu.Unlock()
		*calls = append(*calls, requests)
	}
}

func TestConcurrentRequestsShareCalls(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var calls []int
		w.serve("a", echoAccounts(&calls))
		c := w.client(Config{}, "a")
		var callers sync.WaitGroup
		for account := range 1000 {
			callers.Go(func() {
				d, err := c.Decide(t.Context(), requestOf(account))
				if err != nil || d.Away || d.Buckets[0].Remaining != account {
					t.Errorf("%d: %+v, %v", account, d, err)
				}
			})
		}
		callers.Wait()
		sum := 0
		for _, requests := range calls {
			sum += requests
			if requests > maxSize {
				t.Errorf("a call with %d requests", requests)
			}
		}
		same(t, "requests", sum, 1000)
		if len(calls) > 10 {
			t.Errorf("%d calls for 1000 requests", len(calls))
		}
		same(t, "connections", w.dialed.Load(), maxCalls+1)
	})
}

// A call has at most maxText bytes, unless a single request is longer.
func TestLimitsBytesOfCall(t *testing.T) {
	q := queue{sendCalls: func() {}}
	for _, length := range []int{maxText / 2, maxText / 2, 1, 2 * maxText, 1} {
		q.waiting = append(q.waiting, &queuedRequest{ctx: t.Context(), body: make([]byte, length), answer: new(Decision)})
	}
	for i, want := range []int{2, 2, 1} {
		same(t, fmt.Sprint("requests in call ", i+1), len(q.next(0)), want)
	}
}

func TestCallsTakeEvenShares(t *testing.T) {
	for waiting, want := range map[int]string{8: "[8]", 10: "[8 2]", 59: "[30 29]", 64: "[22 22 20]", 1000: "[256 256 256 232]"} {
		q := queue{sendCalls: func() {}}
		for range waiting {
			q.waiting = append(q.waiting, &queuedRequest{ctx: t.Context(), answer: new(Decision)})
		}
		var got []int
		for len(q.waiting) > 0 {
			got = append(got, len(q.next(0)))
		}
		same(t, fmt.Sprint("calls for ", waiting), fmt.Sprint(got), want)
	}
}

func TestBurstBehindSlowCallsWaitsOnlyOnce(t *testing.T) {
	for _, burst := range []int{20, 50, 200} {
		simulate(t, func(t *testing.T, w *world) {
			var calls atomic.Int32
			w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
				if calls.Add(1) <= maxCalls {
					time.Sleep(80 * time.Millisecond)
				}
				time.Sleep(100 * time.Microsecond)
				allowAll(rw, r)
			})
			c := w.client(Config{}, "a")
			var slow, callers sync.WaitGroup
			defer slow.Wait()
			for range maxCalls {
				slow.Go(func() { c.Decide(t.Context(), request) })
				synctest.Wait()
			}
			began := time.Now()
			for range burst {
				callers.Go(func() { c.Decide(t.Context(), request) })
			}
			if callers.Wait(); time.Since(began) > maxWait+time.Millisecond {
				t.Errorf("%d callers waited %s", burst, time.Since(began))
			}
		})
	}
}

// If one request of a call is invalid, only its caller gets an error. The node may report it in
// that request's place or reject the whole call.
func TestInvalidRequestFailsAlone(t *testing.T) {
	const problem = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"unknown","field":"route"}`
	isInvalid := func(text string) bool { return strings.Contains(text, `"13"`) }
	inPlace := answerEach(func(request string) string {
		if isInvalid(request) {
			return `{"error":` + problem + `}`
		}
		return allowedJSON
	})
	for name, node := range map[string]http.HandlerFunc{
		"in its place": func(w http.ResponseWriter, r *http.Request) {
			if r.ContentLength < 100 { // a single request
				rejectWhole(isInvalid, problem)(w, r)
				return
			}
			inPlace(w, r)
		},
		"for the whole call": rejectWhole(isInvalid, problem),
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				w.serve("a", func(rw http.ResponseWriter, r *http.Request) { time.Sleep(time.Millisecond); node(rw, r) })
				c := w.client(Config{}, "a")
				var callers sync.WaitGroup
				for account := range 50 {
					callers.Go(func() {
						d, err := c.Decide(t.Context(), requestOf(account))
						var p *Problem
						if invalid := errors.As(err, &p) && *p == (Problem{400, "Bad Request", "unknown", "route"}); invalid != (account == 13) || d.Allowed == invalid || d.Away {
							t.Errorf("%d: %+v, %v", account, d, err)
						}
					})
				}
				callers.Wait()
			})
		})
	}
}

// rejectWhole returns a node that rejects a call if any of its requests is invalid.
func rejectWhole(isInvalid func(text string) bool, problem string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var body strings.Builder
		_, err := io.Copy(&body, r.Body)
		r.Body = io.NopCloser(strings.NewReader(body.String()))
		switch {
		case err != nil:
			panic(http.ErrAbortHandler)
		case isInvalid(body.String()):
			respond(400, "application/problem+json", problem)(w, r)
		default:
			allowAll(w, r)
		}
	}
}

// A wrong token and too many calls affect all requests of a call alike, so the client does not
// send them one by one.
func TestCallWithWrongTokenIsNotRepeated(t *testing.T) {
	for _, status := range []int{401, 403, 429} {
		simulate(t, func(t *testing.T, w *world) {
			calls := w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
				time.Sleep(time.Millisecond)
				respond(status, "application/problem+json", `{"title":"Refused"}`)(rw, r)
			})
			c := w.client(Config{}, "a")
			var callers sync.WaitGroup
			for range 200 {
				callers.Go(func() {
					var p *Problem
					if _, err := c.Decide(t.Context(), request); !errors.As(err, &p) || p.Status != status {
						t.Error(err)
					}
				})
			}
			callers.Wait()
			if calls.Load() > 6 {
				t.Errorf("%d calls with status %d", calls.Load(), status)
			}
		})
	}
}

// A caller whose context ends gets its error at once. The client does not send the request if
// it was still queued.
func TestCanceledRequestIsNotSent(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var received atomic.Int64
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			time.Sleep(time.Millisecond)
			answerEach(func(request string) string {
				if strings.Contains(request, `"13"`) {
					received.Add(1)
				}
				return allowedJSON
			})(rw, r)
		})
		c := w.client(Config{}, "a")
		var callers sync.WaitGroup
		for account := range maxCalls {
			callers.Go(func() { c.Decide(t.Context(), requestOf(account)) })
			synctest.Wait() // until the request is sent
		}
		ctx, cancel := context.WithCancel(t.Context())
		callers.Go(func() {
			if _, err := c.Decide(ctx, requestOf(13)); !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
		synctest.Wait()
		same(t, "time until it returns", elapsed(func() { cancel(); synctest.Wait() }), 0)
		callers.Wait()
		c.Decide(t.Context(), request)
		same(t, "canceled requests received", received.Load(), 0)
	})
}

// Calls that hang delay later requests by maxWait at most.
func TestHangingCallsDoNotDelayNextRequest(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			answerEach(func(request string) string {
				if strings.Contains(request, `"7"`) {
					hang(rw, r)
				}
				return allowedJSON
			})(rw, r)
		})
		c := w.client(Config{WhenAway: Closed}, "a")
		var callers sync.WaitGroup
		for range maxCalls {
			callers.Go(func() { c.Decide(t.Context(), requestOf(7)) })
			synctest.Wait()
		}
		for range 10 {
			waited := elapsed(func() {
				if d, err := c.Decide(t.Context(), requestOf(42)); err != nil || !d.Allowed {
					t.Errorf("%+v, %v", d, err)
				}
			})
			if waited > maxWait {
				t.Errorf("a request took %s", waited)
			}
		}
		callers.Wait()
	})
}

// A take and a peek cannot share a call, so the peek is left over when the take's call begins.
func TestRequestThatFitsNoHangingCallGetsItsOwn(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		calls := new(atomic.Int64)
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			if calls.Add(1) <= maxCalls+1 {
				hang(rw, r)
			}
			allowAll(rw, r)
		})
		c := w.client(Config{}, "a")
		var callers sync.WaitGroup
		for range maxCalls + 1 {
			callers.Go(func() { c.Decide(t.Context(), request) })
			synctest.Wait()
		}
		peek := request
		peek.Action = Peek
		if waited := elapsed(func() { c.Decide(t.Context(), peek) }); waited > 4*maxWait {
			t.Errorf("the peek waits %s", waited)
		}
		callers.Wait()
	})
}

// Of 2000 concurrent callers, only those whose calls hang have to wait.
func TestHangingCallsDoNotDelayConcurrentRequests(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		calls, slow := new(atomic.Int64), new(atomic.Int64)
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			if calls.Add(1) <= 3 {
				hang(rw, r)
			}
			allowAll(rw, r)
		})
		c := w.client(Config{}, "a")
		var callers sync.WaitGroup
		for range 2000 {
			callers.Go(func() {
				switch waited := elapsed(func() { c.Decide(t.Context(), request) }); {
				case waited > DefaultTimeout:
					t.Errorf("a caller waits %s", waited)
				case waited > 20*maxWait:
					slow.Add(1)
				}
			})
		}
		callers.Wait()
		if slow.Load() > 3*maxSize {
			t.Errorf("%d callers wait for three calls", slow.Load())
		}
	})
}

// If one of three nodes hangs, it gets one call, and the other nodes answer all later requests.
func TestHangingNodeGetsOneCall(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		hangs := w.serve("a", hang)
		w.serve("b", allowAll)
		w.serve("c", allowAll)
		c := w.client(Config{WhenAway: Closed}, "a", "b", "c")
		var callers sync.WaitGroup
		callers.Go(func() { c.Decide(t.Context(), request) })
		synctest.Wait()
		same(t, "time for a thousand requests", elapsed(func() {
			for range 1000 {
				if d, err := c.Decide(t.Context(), request); err != nil || !d.Allowed {
					t.Errorf("%+v, %v", d, err)
				}
			}
		}), 0)
		callers.Wait()
		same(t, "calls to the node that hangs", hangs.Load(), 1)
	})
}

// When one of two nodes is killed, all concurrent requests still get a decision. When both are,
// each decision is marked as Away.
func TestNoRequestFailsWhenNodeIsKilled(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var killed atomic.Int64 // nodes
		for i, name := range []string{"a", "b"} {
			w.serve(name, func(rw http.ResponseWriter, r *http.Request) {
				time.Sleep(time.Millisecond)
				if killed.Load() > int64(i) {
					panic(http.ErrAbortHandler)
				}
				allowAll(rw, r)
			})
		}
		c := w.client(Config{WhenAway: Closed}, "a", "b")
		ask := func(away bool) {
			var callers sync.WaitGroup
			for range 512 {
				callers.Go(func() {
					for range 5 {
						if d, err := c.Decide(t.Context(), request); err != nil || d.Allowed == away || d.Away != away {
							t.Errorf("%+v, %v", d, err)
						}
					}
				})
			}
			callers.Wait()
		}
		ask(false)
		killed.Store(1)
		ask(false)
		same(t, "away", w.away.Load(), 0)
		killed.Store(2)
		ask(true)
		same(t, "away", w.away.Load(), 5*512)
	})
}

// The limit for the length of an answer grows with the number of checks.
func TestReadsAnswerToThousandChecks(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		result := `,{"allowed":true,"limit":1000000000,"remaining":1000000000,"retry_after":0,"reset_after":31622400.123,"never":false}`
		w.serve("a", respond(200, "application/json", `{"allowed":true,"degraded":false,"checks":[`+strings.Repeat(result, 1000)[1:]+`]}`))
		c := w.client(Config{}, "a")
		checked, err := c.Check(t.Context(), All, make([]Check, 1000)...)
		same(t, "answer", fmt.Sprint(len(checked.Checks), checked.Away, err), "1000 false <nil>")
	})
}

func TestFailingReturnsErrAway(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		c := w.client(Config{WhenAway: Failing}, "a")
		d, err := c.Decide(t.Context(), request)
		same(t, "decision", fmt.Sprint(d.Allowed, d.Away, errors.Is(err, ErrAway)), "false false true")
		all, err := c.DecideAll(t.Context(), []Request{request})
		same(t, "decisions", fmt.Sprint(all, errors.Is(err, ErrAway)), "[] true")
		checked, err := c.Check(t.Context(), All, Check{Key: "k", Limit: 1, Window: time.Second})
		same(t, "check", fmt.Sprint(checked.Allowed, errors.Is(err, ErrAway)), "false true")
	})
}
