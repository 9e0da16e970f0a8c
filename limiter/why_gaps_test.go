package limiter_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/customers"
	"weir/internal/testkit/limitertest"
	"weir/limiter"
	"weir/policy"
)

// Each test here pins a case in which weir why or the usage list disagreed with the next request.

// takeOn sends a request of ann in acme to a route, and returns the reason of its refusal.
func takeOn(s *limitertest.Nodes, route string) limiter.Reason {
	s.T.Helper()
	request := policy.Request{Route: route, Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "ann"}}
	d, err := s.Limiters[0].Decide(s.T.Context(), &request)
	if err != nil {
		s.T.Fatal(err)
	}
	return d.Reason
}

func TestWhyFindsAPenaltyBesideTheCountOfAnUnfilledPlaceholder(t *testing.T) {
	const rules = `version: 1
buckets: {"a::org": {limit: 1, period: minute, key: [params.org], report: true, block_for: 5m}}
routes: {"GET /x/:org": ["a::org"], "GET /y": ["a::org"]}`
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, rules)})
		takeOn(s, "GET /x/:org")
		takeOn(s, "GET /x/:org")
		s.Clock.Advance(time.Minute)
		same(t, "the route without the placeholder", takeOn(s, "GET /y"), "")

		acme := []limiter.Subject{limitertest.Org("acme")}
		found, err := s.Next().Examine(t.Context(), limiter.Question{Subjects: acme})
		same(t, "error", err, nil)
		isPenalized := func(l limiter.Standing) bool { return !l.BlockedUntil.IsZero() }
		same(t, "that the verdict has the penalty", slices.ContainsFunc(customers.Judge(false, found.Limits, nil).Limits, isPenalized), true)
		same(t, "usage", s.Usage(limiter.UsageQuery{Subjects: acme}), "[org:acme] 1/1 01-01 to 01-01")
		same(t, "the route with it", takeOn(s, "GET /x/:org"), limiter.ReasonBucket)
	})
}

func TestRefusalByAParamsBlockEndsWhenItsRouteSkipsTheBlock(t *testing.T) {
	rules := func(listed string) string {
		return `version: 1
buckets:
  orgs: {limit: 9, window: 1m, key: [params.org]}
  trial: {limit: 9, window: 1m, key: [params.org], enforce: false}
  callers: {limit: 9, window: 1m}
  "paths::org": {limit: 9, window: 1m}
routes: {"GET /x/:org": [orgs, trial, callers, "paths::org"], "GET /y": [` + listed + "]}"
	}
	for listed, isBlocked := range map[string]bool{"callers, orgs": true, "callers": false, "trial": false, `"paths::org"`: false} {
		synctest.Test(t, func(t *testing.T) {
			s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, rules("orgs"))})
			s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
			same(t, "before the edit", takeOn(s, "GET /y"), limiter.ReasonBlocked)
			s.Edit(rules(listed))

			l := s.Limiters[0]
			refusals := l.Refusals(t.Context(), l.Owner(&policy.Caller{Account: "ann"}))
			same(t, "that the refusal recurs with "+listed, refusals[0].RetryAfter > 0, isBlocked)
			same(t, "that the route is blocked with "+listed, takeOn(s, "GET /y") == limiter.ReasonBlocked, isBlocked)
		})
	}
}

// sharedByPaths returns a policy whose bucket has a count for each organisation, and one for all requests of GET /y.
func sharedByPaths(report string) string {
	return `version: 1
buckets: {"a::org": {limit: 9, period: month, key: [], report: ` + report + `}}
routes: {"GET /x/:org": ["a::org"], "GET /y": ["a::org"]}`
}

func TestNameFromBeforeReportIsNotTheCountForEverybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, sharedByPaths("false"))})
		s.Set(limiter.Override{BillingDay: 15})
		takeOn(s, "GET /x/:org")
		takeOn(s, "GET /x/:org")
		s.Edit(sharedByPaths("true"))
		takeOn(s, "GET /y")
		same(t, "after the edit", s.Usage(limiter.UsageQuery{}), "[] 1/9 01-01 to 02-01")

		s.Ask("a::org", "acme", `"action":"charge"`)
		s.On("01-16")
		same(t, "after a charge", s.Usage(limiter.UsageQuery{Previous: true}), "[org:acme] 3/9 12-15 to 01-15")
	})
}

func TestWhyDoesNotClaimToListThePenaltiesOfApplications(t *testing.T) {
	const bucket = "  calls: {limit: 1, period: minute, key: [caller], report: true, block_for: 5m}"
	const asApplication = `"caller":{"account":"ann","credential":"bearer","application":"ci"}`
	limitertest.WithBuckets(t, bucket, func(t *testing.T, s *limitertest.Nodes) {
		s.Take(2, "calls", "acme", asApplication)
		s.Clock.Advance(time.Minute)
		found, err := s.Next().Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{{Value: "ann"}}})
		same(t, "error", err, nil)
		same(t, "that they are not examined", slices.Contains(found.Unexamined, "bearer tokens of applications"), true)
		same(t, "allowed", s.Take(1, "calls", "acme", asApplication), 0)
	})
}

// waitOfRefusal returns the seconds for which weir why says that ann's only refusal would recur.
func waitOfRefusal(t *testing.T, l *limiter.Limiter) float64 {
	refusals := l.Refusals(t.Context(), l.Owner(&policy.Caller{Account: "ann"}))
	if len(refusals) != 1 {
		t.Fatalf("got the refusals %+v, want one", refusals)
	}
	return refusals[0].RetryAfter
}

// withRefusal runs f on a node that has admitted so many of ann's requests to the bucket a, and has refused the next.
func withRefusal(t *testing.T, fields string, admitted int, f func(t *testing.T, l *limiter.Limiter, edit func(fields string))) {
	synctest.Test(t, func(t *testing.T) {
		rules := func(fields string) string { return "version: 1\nbuckets: {a: {" + fields + "}}" }
		l, _, _ := limitertest.Start(t, rules(fields), "n1")
		for i := range admitted + 1 {
			d, err := l.Decide(t.Context(), &policy.Request{Buckets: []string{"a"}, Caller: policy.Caller{Account: "ann"}})
			same(t, "error", err, nil)
			same(t, "allowed", d.Allowed(), i < admitted)
		}
		f(t, l, func(fields string) { l.SetPolicy(limitertest.Parse(t, rules(fields))) })
	})
}

func TestRefusalIsExplainedInTheWindowThatHasItsShare(t *testing.T) {
	withRefusal(t, "limit: 4, window: 1h", 4, func(t *testing.T, l *limiter.Limiter, edit func(string)) {
		edit("limit: 4, window: 10h")
		same(t, "in a longer window", waitOfRefusal(t, l), 900)
		edit("limit: 4, window: 1m")
		same(t, "in a shorter window", waitOfRefusal(t, l), 900)
	})
}

func TestRefusalOfAnAccountEndsWhenItsBucketBecomesAnonymous(t *testing.T) {
	withRefusal(t, "limit: 1, window: 1h, key: [caller]", 1, func(t *testing.T, l *limiter.Limiter, edit func(string)) {
		edit("limit: 1, window: 1h, key: [anonymous]")
		same(t, "wait", waitOfRefusal(t, l), 0)
	})
}

func TestWhyLeavesOutAReportedBucketThatExemptsTheAddress(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 1, period: month, report: true, exempt: [192.0.2.1/32]"))
		s.Ask("posts", "acme", "")
		for ip, want := range map[string]int{"192.0.2.1": 0, "192.0.2.2": 1} {
			found, err := s.Next().Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{limitertest.Org("acme")}, IP: ip})
			same(t, "error", err, nil)
			same(t, "the limits of "+ip, len(found.Limits), want)
		}
	})
}

func TestRefusalOnARouteWithoutThePlaceholderIgnoresItsOverrides(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {'a::org': {limit: 1, fixed: 1h}}\nroutes: {GET /all: ['a::org']}")
		s.Set(limiter.Override{Limits: amounts{"a::org": 9}})
		l := s.Next()
		for range 2 {
			_, err := l.Decide(t.Context(), &policy.Request{
				Route: "GET /all", Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "ann"},
			})
			same(t, "error", err, nil)
		}
		same(t, "wait", waitOfRefusal(t, l), 3600)
	})
}

func TestWhyWithAParamNamesTheBearerTokensThatItDoesNotSearch(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(`version: 1
buckets:
  monthly: {limit: 5, period: month, report: true}
  team: {limit: 5, window: 1h, key: [params.org]}`)
		found, err := s.Next().Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{limitertest.Org("acme"), {Value: "ann"}}})
		same(t, "error", err, nil)
		same(t, "the first that is not examined", found.Unexamined[0], "bearer tokens of applications")
	})
}

func TestRefusalWithAParamInKeyAndNameGetsAnExtraOnce(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {'a::org': {limit: 1, fixed: 1h, key: [params.org]}}")
		s.Set(limiter.Override{Extra: amounts{"a::org": 1}})
		l := s.Next()
		for range 3 {
			_, err := l.Decide(t.Context(), &policy.Request{
				Buckets: []string{"a::org"}, Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "ann"},
			})
			same(t, "error", err, nil)
		}
		same(t, "wait", waitOfRefusal(t, l), 3600)
	})
}

func TestRefusalByABanEndsWithIt(t *testing.T) {
	withRefusal(t, "limit: 0, window: 1h", 0, func(t *testing.T, l *limiter.Limiter, edit func(string)) {
		edit("limit: 4, window: 1h")
		_, err := l.Decide(t.Context(), &policy.Request{Buckets: []string{"a"}, Caller: policy.Caller{Account: "ann"}})
		same(t, "error", err, nil)
		edit("limit: 4, window: 1m")
		same(t, "wait", waitOfRefusal(t, l), 0)
	})
}

// A check names one former window. The bucket's own comes first, so that of a plan needs a further peek.
func TestWhyFindsAShareThatTwoEditsHaveLeftInTheWindowOfAPlan(t *testing.T) {
	for name, refuses := range map[string]func(*limitertest.Nodes) bool{
		"why": func(s *limitertest.Nodes) bool {
			list, err := s.Next().Standings(s.T.Context(), limitertest.Org("acme"))
			same(s.T, "error", err, nil)
			return list[0].RetryAfter == 1800
		},
		"a preview": func(s *limitertest.Nodes) bool {
			return s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Limits: amounts{"posts": 2}}).Customer.Refused
		},
	} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts("limit: 4, window: 1h, flags: {PRO: {limit: 4, window: 1d}}"))
			s.Ask("posts", "acme", `"cost":4,`+asPro)
			s.Edit(posts("limit: 4, window: 2h"))
			same(t, "that "+name+" finds the limit spent", refuses(s), true)
			same(t, "allowed", s.Take(1, "posts", "acme", ""), 0)
		})
	}
}

// refuseAndEdit lets a node refuse ann's request, and edits the policy. It reports whether weir why then says that the refusal
// would recur, and whether it does. An operator has blocked the organisation acme.
func refuseAndEdit(t *testing.T, request policy.Request, before, after string) (isForeseen, recurs bool) {
	request.Caller.Account = "ann"
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, before)})
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		isRefused := func() bool {
			sent := request
			d, err := s.Limiters[0].Decide(t.Context(), &sent)
			same(t, "error", err, nil)
			return !d.Allowed()
		}
		isRefused() // it spends the only unit
		same(t, "refused before the edit", isRefused(), true)
		s.Edit(after)
		isForeseen = waitOfRefusal(t, s.Limiters[0]) > 0
		recurs = isRefused()
	})
	return isForeseen, recurs
}

func TestRefusalEndsWhenAnEditLetsItsRequestSkipTheCause(t *testing.T) {
	const rules = `version: 1
global: {limit: 100, window: 1h}
buckets:
  orgs: {limit: 9, window: 1h, key: [params.org]}
  mails: {limit: 9, window: 1h, key: [params.org, email], optional: true}
  visitors: {limit: 9, window: 1h, key: [params.org, anonymous]}
  seats: {limit: 9, period: day, key: [params.org, account]}
  spare: {limit: 9, window: 1h}
  once: {limit: 1, window: 1h}
routes:
  GET /a: [orgs, mails, visitors]
  GET /b: [once, spare]
  GET /c: [spare]
  GET /d: [seats, once]`
	tight := strings.Replace(rules, "limit: 100", "limit: 1", 1)
	acme := policy.Params{"org": "acme"}
	onRoute := func(route string) policy.Request { return policy.Request{Route: route} }
	naming := func(buckets ...string) policy.Request { return policy.Request{Buckets: buckets} }
	routeOfAcme := policy.Request{Route: "GET /a", Params: acme}
	bucketOfAcme := policy.Request{Buckets: []string{"orgs"}, Params: acme}
	for _, c := range []struct {
		name             string
		request          policy.Request
		before, old, new string
		recurs           bool
	}{
		{"a block: only skipped buckets remain", routeOfAcme, rules, "[orgs, mails", "[mails", false},
		{"a block: a skipped bucket goes", routeOfAcme, rules, "[orgs, mails", "[orgs", true},
		{"a block: another bucket comes", routeOfAcme, rules, "[orgs, mails", "[seats, mails", true},
		{"a block: a named bucket in shadow mode", bucketOfAcme, rules, "orgs: {", "orgs: {enforce: false, ", false},
		{"a block: another bucket in shadow mode", bucketOfAcme, rules, "seats: {", "seats: {enforce: false, ", true},
		{"a bucket leaves the route", onRoute("GET /b"), rules, "[once, spare]", "[spare]", false},
		{"a bucket leaves another route", onRoute("GET /b"), rules, "[seats, once]", "[seats]", true},
		{"global: the route is exempt", onRoute("GET /c"), tight, "spare: {", "spare: {exempt_from_global: true, ", false},
		{"global: the route is free", onRoute("GET /c"), tight, "/c: [spare]", "/c: []", false},
		{"global: a named bucket is exempt", naming("spare"), tight, "spare: {", "spare: {exempt_from_global: true, ", false},
		{"global: one of two is exempt", naming("spare", "once"), tight, "spare: {", "spare: {exempt_from_global: true, ", true},
	} {
		isForeseen, recurs := refuseAndEdit(t, c.request, c.before, strings.Replace(c.before, c.old, c.new, 1))
		same(t, c.name+", refused again", recurs, c.recurs)
		same(t, c.name+", foreseen", isForeseen, c.recurs)
	}
}

func TestRefusalHasTheWaitOfTheBlockThatItsRequestHasMet(t *testing.T) {
	const buckets = `  orgs: {limit: 9, window: 1h, key: [params.org]}
  teams: {limit: 9, window: 1h, key: [params.team]}`
	limitertest.WithBuckets(t, buckets, func(t *testing.T, s *limitertest.Nodes) {
		red := limiter.Subject{Param: "team", Value: "red"}
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Minute)})
		s.Set(limiter.Override{Subject: red, Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		l := s.Next()
		_, err := l.Decide(t.Context(), &policy.Request{
			Buckets: []string{"orgs"}, Params: policy.Params{"org": "acme", "team": "red"}, Caller: policy.Caller{Account: "ann"},
		})
		same(t, "error", err, nil)
		same(t, "wait", waitOfRefusal(t, l), 60)
	})
}
