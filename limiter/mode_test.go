package limiter_test

import (
	"testing"
	"testing/synctest"

	"weir/limiter"
	"weir/tests/kit/limitertest"

	"weir/policy"
)

func TestPolicyModeAllSparesQuotaOfRefusedRequests(t *testing.T) {
	for mode, want := range map[string]int64{"in_order": 3, "all": 1} {
		synctest.Test(t, func(t *testing.T) {
			l, _, _ := limitertest.Start(t, `
version: 1
buckets: {monthly: {limit: 9, period: month}, running: {limit: 1, hold: 1m, key: []}}
routes: {"*": [monthly, running]}
mode: `+mode, "n1")
			var d limiter.Decision
			for range 3 {
				d, _ = l.Decide(t.Context(), &policy.Request{Method: "GET", Path: "/", Caller: policy.Caller{Account: "7"}})
			}
			same(t, mode, d.Reason, limiter.ReasonConcurrency)
			same(t, mode, d.Results[0].Used, want)
		})
	}
}
