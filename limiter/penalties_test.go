package limiter_test

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/records/history"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestShadowQuotaWithABlockCountsAllThatIsServed(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, period: month, report: true, enforce: false, block_for: 1m"))
		for _, step := range [][2]string{
			{`"cost":9`, "used 9, remaining 0, debt 5"},
			{`"cost":3,"action":"charge","limits":{"posts":0}`, "used 12, remaining 0, debt 12"},
			{`"cost":11,"action":"refund","limits":{"posts":0}`, "used 1, remaining 0, debt 1"},
			{`"action":"peek"`, "used 1, remaining 3, debt 0"},
		} {
			r := s.Decide("posts", "acme", step[0]).Results[0]
			same(t, step[0], fmt.Sprintf("used %d, remaining %d, debt %d", r.Used, r.Remaining, r.Debt), step[1])
		}
	})
}

func TestLineDoesNotLengthenABlock(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {sms: {limit: 1, window: 1s, wait: 2s, block_for: 1m, key: [params.org]}}")
		for range 4 {
			s.Ask("sms", "acme", `"can_wait":true`)
		}
		same(t, "wait of a request that cannot line up", s.Decide("sms", "acme", "").Results[0].RetryAfter, time.Minute)
	})
}

func TestResetThatOnlyEndsABlockIsAChange(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 1, window: 1s, block_for: 1h"))
		s.Ask("posts", "acme", "")
		s.Ask("posts", "acme", "")
		s.Clock.Advance(time.Minute)
		reset := func() string {
			var b limiter.Batch
			b.Add(&policy.Request{Action: "reset", Buckets: []string{"posts"}, Params: policy.Params{"org": "acme"}})
			var texts []string
			for _, c := range s.Next().Correct(t.Context(), &b, history.Origin{})[0] {
				texts = append(texts, c.Before+" to "+c.After)
			}
			return fmt.Sprint(texts)
		}
		same(t, "reset", reset(), "[0 of 1 and a block to 0 of 1]")
		same(t, "again", reset(), "[]")
	})
}

func TestResetUnderAnUnlimitedPlanEndsTheBlock(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 1, period: month, report: true, block_for: 1h, flags: {PRO: unlimited}"))
		s.Ask("posts", "acme", "")
		s.Ask("posts", "acme", "")
		s.Ask("posts", "acme", `"action":"reset",`+asPro)
		same(t, "take", s.Ask("posts", "acme", ""), "1/1 until 02-01 00:00")
	})
}

// Snapshots hold both penalties under one fingerprint.
func TestBlockOutlastsAnEditBetweenPeriodAndRollingOfOneLength(t *testing.T) {
	for span, want := range map[string]bool{"rolling: 1h": false, "rolling: 2h": true, "fixed: 1h": true, "window: 1h": true} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts("limit: 1, period: hour, block_for: 5m"))
			same(t, "allowed before", s.Take(2, "posts", "acme", ""), 1)
			s.Edit(posts("limit: 1, block_for: 5m, " + span))
			same(t, "allowed with "+span, s.Take(1, "posts", "acme", "") == 1, want)
		})
	}
}
