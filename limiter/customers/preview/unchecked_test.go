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

const shop = `version: 1
global: {limit: 50, window: 1s}
client_ip: {exempt: [10.0.0.0/8]}
credentials: [api_key]
buckets:
  monthly: {limit: 5000, period: month, counts: cost, key: [params.org], report: true}
  hooks: {limit: 10, window: 1m, key: [params.org], exempt_from_global: true, block_for: 1m, exempt: [192.0.2.0/24]}
  spare: {limit: 10, window: 1m}
  exports: {limit: 2, hold: 5m, wait: 30s}
routes:
  GET /orgs/:org/search: [{monthly: 10}, spare]
  POST /hooks: [hooks]
  GET /users: [spare]
  GET /health: []
  "*": [spare]
allowances:
  log_in:
    address: {kind: bucket, key: email, limit: 5, window: 15m}
`

func TestPreviewListsEachEditThatIsNotKnownToBeHarmless(t *testing.T) {
	// added puts a new bucket with these fields on a route.
	added := func(route, fields string) []string {
		return []string{"routes:", "  new: {limit: 1, window: 1d" + fields + "}\nroutes:", route + ": [", route + ": [new, "}
	}
	const shadow, search = ", enforce: false", "GET /orgs/:org/search"
	edits := []struct {
		replace []string
		want    string
	}{
		{[]string{"version: 1", "# Our limits.\nversion: 1"}, ""},
		{[]string{"limit: 5000", "limit: 6000", "limit: 50,", "limit: 51,", "limit: 5,", "limit: 6,"}, ""},
		{[]string{"window: 1m}", "window: 60s, scope: shared, status: 403}"}, ""},
		{[]string{"monthly: 10", "monthly: 5"}, ""},
		{[]string{"[{monthly: 10}, spare]", "[spare]"}, ""},
		{[]string{", block_for: 1m", "", "192.0.2.0/24", "192.0.2.0/24, 198.51.100.0/24", "[api_key]", "[api_key, ci]"}, ""},
		{[]string{"routes:", "routes:\n  GET /version: []"}, ""},
		{[]string{"version: 1", "version: 1\nswitches: {disable_rate_limits: true}"}, ""},
		{added(search, shadow), ""},
		{added(search, shadow+", key: [params.org]"), ""},
		{added("GET /users", shadow+", key: [params.team], optional: true"), ""},
		{added("POST /hooks", shadow+", key: [params.org, route], exempt_from_global: true"), ""},

		{[]string{"monthly: 10", "monthly: 2000"}, search + ": its cost in monthly rises from 10 to 2,000"},
		{[]string{"GET /users: [", "GET /users: [monthly, "}, "GET /users: its requests now need params.org for monthly, unless that is optional; GET /users: it now counts in monthly"},
		{[]string{"GET /users: [spare]", "GET /users: [{spare: 2}]"}, "GET /users: its cost in spare rises from 1 to 2"},
		{[]string{":org/search", ":tenant/search"}, search + ": the route is removed; GET /orgs/:tenant/search: the route is new"},
		{[]string{"  \"*\": [spare]\n", ""}, "*: the route is removed"},
		{added("GET /users", ""), "new: it is new, and enforced; try it with enforce: false"},
		{added("GET /users", shadow+", key: [params.team]"), ""},
		{added("POST /hooks", shadow+", exempt_from_global: true"), ""},
		{added("GET /health", shadow+", key: []"), "GET /health: it may now count in global"},
		{[]string{"limit: 5000", "limit: 1000"}, "monthly: the limit goes from 5,000 to 1,000, and routes ask it for more than one unit"},
		{[]string{"  spare: {limit: 10, window: 1m}\n", "", ", spare]", "]", "[spare]", "[global]"}, "spare: the bucket is removed, so requests that name it get 400"},
		{[]string{", exempt_from_global: true", ""}, "hooks: exempt_from_global changes"},
		{[]string{"192.0.2.0/24", "192.0.2.0/25"}, "hooks: exempt changes"},
		{[]string{"wait: 30s", "wait: 5s"}, "exports: wait changes"},
		{[]string{"wait: 30s", "wait: 30s, queue: 3"}, "exports: queue changes"},
		{[]string{"block_for: 1m", "block_for: 1h"}, "hooks: block_for changes"},
		{[]string{"counts: cost", "counts: costs.tokens"}, "monthly: counts changes"},
		{[]string{", report: true", ""}, "monthly: report changes"},
		{[]string{"credentials: [api_key]\n", ""}, "the policy: the credential api_key is removed, so requests with it get 400"},
		{[]string{"{exempt: [10.0.0.0/8]}", "{required: true}"}, "the policy: client_ip changes; the policy: client_ip.exempt changes"},
		{[]string{"version: 1", "version: 1\nstrip_prefixes: [/x]\nmode: all"}, "the policy: strip_prefixes changes; the policy: mode changes"},
		{[]string{"    address:", "    user: {kind: bucket, key: account, limit: 5, window: 15m}\n    address:"}, "log_in/user: the rule is new; log_in/user: its requests now need subject.account"},
		{[]string{"log_in:", "sign_in:"}, "log_in: the operation is removed, so its requests get 404"},
		{[]string{"    address:", "    mail:"}, "log_in/mail: the rule is new; log_in/address: the rule is removed"},
	}
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, shop), Names: []string{"a"}})
		for _, edit := range edits {
			e := s.Next().CustomerService().Previewer.OfPolicy(t.Context(), limitertest.Parse(t, strings.NewReplacer(edit.replace...).Replace(shop)))
			same(t, fmt.Sprintf("%q", edit.replace), strings.Join(e.Unchecked, "; "), edit.want)
			same(t, fmt.Sprintf("%q is harmless", edit.replace), e.IsHarmless(), edit.want == "")
		}
	})
}

func TestPreviewInTestModeListsTheRulesThatStayEnforced(t *testing.T) {
	const rules = `version: 1
test_mode: true
allowances:
  log_in:
    always: {kind: bucket, key: email, limit: 5, window: 15m}
    unless_off: {kind: bucket, key: email, limit: 5, window: 15m, off_with: disable_rate_limits}
`
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, rules), Names: []string{"a"}})
		stricter := limitertest.Parse(t, strings.ReplaceAll(rules, "limit: 5", "limit: 1"))
		e := s.Next().CustomerService().Previewer.OfPolicy(t.Context(), stricter)
		same(t, "unchecked", strings.Join(e.Unchecked, "; "),
			"log_in/always: the limit goes from 5 per 15m to 1 per 15m, and operations are not reported")
	})
}

func TestPreviewSaysWhenAPeriodWouldEndEarly(t *testing.T) {
	const rules = "  m: {limit: 5, period: month, key: [params.org]%s}"
	limitertest.WithBuckets(t, fmt.Sprintf(rules, ""), func(t *testing.T, s *limitertest.Nodes) {
		s.On("01-20")
		s.Take(5, "m", "acme", "")
		same(t, "the same calendar", len(previewPolicy(s, fmt.Sprintf(rules, "")).Warnings), 0)
		e := previewPolicy(s, fmt.Sprintf(rules, ", starts: 25"))
		same(t, "the line", fmt.Sprint(e.Warnings, e.IsHarmless()),
			"[m: the running period would end early, at 2026-01-25 00:00 UTC instead of 2026-02-01 00:00 UTC] true")
		s.Edit("version: 1\nbuckets:\n" + fmt.Sprintf(rules, ", starts: 25"))
		same(t, "after the edit", s.Ask("m", "acme", ""), "bucket 5/5 until 01-25 00:00")
	})
}

func TestPreviewWarnsOfWhatRequestsMayLackOrBring(t *testing.T) {
	const rules = "  m: {limit: 5, period: month, key: [account]%s}\n%sroutes: {GET /:org: [m%s]}"
	limitertest.WithBuckets(t, fmt.Sprintf(rules, "", "", ""), func(t *testing.T, s *limitertest.Nodes) {
		e := previewPolicy(s, fmt.Sprintf(rules, ", report: true", "", ""))
		same(t, "a month that becomes reported", fmt.Sprint(e.Unchecked), "[m: report changes]")
	})
}

func TestPreviewNamesWhatRequestsNeedOnceShadowModeEnds(t *testing.T) {
	const enforced = "n: it becomes enforced, and the bucket is not reported"
	for key, want := range map[string]string{
		"route":       "[] [" + enforced + "]",
		"params.org":  "[GET /:org: requests that name this route instead of a path must send params.org for n] [" + enforced + "]",
		"params.team": "[] [" + enforced + " GET /:org: its requests now need params.team for n, unless that is optional]",
		"caller":      "[] [" + enforced + " GET /:org: its requests now need a caller for n, unless that is optional]",
	} {
		const rules = "  n: {limit: 1, window: 1d, key: [%s], enforce: %t}\nroutes: {GET /:org: [n]}"
		limitertest.WithBuckets(t, fmt.Sprintf(rules, key, false), func(t *testing.T, s *limitertest.Nodes) {
			e := previewPolicy(s, fmt.Sprintf(rules, key, true))
			same(t, key, fmt.Sprint(e.Warnings, e.Unchecked), want)
		})
	}
}

func TestPreviewNamesTheEditsThatMayMakeRequestsInvalid(t *testing.T) {
	const named = "buckets:\n  named: {limit: 1, window: 1m}"
	rules := strings.Replace(shop, "buckets:", named, 1)
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, rules), Names: []string{"a"}})
		for _, edit := range []struct{ old, new, want string }{
			{"[params.org], exempt", "[params.org, email], exempt", "POST /hooks: its requests now need email for hooks, unless that is optional"},
			{"[params.org], exempt", "[params.org, email], optional: true, exempt", ""},
			{"limit: 1, window: 1m", "limit: 1, window: 1m, key: [account]", "named: requests that name it now need caller.account"},
			{named, "buckets:", "named: the bucket is removed, so requests that name it get 400"},
			{"log_in:", "sign_in:", "log_in: the operation is removed, so its requests get 404"},
			{"credentials: [api_key]\n", "", "the policy: the credential api_key is removed, so requests with it get 400"},
			{"key: email", "key: phone", "log_in/address: its requests now need subject.phone"},
			{"  \"*\": [spare]\n", "", "*: the route is removed"},
			{"  GET /users: [spare]\n", "", ""},
			{"limit: 5000", "limit: 1000", ""},
		} {
			e := s.Next().CustomerService().Previewer.OfPolicy(t.Context(), limitertest.Parse(t, strings.Replace(rules, edit.old, edit.new, 1)))
			same(t, edit.old+" to "+edit.new, strings.Join(e.Invalid, "; "), edit.want)
		}
	})
}

func TestPreviewWarnsOfACostThatRequestsMayLack(t *testing.T) {
	const (
		rules = "  tokens: {limit: 5, window: 1h, key: [params.org], counts: %s}\n%s"
		spare = "  spare: {limit: 1, window: 1s, counts: costs.out}"
		lack  = "tokens: a request without costs.out would count as 1"
		first = lack + ", and one with it gets 400 today; first add a bucket on no route that counts costs.out, and send both costs"
	)
	for _, edit := range []struct{ from, to, others, want string }{
		{"cost", "costs.out", "", "[" + first + "] []"},
		{"cost", "costs.out", spare, "[" + lack + "] []"},
		{"costs.in", "costs.out", spare, "[" + lack + "] [tokens: no bucket counts costs.in any more, so requests with it get 400]"},
		{"costs.out", "cost", spare, "[tokens: a request without cost would count as 1] []"},
		{"costs.out", "requests", "", "[] [tokens: no bucket counts costs.out any more, so requests with it get 400]"},
		{"costs.out", "costs.out", "", "[] []"},
		{"requests", "cost", "", "[] []"},
	} {
		limitertest.WithBuckets(t, fmt.Sprintf(rules, edit.from, edit.others), func(t *testing.T, s *limitertest.Nodes) {
			e := previewPolicy(s, fmt.Sprintf(rules, edit.to, edit.others))
			same(t, edit.from+" to "+edit.to, fmt.Sprint(e.Warnings, e.Invalid), edit.want)
		})
	}
}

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
