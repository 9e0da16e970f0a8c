package limiter_test

import (
	"fmt"
	"testing"

	"weir/tests/kit/limitertest"
)

func TestResetErasesALongQuotaOnlyByItsName(t *testing.T) {
	const refusal = `buckets: a reset of this route would erase the quota "quota"; name the buckets to reset instead of the route`
	for _, c := range []struct{ fields, route, err, left string }{
		{"period: month", "[user, quota]", refusal, "map[global:1 quota:1 user:1]"},
		{"rolling: 1d", "[quota]", refusal, "map[global:1 quota:1]"},
		{"period: month, enforce: false", "[user, quota]", "<nil>", "map[global:0 quota:1 user:0]"},
		{"period: hour", "[user, quota]", "<nil>", "map[global:0 quota:0 user:0]"},
	} {
		withRoute(t, "", c.fields, c.route, func(t *testing.T, s *limitertest.Nodes) {
			decidePath(s, "take")
			_, err := decidePath(s, "reset")
			same(t, c.fields, fmt.Sprint(err), c.err)
			same(t, c.fields, spentOnPath(s), c.left)
			same(t, "by its name", limitertest.Spent(s.Decide("quota", "acme", `"action":"reset"`).Results[0]), 0)
		})
	}
}
