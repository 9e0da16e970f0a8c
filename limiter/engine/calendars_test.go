package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func monthly(t *testing.T, fields string) *policy.Policy {
	return limitertest.Parse(t, "version: 1\nbuckets: {m: {limit: 10, counts: cost, period: month, "+fields+"}}")
}

// startEditors starts the nodes a, b and c. The one named silent does not answer queries about calendars.
func startEditors(t *testing.T, silent string) *limitertest.Nodes {
	return limitertest.StartNodes(t, limitertest.Config{Policy: monthly(t, ""), Silent: silent})
}

func decide(e *limitertest.Nodes, l *limiter.Limiter, r policy.Request, cost int64) limiter.Decision {
	e.T.Helper()
	r.Buckets, r.Caller.Account, r.Cost = []string{"m"}, "1", &cost
	d, err := l.Decide(e.T.Context(), &r)
	if err != nil {
		e.T.Fatal(err)
	}
	return d
}

// expect compares what each node says is used, and when the period ends.
func expect(e *limitertest.Nodes, r policy.Request, want ...string) {
	e.T.Helper()
	r.Action = "peek"
	for i, l := range e.Limiters {
		b := decide(e, l, r, 0).Results[0]
		got := fmt.Sprintf("%d until %s", b.Limit-b.Remaining, e.Clock.Now().Add(b.ResetAfter).UTC().Format("01-02T15"))
		same(e.T, "node "+e.Clusters[i].Self(), got, want[min(i, len(want)-1)])
	}
}

func notices(l *limiter.Limiter) string {
	var texts []string
	for _, n := range l.Engine().Edits() {
		texts = append(texts, n.Bucket+" "+n.Text)
	}
	return strings.Join(texts, "\n")
}

func TestAllNodesFollowAnEditAtOnceAndKeepIdleCounters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := startEditors(t, "")
		a, b := e.Limiters[0], e.Limiters[1]
		day := int64(25)
		billed := policy.Request{BillingDay: &day}
		reserved := decide(e, a, policy.Request{}, 6).ReservedAt
		decide(e, a, billed, 3)
		e.On("01-20")
		a.SetPolicy(monthly(t, "starts: 15, zone: Etc/GMT+2"))
		expect(e, policy.Request{}, "6 until 02-15T02")
		expect(e, billed, "3 until 01-25T02")
		same(t, "notices", notices(b), "m keeps its counts; its running period now ends at 2026-02-15 02:00:00 UTC (period: month, zone: Etc/GMT+2, starts: 15)")

		e.On("02-10")
		same(t, "old notices", notices(b), "")
		b.SetPolicy(monthly(t, "starts: 15, zone: Etc/GMT+2"))
		decide(e, b, policy.Request{Action: "refund", ReservedAt: reserved}, 2)
		expect(e, policy.Request{}, "4 until 02-15T02")
		expect(e, billed, "0 until 02-25T02")
		e.On("02-16")
		expect(e, policy.Request{}, "0 until 03-15T02")
	})
}

func TestNodesThatMissedEachOtherConverge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := startEditors(t, "")
		decide(e, e.Limiters[0], policy.Request{}, 6)
		e.On("01-31")
		e.Network.Isolate("c")
		e.Limiters[0].SetPolicy(monthly(t, "starts: 15"))
		e.Clock.Advance(24 * time.Hour)
		e.Limiters[2].SetPolicy(monthly(t, "starts: 15"))
		e.Network.Reset()
		e.Network.Reconnect("c")
		time.Sleep(5 * time.Second)
		expect(e, policy.Request{}, "6 until 02-15T00", "6 until 02-15T00", "0 until 02-15T00")
		e.Limiters[2].Engine().CompareCalendars(t.Context())
		expect(e, policy.Request{}, "6 until 02-15T00")
	})
}

func TestNodesReturnToTheirCalendarOnceNoneHasTheEditedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := startEditors(t, "")
		a, b := e.Limiters[0], e.Limiters[1]
		decide(e, a, policy.Request{}, 6)
		e.On("01-20")
		a.SetPolicy(monthly(t, "starts: 15"))
		b.Engine().CompareCalendars(t.Context())
		expect(e, policy.Request{}, "6 until 02-15T00")

		a.SetPolicy(limitertest.Parse(t, "version: 1\nbuckets: {other: {limit: 1, window: 1s}}"))
		e.Limiters = e.Limiters[1:]
		e.Network.Isolate("a")
		b.Engine().CompareCalendars(t.Context())
		e.Network.Reconnect("a")
		time.Sleep(5 * time.Second)
		expect(e, policy.Request{}, "6 until 02-15T00") // a was silent, and might have had it
		b.Engine().CompareCalendars(t.Context())
		expect(e, policy.Request{}, "6 until 02-01T00")
	})
}

func TestCountsOfASilentNodeLiveUntilTheNewEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := startEditors(t, "a") // c holds the counter
		e.On("01-20")
		e.Limiters[1].SetPolicy(monthly(t, "starts: 15"))
		decide(e, e.Limiters[0], policy.Request{}, 6)
		expect(e, policy.Request{}, "6 until 02-01T00", "6 until 02-15T00")
		e.On("02-01")
		for _, l := range e.Limiters[1:] {
			l.Engine().CompareCalendars(t.Context())
		}
		e.On("02-10")
		expect(e, policy.Request{}, "0 until 03-01T00", "6 until 02-15T00")
	})
}

func TestRefusalsWaitForTheNewEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := startEditors(t, "")
		a, day := e.Limiters[0], int64(25)
		e.On("01-20")
		for _, r := range []policy.Request{{}, {BillingDay: &day}} {
			decide(e, a, r, 10)
			decide(e, a, r, 1)
			wait := func() time.Duration {
				return time.Duration(a.CustomerService().Search(t.Context(), customers.Search{Bucket: "m"})[0].RetryAfter) * time.Second
			}
			a.SetPolicy(monthly(t, "starts: 15, zone: Etc/GMT+2"))
			same(t, "wait", wait(), map[bool]time.Duration{true: 26*24 + 2, false: 5*24 + 2}[r.BillingDay == nil]*time.Hour)
			a.SetPolicy(limitertest.Parse(t, "version: 1\nbuckets: {m: {limit: 10, period: week}}"))
			same(t, "wait after a refill", wait(), 0)
			a.SetPolicy(monthly(t, ""))
		}
	})
}

func TestPeriodsAllocateNothingAndUneditedOnesKeepTheirFingerprint(t *testing.T) {
	p := monthly(t, "starts: 15")
	edited := p.After(monthly(t, ""))
	edited = edited.WithCalendars(edited.Calendars().Adopt(p.Periods(), nil, true, limitertest.Noon))
	b := p.Buckets[0]
	request := &policy.Request{Buckets: []string{"m"}, Caller: policy.Caller{Account: "1"}}
	atNoon := policy.Arrival{Now: func() time.Time { return limitertest.Noon }}
	for p, name := range map[*policy.Policy]time.Time{p: b.Period.End(limitertest.Noon), edited: monthly(t, "").Buckets[0].Period.End(limitertest.Noon)} {
		var plan policy.Plan
		same(t, "allocations", testing.AllocsPerRun(10, func() {
			plan.Reset()
			same(t, "error", p.Plan(&plan, limitertest.Keys, request, atNoon), nil)
			p.BindPeriods(&plan, request)
		}), 0)
		got, want := plan.Checks[0], leaky.Check{Fingerprint: plan.Periods[0].Key, Rule: b.Rule}
		want.InPeriod(name, limitertest.Noon)
		same(t, "fingerprint", got.Fingerprint, want.Fingerprint)
	}
}

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
