package customers_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
	"weir/tests/kit/limitertest"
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
	refusals := l.CustomerService().Refusals(t.Context(), l.CustomerService().Owner(&policy.Caller{Account: "ann"}))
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

func TestWhyFindsAShareThatTwoEditsHaveLeftInTheWindowOfAPlan(t *testing.T) {
	for name, refuses := range map[string]func(*limitertest.Nodes) bool{
		"why": func(s *limitertest.Nodes) bool {
			list, err := s.Next().Standings(s.T.Context(), limitertest.Org("acme"))
			same(s.T, "error", err, nil)
			return list[0].RetryAfter == 6*60*60 // by the window in which the share still is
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

func TestRefusalRecursWhereverAnEditMovesItsCause(t *testing.T) {
	const buckets = `version: 1
buckets:
  once: {limit: 1, window: 1h, key: [caller, params.id]}
  orgs: {limit: 9, window: 1h, key: [params.org], optional: true}
  seats: {limit: 9, window: 1h, key: [params.org, account], optional: true}
routes: `
	for _, c := range [][2]string{
		{`{"ANY /docs/:id": [once]}`, `{"ANY /docs/:id": [], "POST /docs/:id": [once]}`},
		{`{"ANY /docs/:id": [orgs]}`, `{"ANY /docs/:id": [], "POST /docs/:id": [orgs]}`},
		{`{"ANY /docs/:id": [orgs, seats]}`, `{"ANY /docs/:id": [orgs]}`},
		{`{"*": [orgs], "GET /other": [seats]}`, `{"*": [orgs], "GET /other": []}`},
	} {
		request := policy.Request{Method: "POST", Path: "/docs/7", Params: policy.Params{"org": "acme"}}
		isForeseen, recurs := refuseAndEdit(t, request, buckets+c[0], buckets+c[1])
		same(t, c[1]+", refused again", recurs, true)
		same(t, c[1]+", foreseen", isForeseen, true)
	}
}

func TestReportsLeaveAShareInTheWindowOfAFormerPlan(t *testing.T) {
	for name, report := range map[string]func(*limitertest.Nodes){
		"why": func(s *limitertest.Nodes) {
			_, err := s.Next().Standings(s.T.Context(), limitertest.Org("acme"))
			same(s.T, "error", err, nil)
		},
		"a preview": func(s *limitertest.Nodes) {
			s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Limits: amounts{"posts": 8}})
		},
	} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts("limit: 4, window: 1h, flags: {PRO: {limit: 4, window: 15s}}"))
			s.Ask("posts", "acme", `"cost":4,`+asPro)
			s.Edit(posts("limit: 4, window: 2h"))
			report(s)
			s.Clock.Advance(15 * time.Second)
			same(t, "allowed after "+name, s.Take(5, "posts", "acme", ""), 4)
		})
	}
}

func TestRefusalOutlastsTheShadowModeOfOneOfTwoBlocks(t *testing.T) {
	rules := func(enforce string) string {
		return `version: 1
buckets:
  orgs: {limit: 9, window: 1h, key: [params.org], enforce: ` + enforce + `}
  teams: {limit: 9, window: 1h, key: [params.team]}`
	}
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, rules("true"))})
		red := limiter.Subject{Param: "team", Value: "red"}
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		s.Set(limiter.Override{Subject: red, Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Minute)})
		l := s.Limiters[0]
		_, err := l.Decide(t.Context(), &policy.Request{
			Buckets: []string{"orgs", "teams"}, Params: policy.Params{"org": "acme", "team": "red"}, Caller: policy.Caller{Account: "ann"},
		})
		same(t, "error", err, nil)
		s.Edit(rules("false"))
		same(t, "that it recurs", waitOfRefusal(t, l) > 0, true)
	})
}

func TestPreviewDoesNotTakeANameFromBeforeReportForEverybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, sharedByPaths("false"))})
		s.Set(limiter.Override{BillingDay: 15, Extra: amounts{"a::org": 5}})
		takeOn(s, "GET /x/:org")
		takeOn(s, "GET /x/:org")
		s.Edit(sharedByPaths("true"))
		lower := strings.Replace(sharedByPaths("true"), "limit: 9", "limit: 2", 1)
		same(t, "locked out", s.Next().CustomerService().Previewer.OfPolicy(t.Context(), limitertest.Parse(t, lower)).LockedOut, 0)
		s.Edit(lower)
		same(t, "the next request", takeOn(s, "GET /x/:org"), "")
	})
}
