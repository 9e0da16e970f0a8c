package limiter_test

import (
	"fmt"
	"testing"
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

func TestBlockedParamSpendsNothing(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Minute)})
		request := &policy.Request{Route: "GET /", Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "ann"}}
		d, _ := s.Next().Decide(t.Context(), request)
		same(t, "refusal", fmt.Sprint(d.Reason, d.Headers[0]), "blocked{Retry-After 60}")
		s.Clock.Advance(time.Minute)
		d, _ = s.Next().Decide(t.Context(), request)
		same(t, "left afterwards", fmt.Sprint(d.Results[0].Remaining, d.Results[1].Remaining), "1 99")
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
