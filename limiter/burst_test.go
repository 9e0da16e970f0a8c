package limiter_test

import (
	"testing"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestCheckWithABurstHasOneCountUnderAllLimits(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		// passing returns how many of 100 checks pass, if the limit rises by a step with each.
		passing := func(key, window string, step int64) (passed int) {
			for i := range int64(100) {
				c := limiter.Checks{Limits: []policy.Limit{{Key: key, Limit: 6000 + i*step, Window: window, Burst: 10, Cost: 1}}}
				same(t, "error", s.Next().Check(t.Context(), &c), nil)
				if c.Allowed() {
					passed++
				}
			}
			return passed
		}
		same(t, "rising limits", passing("a", "1h", 1), 9) // the first units take a little more than their share of the last limit
		same(t, "falling limits", passing("b", "1h", -1), 10)
		same(t, "one limit", passing("c", "1h", 0), 10)
		same(t, "another window", passing("c", "2h", 0), 10)
		s.Clock.Advance(3 * time.Second)
		same(t, "after half of the burst has drained", passing("c", "1h", 0), 5)
	})
}
