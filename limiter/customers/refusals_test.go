package customers_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestSearchFindsDescriptorWithoutKeepingItsValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, "version: 1", "n1")
		for range 3 {
			l.DecideDescriptors(t.Context(), "shop", []policy.Descriptor{{Entries: []policy.Entry{{Key: "k", Value: "secret"}}, Hits: 1}})
		}
		same(t, "refusals of another value", len(l.CustomerService().Search(t.Context(), customers.Search{Values: []uint64{l.CustomerService().Value("k", "other")}})), 0)
		found := l.CustomerService().Search(t.Context(), customers.Search{Values: []uint64{l.CustomerService().Value("k", "secret")}})
		if len(found) != 1 {
			t.Fatal(found)
		}
		same(t, "refusal", found[0], customers.Refusal{Reason: limiter.ReasonBucket, Bucket: "shop k", Count: 1, First: limitertest.Noon, Last: limitertest.Noon, RetryAfter: 1800})
	})
}

func TestExplainingAnEarlierRefusalRefillsNothing(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 5, window: 2s, flags: {PRO: {limit: 10, window: 1d}}"))
		s.Ask("posts", "acme", `"cost":5`)
		s.Ask("posts", "acme", `"cost":1`) // is refused
		s.Ask("posts", "acme", `"cost":0,`+asPro)
		refusals := 0
		for _, l := range s.Limiters {
			refusals += len(l.CustomerService().Search(t.Context(), customers.Search{Bucket: "posts"}))
		}
		same(t, "refusals", refusals, 1)
		s.Clock.Advance(time.Minute)
		same(t, "spent", limitertest.Spent(s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]), 10)
	})
}

// An unlimited plan and a plan of 0 both have a rule with the limit 0, like the ban.
func TestRefusalOfALiftedBanHasNoWait(t *testing.T) {
	for _, fields := range []string{"window: 1h, flags: {ALL: unlimited}", "period: month, flags: {NONE: 0}"} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts("limit: 10, " + fields))
			s.Set(limiter.Override{Limits: amounts{"posts": 0}, Until: s.Clock.Now().Add(time.Minute)})
			s.Ask("posts", "acme", "")
			s.Clock.Advance(2 * time.Minute)
			var waits []float64
			for _, l := range s.Limiters {
				for _, r := range l.CustomerService().Search(t.Context(), customers.Search{Bucket: "posts"}) {
					waits = append(waits, r.RetryAfter)
				}
			}
			same(t, fields, fmt.Sprint(waits), "[0]")
		})
	}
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

func TestShadowRefusalBelongsToAParamOnlyIfItsCountDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rules = "version: 1\nbuckets: {'a::org': {limit: 1, fixed: 1h, enforce: false}}\n" +
			"routes: {GET /all: ['a::org'], GET /:org: ['a::org']}"
		l, _, _ := limitertest.Start(t, rules, "n1")
		for _, route := range []string{"GET /all", "GET /all", "GET /:org", "GET /:org"} {
			_, err := l.Decide(t.Context(), &policy.Request{
				Route: route, Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "ann"},
			})
			same(t, "error", err, nil)
		}
		acme := l.CustomerService().Value("org", "acme")
		var routes []string
		for _, r := range l.CustomerService().Search(t.Context(), customers.Search{Values: []uint64{acme}, Shadow: true}) {
			routes = append(routes, r.Route)
		}
		same(t, "the routes of acme", fmt.Sprint(routes), "[GET /:org]")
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
