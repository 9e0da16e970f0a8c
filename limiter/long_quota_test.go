package limiter_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

// withRoute runs f with a bucket named quota, which has these further fields, and a rate limit named user.
func withRoute(t *testing.T, mode, fields, route string, f func(*testing.T, *limitertest.Nodes)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, `
version: 1
`+mode+`
global: {limit: 5000, window: 1h, effect: none}
buckets:
  quota: {limit: 1000, key: [params.org], `+fields+`}
  user:  {limit: 10, window: 1h}
routes: {"GET /:org": `+route+`}`)}))
	})
}

func decidePath(s *limitertest.Nodes, action string) (limiter.Decision, error) {
	request := policy.Request{Action: action, Method: "GET", Path: "/acme", Caller: policy.Caller{Account: "ann"}}
	return s.Next().Decide(s.T.Context(), &request)
}

// spentOnPath returns the units in each bucket of the route.
func spentOnPath(s *limitertest.Nodes) string {
	d, _ := decidePath(s, "peek")
	spent := map[string]int64{}
	for _, r := range d.Results {
		spent[r.Bucket] = limitertest.Spent(r)
	}
	return fmt.Sprint(spent)
}

func TestRefusedRequestSpendsNothingOfALongQuota(t *testing.T) {
	const spared, wasted = "map[global:10 quota:10 user:10]", "map[global:100 quota:100 user:10]"
	for _, c := range []struct{ mode, fields, route, want string }{
		{"", "period: month", "[quota, user]", spared},
		{"", "period: day", "[quota, user]", spared},
		{"", "fixed: 1d", "[quota, user]", spared},
		{"", "rolling: 1d", "[quota, user]", spared},
		{"mode: in_order", "period: month", "[quota, user]", wasted},
		{"", "period: hour", "[quota, user]", wasted},
		{"", "window: 30d", "[quota, user]", wasted},
		{"", "period: month, enforce: false", "[quota, user]", wasted},
		{"", "period: month", "[user, quota]", "map[global:100 quota:10 user:10]"},
	} {
		withRoute(t, c.mode, c.fields, c.route, func(t *testing.T, s *limitertest.Nodes) {
			for range 100 {
				decidePath(s, "take")
			}
			same(t, fmt.Sprint(c), spentOnPath(s), c.want)
		})
	}
}
