package limiter_test

import (
	"testing"
	"time"

	"weir/leaky"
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

func TestCheckWithABurstKeepsItsShareUnderAnotherLimit(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, n *limitertest.Nodes) {
		take := func(key string, limit int64) leaky.Result {
			c := limiter.Checks{Limits: []policy.Limit{{Key: key, Limit: limit, Window: "1d", Burst: 10, Cost: 1}}}
			same(t, "error", n.Next().Check(t.Context(), &c), nil)
			return c.Result(0)
		}
		for range 3 {
			take("upgraded", 100)
		}
		same(t, "remaining after an upgrade", take("upgraded", 10_000).Remaining, 6)

		passed := 0
		for limit := int64(100); limit > 0; limit-- {
			if take("falling", limit).Allowed {
				passed++
			}
		}
		same(t, "passed under falling limits", passed, 10)

		peek := limiter.Checks{Action: leaky.Peek, Limits: []policy.Limit{{Key: "falling", Limit: 864_000, Window: "1d", Burst: 10, Cost: 1}}}
		same(t, "error", n.Next().Check(t.Context(), &peek), nil)
		same(t, "a peek has the wait at its own pace", peek.Result(0).RetryAfter <= 140*time.Millisecond, true)
		n.Clock.Advance(time.Minute)
		same(t, "it changes nothing", take("falling", 1).Allowed, false)

		wait := take("falling", 86_400).RetryAfter
		same(t, "the wait at the new pace is about one unit", wait <= 1400*time.Millisecond, true)
		n.Clock.Advance(wait)
		same(t, "after that wait", take("falling", 86_400).Allowed, true)
	})
}
