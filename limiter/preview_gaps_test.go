package limiter_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/testkit/limitertest"
	"weir/limiter"
)

// Each test here pins a count or a limit that the preview of an override cannot see, and so must not vouch for.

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
			s.Ask("posts", "acme", `"cost":4,`+asPro)
			s.Set(limiter.Override{Limits: amounts{"posts": 0}})
			s.Edit(posts(c.after))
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
