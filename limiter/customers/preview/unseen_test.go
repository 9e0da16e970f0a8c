package preview_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

// Each test here pins a count or a limit that a preview cannot see, and so must not vouch for.

func account(name string) limiter.Subject { return limiter.Subject{Value: name} }

func TestPreviewOfAnOverrideSaysThatItCannotSeeApplications(t *testing.T) {
	const unlisted = "calls: a limit is lowered, and weir cannot list the bearer tokens of applications"
	for _, c := range []struct {
		report    bool
		limit     int64
		unchecked string
	}{{false, 1, unlisted}, {false, 9, ""}, {false, 0, ""}, {true, 1, ""}} {
		calls := fmt.Sprintf("  calls: {limit: 5, period: day, report: %t}", c.report)
		limitertest.WithBuckets(t, calls, func(t *testing.T, s *limitertest.Nodes) {
			s.Ask("calls", "acme", `"caller":{"account":"ann","credential":"bearer","application":"ci"}`)
			o := limiter.Override{Subject: account("ann"), Limits: amounts{"calls": c.limit}}
			alone := s.Preview(o)
			same(t, fmt.Sprint("unknown with ", c), alone.Customer.Unknown, c.unchecked != "")
			same(t, fmt.Sprint("lines for one customer with ", c), len(alone.Unchecked), 0)
			list := s.Preview(o, limiter.Override{Subject: account("bob"), Limits: amounts{"calls": 9}})
			same(t, fmt.Sprint("not checked in a list with ", c), strings.Join(list.Unchecked, "; "), c.unchecked)
		})
	}
}

func TestPreviewOfAnOverrideSaysThatABanHidesOtherWindows(t *testing.T) {
	const plain = "limit: 4, window: 1h"
	const paced = plain + ", flags: {PRO: {limit: 4, window: 1d}}"
	for _, c := range []struct {
		name, before, after string
		isUnknown           bool
	}{
		{"another plan", paced, paced, true},
		{"a removed plan", paced, plain, true},
		{"an edited window", "limit: 4, window: 1d", plain, true},
		{"one window", plain, plain, false},
	} {
		limitertest.WithBuckets(t, "  posts: {counts: cost, key: [params.org], "+c.before+"}", func(t *testing.T, s *limitertest.Nodes) {
			s.Ask("posts", "acme", `"cost":4,`+limitertest.AsPro)
			s.Set(limiter.Override{Limits: amounts{"posts": 0}})
			s.Edit(limitertest.Posts(c.after))
			effect := s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Limits: amounts{"posts": 4}})
			same(t, "unknown with "+c.name, effect.Customer.Unknown, c.isUnknown)
			same(t, "refused with "+c.name, effect.Customer.Refused, !c.isUnknown)
			same(t, "unseen with "+c.name, effect.Customer.Unseen, false)
			same(t, "harmless with "+c.name, effect.IsHarmless(), true)
		})
	}
}

func TestPreviewOfAnOverrideSaysThatItMayUncoverThatOfAnotherSubject(t *testing.T) {
	const unlisted = "seats: a limit may fall where a request also has the override of another part of the key"
	for _, c := range []struct {
		report    bool
		ofAnn     int64
		unchecked string
	}{{false, 1, unlisted}, {true, 0, unlisted}, {true, 1, ""}, {false, 9, ""}} {
		seats := fmt.Sprintf("  seats: {limit: 5, period: day, key: [params.org, account], report: %t}", c.report)
		limitertest.WithBuckets(t, seats, func(t *testing.T, s *limitertest.Nodes) {
			s.Set(limiter.Override{Subject: account("ann"), Limits: amounts{"seats": c.ofAnn}})
			s.Clock.Advance(time.Minute)
			s.Set(limiter.Override{Limits: amounts{"seats": 3}})
			s.Ask("seats", "acme", `"caller":{"account":"bob"}`)
			effect := s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Extra: amounts{"seats": 1}})
			same(t, fmt.Sprint("not checked with ", c), strings.Join(effect.Unchecked, "; "), c.unchecked)
		})
	}
}

func TestPreviewOfAnOverrideSaysThatItCannotSeeVisitors(t *testing.T) {
	const seats = "  seats: {limit: 5, period: month, key: [params.org, caller], report: true}"
	limitertest.WithBuckets(t, seats, func(t *testing.T, s *limitertest.Nodes) {
		for limit, want := range map[int64]string{1: "seats: a limit is lowered, and callers without an account are not reported", 9: ""} {
			effect := s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Limits: amounts{"seats": limit}})
			same(t, fmt.Sprint("not checked with the limit ", limit), strings.Join(effect.Unchecked, "; "), want)
		}
	})
}

func TestPreviewWarnsOfThePlaceholderOfABucketThatBecomesEnforced(t *testing.T) {
	const rules = `version: 1
buckets: {"a::org": {limit: 5, period: day, key: [account], optional: true, report: true, enforce: %t}}
routes: {GET /:org: ["a::org"]}`
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, fmt.Sprintf(rules, false), "n1")
		effect := l.CustomerService().Previewer.OfPolicy(t.Context(), limitertest.Parse(t, fmt.Sprintf(rules, true)))
		same(t, "warnings", strings.Join(effect.Warnings, "; "),
			"GET /:org: requests that name this route instead of a path must send params.org for a::org")
	})
}

func TestPreviewOfABanNamesTheMembersWithoutACount(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {seats: {limit: 1, period: month, key: [params.org, account], report: true}}")
		s.Ask("seats", "acme", `"caller":{"account":"ann"}`) // she is refused already
		effect := s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Limits: amounts{"seats": 0}})
		same(t, "not checked", strings.Join(effect.Unchecked, "; "),
			"seats: a limit falls to 0, which also refuses customers without a count")
	})
}

func TestPreviewOfAnOverrideSaysThatANewReportListsOnlySomeMembers(t *testing.T) {
	const seats = "  seats: {limit: 5, period: day, key: [params.org, account], report: %t}"
	limitertest.WithBuckets(t, fmt.Sprintf(seats, false), func(t *testing.T, s *limitertest.Nodes) {
		s.Ask("seats", "acme", `"caller":{"account":"ann"}`)
		s.Edit("version: 1\nbuckets:\n" + fmt.Sprintf(seats, true))
		effect := s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Limits: amounts{"seats": 1}})
		same(t, "not checked", strings.Join(effect.Unchecked, "; "),
			"seats: a limit is lowered, and customers without a request since report was added are not listed")
	})
}

func TestPreviewOfEnforcingSaysThatAPenaltyCanOutlastItsPeriod(t *testing.T) {
	const fields = "limit: 1, period: minute, report: true, block_for: 1h"
	limitertest.WithBuckets(t, "  posts: {key: [params.org], enforce: false, "+fields+"}", func(t *testing.T, s *limitertest.Nodes) {
		s.Take(2, "posts", "acme", "")
		s.Clock.Advance(2 * time.Minute)
		enforced := "version: 1\nbuckets: {posts: {key: [params.org], " + fields + "}}"
		same(t, "harmless", s.Next().CustomerService().Previewer.OfPolicy(t.Context(), limitertest.Parse(t, enforced)).IsHarmless(), false)
		s.Edit(enforced)
		same(t, "allowed", s.Take(1, "posts", "acme", ""), 0)
	})
}

func TestPreviewOfEnforcingIsHarmlessOnceEarlierPenaltiesHaveEnded(t *testing.T) {
	const fields = "limit: 1, period: day, report: true, block_for: 1h"
	limitertest.WithBuckets(t, "  posts: {key: [params.org], enforce: false, "+fields+"}", func(t *testing.T, s *limitertest.Nodes) {
		enforced := limitertest.Parse(t, "version: 1\nbuckets: {posts: {key: [params.org], "+fields+"}}")
		s.Clock.Advance(23*time.Hour + 30*time.Minute)
		s.Take(2, "posts", "acme", "")
		s.Clock.Advance(45 * time.Minute)
		same(t, "during the penalty", s.Next().CustomerService().Previewer.OfPolicy(t.Context(), enforced).IsHarmless(), false)
		s.Clock.Advance(time.Hour)
		same(t, "after it", s.Next().CustomerService().Previewer.OfPolicy(t.Context(), enforced).IsHarmless(), true)
	})
}

func TestPreviewOfAnOverrideSaysThatVisitorsMayMeetThatOfAnotherParam(t *testing.T) {
	const seats = "  seats: {limit: 5, period: day, key: [params.org, params.team, caller], report: true}"
	limitertest.WithBuckets(t, seats, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Subject: limiter.Subject{Param: "team", Value: "red"}, Limits: amounts{"seats": 1}})
		s.Clock.Advance(time.Minute)
		s.Set(limiter.Override{Limits: amounts{"seats": 3}})
		effect := s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Extra: amounts{"seats": 1}})
		same(t, "not checked", strings.Join(effect.Unchecked, "; "),
			"seats: a limit may fall where a request also has the override of another part of the key")
	})
}

func TestPreviewSaysWhenOverridesHaveTooManyPairs(t *testing.T) {
	limitertest.WithBuckets(t, "  seats: {limit: 5, period: day, key: [params.org, account]}", func(t *testing.T, s *limitertest.Nodes) {
		var accounts []limiter.Override
		for i := range 1001 {
			accounts = append(accounts, limiter.Override{Subject: account(fmt.Sprint(i)), Extra: amounts{"seats": 1}})
		}
		for i := range 100 {
			s.Set(limiter.Override{Subject: limitertest.Org(fmt.Sprint(i)), Extra: amounts{"seats": 1}})
		}
		same(t, "100,000 pairs", len(s.Preview(accounts[:1000]...).Unchecked), 0)
		same(t, "more", strings.Join(s.Preview(accounts...).Unchecked, "; "),
			"seats: too many overrides of different parts of the key could meet in a request")
	})
}
