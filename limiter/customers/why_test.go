package customers_test

import (
	"fmt"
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

func TestWhyShowsAVisitorNoCountOfAnAccountInItsOrganisation(t *testing.T) {
	const rules = `version: 1
buckets: {a: {limit: 5, period: month, key: [params.org, caller], report: true}}
routes: {"GET /x/:org": [a]}`
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, rules)})
		takeOn(s, "GET /x/:org")
		remainingOf := func(ip string) string {
			found, err := s.Limiters[0].Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{limitertest.Org("acme")}, IP: ip})
			same(t, "error", err, nil)
			var remaining []int64
			for _, l := range found.Limits {
				remaining = append(remaining, l.Remaining)
			}
			return fmt.Sprint(remaining)
		}
		same(t, "the organisation", remainingOf(""), "[4]")
		same(t, "a visitor", remainingOf("192.0.2.1"), "[5]")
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

func TestWhyExplainsBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, `version: 1
buckets:
  search: {limit: 1, window: 1s, block_for: 2m}
  minute: {limit: 1, period: minute, block_for: 1h, report: true}
  plain:  {limit: 1, window: 1m}`, "a", "b")
		for _, bucket := range []string{"search", "minute", "plain"} {
			for range 2 {
				_, err := l.Decide(t.Context(), &policy.Request{Buckets: []string{bucket}, Caller: policy.Caller{Account: "1"}})
				same(t, "error", err, nil)
			}
		}
		want := map[string]string{"search": "120 2m0s", "minute": "3600 1h0m0s", "plain": "60 not blocked"}
		describe := func(retryAfter float64, r customers.Refusal) string {
			if r.BlockedUntil.IsZero() {
				return fmt.Sprint(retryAfter, " not blocked")
			}
			return fmt.Sprint(retryAfter, " ", r.BlockedUntil.Sub(limitertest.Noon))
		}
		refusals := l.CustomerService().Refusals(t.Context(), l.CustomerService().Owner(&policy.Caller{Account: "1"}))
		same(t, "refusals", len(refusals), 3)
		for _, r := range refusals {
			same(t, "the refusal by "+r.Bucket, describe(r.RetryAfter, r), want[r.Bucket])
		}
		standings, err := l.Standings(t.Context(), limiter.Subject{Value: "1"})
		same(t, "error", err, nil)
		same(t, "limits", len(standings), 3)
		for _, s := range standings {
			same(t, "the limit of "+s.Bucket, describe(s.RetryAfter, customers.Refusal{BlockedUntil: s.BlockedUntil}), want[s.Bucket])
			same(t, "used of "+s.Bucket, s.Used, 1)
		}
	})
}
