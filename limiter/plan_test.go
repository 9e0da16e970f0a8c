package limiter_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestOverridesChooseTheLimit(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		limit := func(fields string) int64 { return s.Decide("monthly", "acme", fields).Results[0].Limit }
		limits := func() string {
			return fmt.Sprint(limit(""), limit(`"caller":{"flags":["PRO"]}`), limit(`"limits":{"monthly":7}`))
		}
		same(t, "without overrides", limits(), "100 1000 7")
		s.Set(limiter.Override{Name: "plan", Flags: []string{"PRO"}})
		same(t, "with a plan", limits(), "1000 1000 7")
		s.Set(limiter.Override{Name: "plan", Flags: []string{}})
		same(t, "with no flags", limits(), "100 100 7")
		s.Set(limiter.Override{Name: "a", Extra: amounts{"monthly": 10}, Until: s.Clock.Now().Add(time.Hour)})
		s.Set(limiter.Override{Name: "b", Extra: amounts{"monthly": 5}})
		same(t, "with extras", limits(), "115 115 22")
		s.Set(limiter.Override{Name: "contract", Limits: amounts{"monthly": 500}})
		same(t, "with a limit", limits(), "515 515 515")
		s.Clock.Advance(time.Hour)
		same(t, "after an end", limits(), "505 505 505")
		s.Set(limiter.Override{Name: "b", Extra: amounts{"monthly": leaky.MaxPeriodLimit}})
		same(t, "beyond the highest limit", limit(""), leaky.MaxPeriodLimit)
		s.Set(limiter.Override{Name: "contract", Limits: amounts{"monthly": 0}})
		same(t, "with a ban", s.Ask("monthly", "acme", ""), "bucket 18/0 until 02-01 00:00")
		same(t, "of another organisation", s.Ask("monthly", "beta", ""), "1/100 until 02-01 00:00")
		same(t, "of another bucket", s.Ask("plain", "acme", ""), "1/100 until 02-01 00:00")
	})
}

func TestOverridesOfTwoSubjectsInOneKey(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		ann := limiter.Subject{Value: "ann"}
		limits := func(account string) string {
			caller := fmt.Sprintf(`"caller":{"account":%q,"ip":"10.0.0.1"}`, account)
			return fmt.Sprint(s.Decide("seats", "acme", caller).Results[0].Limit, s.Decide("user", "acme", caller).Results[0].Limit)
		}
		s.Set(limiter.Override{Flags: []string{"PRO"}, Extra: amounts{"seats": 1}})
		same(t, "the organisation's plan", limits("ann")+", "+limits(""), "21 2, 21 2")
		s.Clock.Advance(time.Second)
		s.Set(limiter.Override{Subject: ann, Flags: []string{}, Extra: amounts{"seats": 2, "user": 4}})
		same(t, "the later plan, and both extras", limits("ann")+", "+limits("bob"), "13 6, 21 2")
		same(t, "accounts only", s.Usage(limiter.UsageQuery{Bucket: "seats"}),
			"[account:ann credential:session org:acme] 2/13 01-01 to 02-01; [account:bob credential:session org:acme] 1/21 01-01 to 02-01")
	})
}

func TestKnownCustomerAllocatesNothing(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Flags: []string{"PRO"}, BillingDay: 3, Extra: amounts{"monthly": 1}})
		s.Ask("monthly", "acme", "")
		time.Sleep(time.Second)
		l, request := s.Next(), &policy.Request{Buckets: []string{"monthly"}, Params: policy.Params{"org": "acme"}}
		var b limiter.Batch
		same(t, "allocations", testing.AllocsPerRun(100, func() {
			b.Reset()
			item := b.Add(request)
			l.PlanAndRecordName(t.Context(), &b)
			same(t, "error", item.Err, nil)
		}), 0)
	})
}

func TestBanShowsTheSlotsThatAreStillHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, "version: 1\nglobal: {limit: 50, window: 1s}\nbuckets: {running: {limit: 2, hold: 1m, key: [params.org]}}", "n1")
		request := policy.Request{Buckets: []string{"running"}, Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "1"}}
		_, err := l.Decide(t.Context(), &request)
		same(t, "error", err, nil)
		request.Limits = amounts{"running": 0}
		d, _ := l.Decide(t.Context(), &request)
		same(t, "reason", d.Reason, limiter.ReasonBucket)
		same(t, "held", d.Results[1].Used, 1)
	})
}

func TestOwnLimitUnderABannedPlanHasTheBucketsBurst(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, burst: 8, window: 1h, flags: {PRO: 0}"))
		same(t, "take", s.Ask("posts", "acme", `"cost":3,"limits":{"posts":3},`+asPro), "3/6 until 01-01 01:00")
	})
}

func TestCostAboveTheLimitWaitsForTheWindowOfItsPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, window: 1h, flags: {PRO: {limit: 4, window: 1m}}"))
		same(t, "header", s.Decide("posts", "acme", `"cost":5,`+asPro).Headers[0], limiter.Header{"Retry-After", "60"})
	})
}

func TestSlotIsReleasedAfterThePlanHasBecomeUnlimited(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {running: {limit: 1, hold: 1h, key: [params.org], flags: {PRO: unlimited}}}")
		hold := fmt.Sprintf(`"hold":%q`, s.Decide("running", "acme", "").Hold)
		s.Set(limiter.Override{Flags: []string{"PRO"}})
		same(t, "held after a renewal", s.Decide("running", "acme", hold+`,"action":"renew"`).Results[0].Used, 1)
		same(t, "held after the release", s.Decide("running", "acme", hold+`,"action":"release"`).Results[0].Used, 0)
	})
}

func TestOverruledBanTakesNoExtraAway(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Subject: limiter.Subject{Value: "ann"}, Limits: amounts{"seats": 0}, Extra: amounts{"seats": 2}})
		s.Clock.Advance(time.Minute)
		s.Set(limiter.Override{Limits: amounts{"seats": 6}})
		same(t, "take", s.Ask("seats", "acme", `"caller":{"account":"ann"}`), "1/8 until 02-01 00:00")
	})
}

func TestRememberedLimitBeatsAnUnlimitedPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: month, report: true, flags: {ALL: unlimited}"))
		s.Set(limiter.Override{Flags: []string{"ALL"}})
		s.Ask("posts", "acme", `"cost":5,"limits":{"posts":5}`)
		s.On("01-02")
		same(t, "peek", s.Ask("posts", "acme", `"action":"peek"`), "bucket 5/5 until 02-01 00:00")
	})
}

func TestKeyWithAccountAndCallerGetsAnExtraOnce(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {monthly: {limit: 5, period: month, key: [account, caller], report: true}}")
		s.Set(limiter.Override{Subject: limiter.Subject{Value: "ann"}, Extra: amounts{"monthly": 2}})
		same(t, "the limit of a take", s.Decide("monthly", "acme", `"caller":{"account":"ann"}`).Results[0].Limit, 7)
		list, err := s.Next().Usage(t.Context(), limiter.UsageQuery{})
		same(t, "error", err, nil)
		row, _ := list.At(0)
		same(t, "the limit in the usage list", row.Limit, 7)
	})
}
