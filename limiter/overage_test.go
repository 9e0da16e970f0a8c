package limiter_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/limiter"
	"weir/tests/kit/limitertest"

	"weir/policy"
)

// withQuota runs f on three nodes with a reported quota of that definition. The route GET /gated has a second bucket
// that admits one request.
func withQuota(t *testing.T, head, quota string, f func(*testing.T, *limitertest.Nodes)) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\n" + head + `
buckets:
  monthly: {period: month, counts: cost, key: [params.org], ` + quota + `}
  gate: {limit: 1, period: month, key: []}
routes: {GET /gated: [monthly, gate], GET /open: [monthly]}`)
		f(t, s)
	})
}

// batch decides one request of acme for each cost in one batch.
func batch(s *limitertest.Nodes, route string, flags []string, costs ...int64) (decisions []limiter.Decision) {
	var b limiter.Batch
	for _, cost := range costs {
		b.Add(&policy.Request{Route: route, Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Flags: flags}, Cost: &cost})
	}
	s.Next().DecideBatch(s.T.Context(), &b)
	for _, item := range b.Items() {
		same(s.T, "error", item.Err, nil)
		decisions = append(decisions, item.Decision)
	}
	return decisions
}

func usedOf(s *limitertest.Nodes) string {
	count, _, _ := strings.Cut(strings.TrimPrefix(s.Usage(ofMonthly), "[org:acme] "), " ")
	return count
}

func TestShadowQuotaCountsWhatWasServed(t *testing.T) {
	for _, more := range []string{"", ", block_for: 1h"} {
		withQuota(t, "", "limit: 10, report: true, enforce: false, notify: [120%]"+more, func(t *testing.T, s *limitertest.Nodes) {
			var got []string
			for range 25 {
				d := s.Decide("monthly", "acme", "")
				r := d.Results[0]
				got = append(got, fmt.Sprint(d.Allowed(), r.Allowed, r.Used, r.Remaining, r.Debt, d.Effects))
			}
			same(t, "answers"+more, strings.Join(got[8:13], ", "),
				"true true 9 1 0 [], true true 10 0 0 [], true false 11 0 1 [], true false 12 0 2 [notify:monthly:120], true false 13 0 3 []")
			same(t, "usage"+more, usedOf(s), "25/10")
			same(t, "a cost above the limit", s.Decide("monthly", "acme", `"cost":11`).Results[0].Never, true)
			s.Decide("monthly", "acme", `"limits":{"monthly":0}`)
			s.Decide("monthly", "acme", `"action":"peek"`)
			s.Decide("monthly", "acme", `"action":"refund","cost":2,"limits":{"monthly":10}`)
			same(t, "also under a ban"+more, usedOf(s), "35/0")
		})
	}
}

func TestShadowQuotaHasNoOverageOfRefusedRequests(t *testing.T) {
	for mode, want := range map[string]string{"mode: in_order": "[4 8 8 8] 8/10", "mode: all": "[4 4 4 4] 4/10"} {
		withQuota(t, mode, "limit: 10, report: true, enforce: false", func(t *testing.T, s *limitertest.Nodes) {
			var counts []int64
			for _, d := range batch(s, "GET /gated", nil, 4, 4, 4, 4) {
				counts = append(counts, d.Results[0].Used)
			}
			same(t, mode, fmt.Sprint(counts, " ", usedOf(s)), want)
		})
	}
}

func TestUnlimitedPlanIsCountedButNeverRefused(t *testing.T) {
	const head = "on_unreachable: deny\nratelimit_headers: draft-10\nresponse: {headers: always}"
	const quota, unlimited = "limit: 10, report: true, notify: [100%], block_for: 1h, flags: {ENT: unlimited}", `"caller":{"flags":["ENT"]}`
	withQuota(t, head, quota, func(t *testing.T, s *limitertest.Nodes) {
		s.Decide("monthly", "acme", `"cost":10`)
		same(t, "starts a block", s.Decide("monthly", "acme", "").Reason, limiter.ReasonBucket)
		time.Sleep(time.Second) // the name reaches all nodes, so the next take is the last one
		for _, d := range batch(s, "GET /open", []string{"ENT"}, 10, 20) {
			same(t, "take", string(d.AppendJSON(nil)), `{"allowed":true,"headers":{},"effects":[],"degraded":false,"reserved_at":"2026-01-01T00:00:00Z","buckets":[]}`)
		}
		row := func(q limiter.UsageQuery) string {
			list, _ := s.Next().Usage(t.Context(), q)
			u, _ := list.At(0)
			text, _ := json.Marshal(u)
			return string(text)
		}
		const want = `{"bucket":"monthly","key":{"org":"acme"},"used":40,"limit":50000000000,"starts":"2026-01-01T00:00:00Z","ends":"2026-02-01T00:00:00Z","unlimited":true,"plan":"ENT"}`
		same(t, "usage", row(ofMonthly), want)

		s.Decide("monthly", "acme", `"action":"refund","cost":5,`+unlimited)
		d := s.Decide("monthly", "acme", `"action":"charge","cost":5`) // with the remembered flag
		same(t, "charge", string(d.AppendJSON(nil)), `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"monthly",`+
			`"allowed":true,"limit":50000000000,"remaining":49999999960,"retry_after":0,"reset_after":2678400,"used":40,"unlimited":true}]}`)
		standings, _ := s.Next().Standings(t.Context(), acme)
		same(t, "the block does not apply", standings[0].RetryAfter, 0)
		s.On("02-02")
		same(t, "last month", row(ofLastMonth), want)

		s.Network.Isolate("a")
		s.Network.Isolate("b")
		for range s.Limiters {
			d := s.Decide("monthly", "acme", unlimited)
			same(t, "allowed without the holder", d.Allowed(), true)
		}
	})
}
