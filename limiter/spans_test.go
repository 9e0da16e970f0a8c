package limiter_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/tests/kit/limitertest"

	"pgregory.net/rapid"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/policy"
	"weir/shard"
)

const paces = `
version: 1
buckets:
  api: {limit: 100, window: 1s, burst: 500, counts: cost, flags: {PRO: 150}}
  posts: {limit: 16, window: 1d, counts: cost, flags: {BASIC: 100, PRO: {limit: 100, window: 15m}, MAX: {limit: 10, window: 1s, burst: 40}, ALL: unlimited}}
  codes: {limit: 2, fixed: 15m, flags: {PRO: 3}}
  batch: {limit: 10, rolling: 20m, counts: cost}
  calls: {limit: 1, window: 1s, wait: 3s}
  tokens: {limit: 10, window: 1s, counts: cost, wait: 1m}
  minutes: {limit: 100, period: minute}
  seconds: {limit: 100, period: 1s}
`

// withPaces gives f a function that asks three nodes in turn, and sums up their answer.
func withPaces(t *testing.T, f func(t *testing.T, s *limitertest.Nodes, ask func(buckets, fields string) string)) {
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, paces), Room: func() *shard.Room { return shard.NewRoom(0) }})
		f(t, s, func(buckets, fields string) string {
			request := policy.Request{Buckets: strings.Fields(buckets), Caller: policy.Caller{Account: "1"}}
			same(t, "error", json.Unmarshal([]byte("{"+fields+"}"), &request), nil)
			d, err := s.Next().Decide(t.Context(), &request)
			if err != nil {
				return err.Error()
			}
			text := string(d.Reason)
			if d.Delay > 0 {
				text += " in " + d.Delay.String()
			}
			for _, r := range d.Results {
				if text += fmt.Sprintf(" %d/%d", r.Remaining, r.Limit); r.RetryAfter > 0 {
					text += " retry " + r.RetryAfter.String()
				}
			}
			return strings.TrimSpace(text)
		})
	})
}

func TestBurstAndPlansWithTheirOwnWindow(t *testing.T) {
	withPaces(t, func(t *testing.T, s *limitertest.Nodes, ask func(buckets, fields string) string) {
		as := func(flags string) string {
			return `"cost":0,"caller":{"account":"1","flags":["` + strings.ReplaceAll(flags, " ", `","`) + `"]}`
		}
		same(t, "burst", ask("api", `"cost":500`)+", "+ask("api", ""), "0/500, bucket 0/500 retry 10ms")
		s.Clock.Advance(time.Second)
		same(t, "rate", ask("api", `"cost":0`), "100/500")
		same(t, "another limit", ask("api", as("PRO"))+", "+ask("api", `"cost":0,"limits":{"api":10}`), "149/750, 10/50")

		same(t, "half of the free plan", ask("posts", `"cost":8`), "8/16")
		for _, c := range [][2]string{{"PRO", "50/100"}, {"MAX", "20/40"}, {"BASIC", "50/100"}, {"BASIC PRO MAX", "20/40"}, {"MAX ALL", ""}, {"NONE", "8/16"}, {"PRO", "50/100"}} {
			same(t, c[0], ask("posts", as(c[0])), c[1])
		}
		s.Clock.Advance(90 * time.Second)
		same(t, "at the plan's rate", ask("posts", as("PRO")), "60/100")
	})
}

func TestFixedAndRollingBuckets(t *testing.T) {
	withPaces(t, func(t *testing.T, s *limitertest.Nodes, ask func(buckets, fields string) string) {
		s.Clock.Advance(14 * time.Minute)
		same(t, "first", ask("codes batch", `"cost":6`), "1/2 4/10")
		s.Clock.Advance(10 * time.Minute)
		same(t, "all or nothing", ask("codes batch", `"cost":6,"mode":"all"`), "bucket 1/2 4/10 retry 10m0s")
		same(t, "second", ask("codes batch", `"cost":4`)+", "+ask("codes", ""), "0/2 0/10, bucket 0/2 retry 5m0s")
		same(t, "a plan keeps the count", ask("codes", `"caller":{"account":"1","flags":["PRO"]}`), "0/3")
		time.Sleep(time.Second)
		s.Clock.Advance(11 * time.Minute)
		same(t, "later", ask("codes batch", ""), "1/2 5/10")
	})
}

func TestRequestsLineUp(t *testing.T) {
	withPaces(t, func(t *testing.T, s *limitertest.Nodes, ask func(buckets, fields string) string) {
		const wait = `"can_wait":true`
		var got []string
		for range 5 {
			got = append(got, ask("calls", wait))
		}
		same(t, "turns", strings.Join(got, ", "), "0/1, in 1s 0/1, in 2s 0/1, in 3s 0/1, bucket 0/1 retry 1s")
		same(t, "a caller that cannot wait", ask("calls", ""), "bucket 0/1 retry 4s")
		s.Clock.Advance(2 * time.Second)
		same(t, "both at the later turn", ask("tokens minutes calls", wait+`,"cost":10`), "in 2s 99/100 0/10 0/1")
		same(t, "behind it", ask("tokens", wait+`,"cost":5`), "in 2.5s 0/10")
		same(t, "a refund", ask("tokens", `"action":"refund","cost":3`)+", "+ask("tokens", wait+`,"cost":5`), "0/10, in 2.7s 0/10")
		same(t, "within the period", ask("tokens seconds", wait), "bucket 100/100 0/10 retry 1.801s")
		same(t, "with another rate", ask("calls api", wait), `can_wait: the bucket "api" could be exceeded when the request goes ahead; `+
			"combine a bucket with wait only with periods, and with others that have wait and the same first part of the key")
	})
}

func TestChecksWithSpans(t *testing.T) {
	withPaces(t, func(t *testing.T, s *limitertest.Nodes, _ func(buckets, fields string) string) {
		check := func(action leaky.Action, limits string) string {
			c := limiter.Checks{Action: action}
			same(t, "error", json.Unmarshal([]byte("["+limits+"]"), &c.Limits), nil)
			if err := s.Next().Check(t.Context(), &c); err != nil {
				return err.Error()
			}
			return strings.NewReplacer(`"degraded":false,`, "", `,"never":false`, "", `"`, "").Replace(string(c.AppendJSON(nil)))
		}
		const k, turn = `{"key":"k","limit":2,`, `{"key":"w","limit":1,"window":"1s","wait":"1m",`
		for _, c := range []struct {
			action       leaky.Action
			limits, want string
		}{
			{leaky.Take, k + `"cost":1,"fixed":"1500ms"}`, "{allowed:true,checks:[{allowed:true,limit:2,remaining:1,retry_after:0,reset_after:1.5,used:1}]}"},
			{leaky.Charge, k + `"cost":2,"fixed":"1h"}`, "{allowed:true,checks:[{allowed:true,limit:2,remaining:0,retry_after:1.5,reset_after:1.5,used:3,debt:1}]}"},
			{leaky.Charge, k + `"fixed":"1h","ends_in":"9s"}`, "{allowed:true,checks:[{allowed:true,limit:2,remaining:0,retry_after:9,reset_after:9,used:3,debt:1}]}"},
			{leaky.Peek, k + `"cost":0}`, "{allowed:true,checks:[{allowed:true,limit:2,remaining:0,retry_after:0,reset_after:9,used:3,debt:1}]}"},
			{leaky.Reset, k + `"cost":0}`, "{allowed:true,checks:[{allowed:true,limit:2,remaining:2,retry_after:0,reset_after:0,used:0}]}"},
			{leaky.Charge, turn + `"pause":"30s"}`, "{allowed:true,checks:[{allowed:true,limit:1,remaining:0,retry_after:0,reset_after:30,debt:29}]}"},
			{leaky.Take, turn + `"cost":1}`, "{allowed:true,delay:30,checks:[{allowed:true,limit:1,remaining:0,retry_after:0,reset_after:31,debt:30}]}"},
			{leaky.Take, k + `"cost":1,"window":"1s","burst":6}`, "{allowed:true,checks:[{allowed:true,limit:6,remaining:5,retry_after:0,reset_after:0.5}]}"},
			{leaky.Take, k + `"cost":1}`, `checks[0].window: "" is no duration between 1ms and 366d, such as 10s`},
			{leaky.Take, k + `"fixed":"1s","ends_in":"9s"}`, "checks[0].ends_in: only the action charge has it"},
			{leaky.Take, k + `"rolling":"1s","wait":"9s"}`, "checks[0].wait: only a limit with a window has it"},
			{leaky.Take, k + `"rolling":"1s","window":"9s"}`, "checks[0].rolling: give only one of window, period, hold, fixed and rolling"},
		} {
			same(t, c.limits, check(c.action, c.limits), c.want)
		}
		both := check(leaky.Take, turn+`"cost":1},`+k+`"cost":1,"window":"1s","wait":"1s"}`)
		same(t, both, strings.Contains(both, "others that have wait and the same group"), true)
	})
}

func TestSubMinutePeriodKeepsThreeCounters(t *testing.T) {
	withPaces(t, func(t *testing.T, s *limitertest.Nodes, ask func(buckets, fields string) string) {
		for range 100 {
			s.Clock.Advance(time.Second)
			ask("seconds", "")
		}
		time.Sleep(11 * time.Second) // tables are swept
		live := 0
		for _, c := range s.Clusters {
			live += c.LiveCounts()
		}
		same(t, "counters", live, 3)
	})
}

// Requests wait in one or both of two buckets.
func TestNoRateIsExceededWhenRequestsGoAhead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		store := &txn.TableStore{Table: shard.NewTable(shard.NewRoom(0)), Now: limitertest.Noon.UnixNano()}
		type passage struct{ at, cost int64 }
		var rules [2]leaky.Rule
		var passed [2][]passage
		for i := range rules {
			rules[i], _ = leaky.NewRule(leaky.Meter, rapid.Int64Range(3, 10).Draw(t, "limit"), time.Second)
		}
		for range 40 {
			store.Now += rapid.Int64Range(0, 3e8).Draw(t, "pause")
			x := txn.Txn{Action: leaky.TakeAll}
			for _, i := range rapid.SampledFrom([][]int{{0}, {1}, {0, 1}}).Draw(t, "buckets") {
				x.Checks = append(x.Checks, leaky.Check{Fingerprint: uint64(2 + i), Rule: rules[i], Cost: rapid.Int64Range(1, 3).Draw(t, "cost"), Wait: 2 * time.Second})
			}
			txn.NewExecutor(store).Run(t.Context(), []*txn.Txn{&x}, txn.Options{})
			delay := x.Delay()
			if delay > 2*time.Second {
				t.Fatalf("a delay of %s", delay)
			}
			for _, c := range x.Checks {
				if i := c.Fingerprint - 2; !x.Refused() {
					passed[i] = append(passed[i], passage{store.Now + int64(delay), c.Cost})
				}
			}
		}
		for i, rule := range rules {
			for _, from := range passed[i] {
				for _, to := range passed[i] {
					var units int64
					for _, p := range passed[i] {
						if from.at <= p.at && p.at <= to.at {
							units += p.cost
						}
					}
					if units > rule.Limit()+max(to.at-from.at, 0)/int64(rule.Interval()) {
						t.Fatalf("%d units in %s", units, time.Duration(to.at-from.at))
					}
				}
			}
		}
	})
}

func TestCheckOfALongSpanAsksForASnapshot(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		l := s.Next()
		for _, span := range []string{"23h", "24h"} {
			c := limiter.Checks{Limits: []policy.Limit{{Key: "a", Limit: 5, Fixed: span, Cost: 1}}}
			same(t, "error", l.Check(t.Context(), &c), nil)
			same(t, "long after "+span, l.ChecksLongPeriods(), span == "24h")
		}
	})
}
