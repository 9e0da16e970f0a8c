package limiter_test

import (
	"fmt"
	"testing"
	"time"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

func TestEditKeepsTheShareOfAPlanWithItsOwnPace(t *testing.T) {
	for _, c := range []struct{ edit, before, after, want string }{
		{"the bucket's window", "limit: 4, window: 1h, flags: {PRO: {limit: 5, burst: 10}}", "limit: 4, window: 3h, flags: {PRO: {limit: 5, burst: 10}}", "5/10"},
		{"the bucket's limit", "limit: 4, burst: 8, window: 1h, flags: {PRO: {limit: 5, window: 1d}}", "limit: 2, burst: 8, window: 1h, flags: {PRO: {limit: 5, window: 1d}}", "10/20"},
		{"the plan's window", "limit: 4, window: 1h, flags: {PRO: {limit: 10, window: 1d}}", "limit: 4, window: 1h, flags: {PRO: {limit: 10, window: 2d}}", "5/10"},
		{"the plan's removal", "limit: 4, window: 1h, flags: {PRO: {limit: 10, window: 1d}}", "limit: 4, window: 1h", "2/4"},
	} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts(c.before))
			s.Ask("posts", "acme", `"cost":5,`+asPro)
			s.Edit(posts(c.after))
			r := s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]
			same(t, c.edit, fmt.Sprintf("%d/%d", limitertest.Spent(r), r.Limit), c.want)
		})
	}
}

func TestBanMovesNoShareToAnotherWindow(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, burst: 8, window: 1h, flags: {PRO: {limit: 4, window: 1d}}"))
		s.Ask("posts", "acme", `"cost":8,`+asPro)
		s.Ask("posts", "acme", `"limits":{"posts":0}`)
		same(t, "after the ban", s.Ask("posts", "acme", `"cost":0,`+asPro), "8/8 until 01-03 00:00")
		s.Ask("posts", "acme", `"limits":{"posts":0},"action":"reset"`)
		same(t, "after a reset", s.Ask("posts", "acme", `"cost":0,`+asPro), "0/8 until 01-01 00:00")
	})
}

func TestChargeShowsTheDebtOfAnEarlierPolicy(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, window: 1h"))
		s.Ask("posts", "acme", `"cost":12,"action":"charge"`)
		s.Edit("version: 1\nbuckets: {posts: {limit: 4, window: 1h, key: [params.org]}}")
		same(t, "charge", s.Ask("posts", "acme", `"action":"charge"`), "4/4 until 01-01 03:00")
	})
}

// A plan of 10 a day lives beside an ordinary limit that drains in seconds. A share that moved there would be gone
// at once.
func TestLookingWithoutThePlanRefillsNothing(t *testing.T) {
	const (
		two   = "limit: 5, window: 2s, flags: {PRO: {limit: 10, window: 1d}}"
		three = "limit: 5, window: 2s, flags: {TEAM: {limit: 50, window: 1s}, PRO: {limit: 10, window: 1d}}"
	)
	ask := func(fields string) func(*limitertest.Nodes) string {
		return func(s *limitertest.Nodes) string {
			r := s.Decide("posts", "acme", fields).Results[0]
			return fmt.Sprintf("%d/%d", limitertest.Spent(r), r.Limit)
		}
	}
	for _, c := range []struct {
		name       string
		look       func(*limitertest.Nodes) string
		shows      string
		spentAfter int64
	}{
		{"a peek", ask(`"action":"peek"`), "5/5", 10},
		{"an operator's peek with another plan", ask(`"action":"peek","known":true,"caller":{"flags":[]}`), "5/5", 10},
		{"an operator's take", ask(`"known":true`), "5/5", 10},
		{"a charge", ask(`"action":"charge","cost":1`), "6/5", 12},
		{"a refund", ask(`"action":"refund","cost":1`), "4/5", 8},
		{"a reset", ask(`"action":"reset"`), "0/5", 0},
		{"why", func(s *limitertest.Nodes) string {
			list, err := s.Next().Standings(s.T.Context(), limitertest.Org("acme"))
			same(s.T, "error", err, nil)
			return fmt.Sprintf("%d/%d for %s", list[0].Used, list[0].Limit, list[0].Ends.Sub(s.Clock.Now()))
		}, "5/5 for 24h0m0s", 10},
		{"a preview", func(s *limitertest.Nodes) string {
			return fmt.Sprint("frees ", s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Flags: []string{"PRO"}, Extra: amounts{"posts": 90}}).Freed)
		}, "frees 0", 10},
	} {
		for _, fields := range []string{two, three} {
			limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
				s.Edit(posts(fields))
				s.Ask("posts", "acme", `"cost":10,`+asPro)
				same(t, c.name+" under "+fields, c.look(s), c.shows)
				s.Clock.Advance(time.Minute)
				same(t, "spent after "+c.name+" under "+fields, limitertest.Spent(s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]), c.spentAfter)
			})
		}
	}
}

func TestLookingAfterAnEditRefillsNoPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 5, window: 1d, flags: {PRO: 10}"))
		s.Ask("posts", "acme", `"cost":10,`+asPro)
		s.Edit(posts("limit: 5, window: 2s, flags: {PRO: {limit: 10, window: 12h}}"))
		same(t, "shown", limitertest.Spent(s.Decide("posts", "acme", `"action":"peek"`).Results[0]), 5)
		s.Clock.Advance(time.Minute)
		same(t, "spent", limitertest.Spent(s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]), 10)
	})
}

func TestOperatorsLookRefillsNothingUnderAnOverridesPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 10, window: 1d, flags: {PRO: {limit: 100, window: 2s}}"))
		s.Ask("posts", "acme", `"cost":10`)
		s.Set(limiter.Override{Flags: []string{"PRO"}, Until: s.Clock.Now().Add(30 * time.Second)})
		_, err := s.Next().Standings(t.Context(), acme)
		same(t, "error", err, nil)
		s.Preview(limiter.Override{Subject: acme, Name: "more", Extra: amounts{"posts": 1}})
		s.Ask("posts", "acme", `"action":"peek","known":true`)
		s.Clock.Advance(time.Minute)
		same(t, "spent", limitertest.Spent(s.Decide("posts", "acme", `"cost":0`).Results[0]), 10)
	})
}

func TestRefundOfNothingShowsTheDebtOfAFormerPolicy(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 1, window: 1h"))
		s.Ask("posts", "acme", `"action":"charge","cost":5`)
		s.Edit("version: 1\nbuckets: {posts: {limit: 1, window: 1h, key: [params.org]}}\nroutes: {GET /: [{posts: 0}]}")
		_, decisions := list(s, `"route":"GET /","action":"refund"`)
		same(t, "wait", decisions[0].Results[0].RetryAfter, 5*time.Hour)
	})
}
