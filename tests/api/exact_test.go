package api

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/apitest"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// Many callers take from one bucket through three nodes. The nodes admit exactly the limit, and
// what drains while the clock moves.
func TestExactUnderConcurrency(t *testing.T) {
	t.Parallel()
	const limit, interval = 600, 10 * time.Millisecond
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, "version: 1\nbuckets: {hot: {limit: 600, window: 6s, exempt_from_global: true}}\nroutes: {GET /hot: [hot]}\n"), testclock.New(), exact)
	c.HTTP.Transport = c.HTTP.Transport.(*apitest.Transport).Next // without the check of answers, which is slow

	// together makes concurrent calls. It returns how many are admitted, and the longest
	// retry_after of the others.
	together := func(calls int, before func(call int)) (admitted int, wait time.Duration) {
		var made, allowed, longest atomic.Int64
		var callers sync.WaitGroup
		for range 32 {
			callers.Go(func() {
				for {
					call := int(made.Add(1))
					if call > calls {
						return
					}
					before(call)
					a := nodetest.Parse[nodetest.Decision](t, c.Decide(`{"route":"GET /hot","caller":{"account":"1"}}`))
					if a.Allowed {
						allowed.Add(1)
						continue
					}
					delay := int64(math.Round(a.Buckets[0].RetryAfter * 1000))
					for other := longest.Load(); delay > other && !longest.CompareAndSwap(other, delay); other = longest.Load() {
					}
				}
			})
		}
		callers.Wait()
		return int(allowed.Load()), time.Duration(longest.Load()) * time.Millisecond
	}
	at := func(what string, calls int, want int) {
		t.Helper()
		admitted, wait := together(calls, func(int) {})
		same(t, what, fmt.Sprint(admitted, " ", wait), fmt.Sprint(want, " ", interval))
	}
	at("from empty", limit+100, limit)
	c.Clock.Advance(interval)
	at("after the longest retry_after", 100, 1)
	c.Clock.Advance(25 * interval)
	at("later", 100, 25)
	// One interval passes with every fifth call.
	moving, _ := together(1000, func(call int) {
		if call%5 == 0 {
			c.Clock.Advance(interval)
		}
	})
	rest, _ := together(250, func(int) {})
	same(t, "while the clock moves, and afterwards", fmt.Sprint(moving+rest), "200")
}

// On the real clock a caller is admitted after the delay in the body, and after the delay in the
// header, which is in whole seconds.
func TestWaitingIsEnough(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const callers = 50
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {a: {limit: 1, window: 300ms}}\nroutes: {GET /a: [a]}\n")
	limits := goClient(t, nodetest.Start(t, 3, rules, nil, exact).Addresses()...)
	byBody := func(refusal weir.Decision) time.Duration {
		if !strings.Contains(string(refusal.Body), `"retry_after":`) {
			t.Errorf("refused with %s", refusal.Body)
		}
		return refusal.RetryAfter()
	}
	byHeader := func(refusal weir.Decision) time.Duration {
		seconds, err := strconv.Atoi(refusal.Headers["Retry-After"])
		if err != nil {
			t.Error(err)
		}
		return time.Duration(seconds) * time.Second
	}
	var waiting sync.WaitGroup
	for caller := range callers {
		for _, delayOf := range []func(weir.Decision) time.Duration{byBody, byHeader} {
			waiting.Go(func() {
				request := weir.Request{Route: "GET /a", Caller: weir.Caller{Account: fmt.Sprintf("%d %p", caller, delayOf)}}
				for {
					answers, err := limits.DecideAll(t.Context(), []weir.Request{request, request}) // at one instant
					if err != nil {
						t.Error(err)
						return
					}
					if answers[1].Allowed {
						continue // the machine paused between the two, and the bucket drained
					}
					wait := delayOf(answers[1])
					if wait <= 0 {
						t.Errorf("the answer says to wait %s", wait)
					}
					time.Sleep(wait)
					if d, err := limits.Decide(t.Context(), request); err != nil || !d.Allowed {
						t.Errorf("refused after waiting %s: %+v, %v", wait, d, err)
					}
					return
				}
			})
		}
	}
	waiting.Wait()
}
