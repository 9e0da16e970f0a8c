package limiter_test

import (
	"slices"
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
