package replay

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/policy"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// traffic calls f with seeded requests, some at the same instant, and returns their log in the custom format.
func traffic(n int, f func(at time.Time, r *policy.Request)) string {
	var log strings.Builder
	random, at := rand.New(rand.NewPCG(1, 2)), epoch
	for range n {
		at = at.Add(time.Duration(random.IntN(3)*random.IntN(100)) * time.Millisecond)
		caller, cost := random.IntN(1+random.IntN(40)), random.Int64N(100)
		r := policy.Request{
			Method: "GET", Path: []string{"/login", "/chat", "/shops/1", "/api/shops/2?q", "//login", "/free", "/other"}[random.IntN(7)],
			Params: map[string]string{"org": fmt.Sprint(caller % 5)}, Cost: &cost, Costs: map[string]int64{"prompt": cost},
			Caller: policy.Caller{IP: fmt.Sprint("192.0.2.", caller)},
		}
		switch caller % 3 {
		case 1:
			r.Caller.Account = fmt.Sprint(caller)
		case 2:
			r.Caller.IP = fmt.Sprintf("2001:db8:%d::%d", caller, cost)
		}
		fmt.Fprintf(&log, `{"t":%d,"http":{"m":"GET","p":%q},"ip":%q,"u":%q,"o":%s,"c":%d}`+"\n", at.UnixMilli(), r.Path, r.Caller.IP, r.Caller.Account, r.Params["org"], cost)
		f(at, &r)
	}
	return log.String()
}

func TestRefusesTheSameRequestsAsANode(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	compareWithNode(t, "in_order", 100_000)
	compareWithNode(t, "all", 10_000)
}

func compareWithNode(t *testing.T, mode string, requests int) {
	opts := options(t, `
mode: `+mode+`
global: {limit: 3, window: 1s}
client_ip: {exempt: [192.0.2.9/32]}
buckets:
  login: {limit: 10, window: 1m, key: [ip64]}
  trial: {limit: 1, window: 1m, enforce: false}
  prompt: {limit: 400, window: 1m, counts: costs.prompt}
  org: {limit: 50_000, period: hour, zone: Asia/Kolkata, counts: cost, key: [params.org]}
  "shop::id": {limit: 7, period: minute}
  all: {limit: 30, window: 7s, key: []}
routes:
  GET /login: [trial, login]
  GET /chat: [prompt, org]
  GET /shops/:id: [all, "shop::id"]
  GET /free: []
  "*": [all]`)
	opts.Format = custom
	clock := testclock.New()
	node := nodetest.Start(t, 1, opts.Policy, clock).Nodes[0]
	var refused []bool
	log := traffic(requests, func(at time.Time, r *policy.Request) {
		clock.Advance(at.Sub(clock.Now()))
		d, err := node.Limiter().Decide(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		refused = append(refused, !d.Allowed())
	})

	r, _ := newRun(opts)
	s, _ := newSource(logs(log)[0], r.parser)
	_, err := merge([]*source{s}, opts.Reorder, func(e *entry) {
		i, before := r.report.Requests, r.report.Timeline.column(e.at).Refused
		var p plannedEntry
		r.current.plan(&p, e)
		if r.add(&p, nil); r.report.Timeline.column(e.at).Refused > before != refused[i] {
			t.Fatalf("request %d, %s: the node refuses: %t", i, show(e, nil), refused[i])
		}
	})
	report := r.finish()
	same(t, fmt.Sprint(report.Requests, len(report.Buckets), err), fmt.Sprint(requests, " 7 <nil>"))
	for _, b := range report.Buckets {
		if b.Refusals.Requests == 0 && mode != "all" { // which has less traffic
			t.Errorf("the traffic never exhausts %s", b.Name)
		}
	}
}

func TestSuggestedLimitIsTheLowestThatRefusesNothing(t *testing.T) {
	t.Parallel()
	for fields, requests := range map[string]int{
		"window: 1m": effort.Size(10_000, 100_000), "window: 100ms": 3000, "window: 7s, key: []": 3000, "window: 10s, counts: cost": 3000,
		"period: minute": 3000, "period: minute, counts: costs.prompt, key: [params.org]": 3000,
	} {
		log := traffic(requests, func(time.Time, *policy.Request) {})
		with := func(limit int64) *Report {
			opts := oneBucket(t, fmt.Sprintf("limit: %d, %s", limit, fields))
			opts.Format = custom
			return replay(t, opts, log)
		}
		round := []int64{1, 2, 3, 5, 10, 20, 30, 50, 100, 200, 300, 500, 1000, 2000, 3000, 5000, 10_000, 20_000, 30_000}
		limit := with(1).Buckets[0].Suggested.All
		lower := round[slices.Index(round, limit)-1]
		if none, some := with(limit).Refused, with(lower).Refused; none != 0 || some == 0 {
			t.Errorf("%s: %d refuses %d, and %d refuses %d", fields, limit, none, lower, some)
		}
	}
}
