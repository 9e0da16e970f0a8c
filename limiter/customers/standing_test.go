package customers_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestStandingsSayWhereLimitsComeFrom(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.On("01-20")
		s.Ask("monthly", "acme", `"cost":1000,"billing_day":15,"caller":{"flags":["PRO"]}`)
		s.Ask("plain", "acme", `"cost":100,"billing_day":15`)
		s.Ask("seats", "acme", `"caller":{"account":"ann","credential":"bot"}`)
		s.Set(limiter.Override{Name: "launch", Extra: amounts{"monthly": 250}, Until: s.Clock.Now().Add(time.Hour)})
		describe := func(subject limiter.Subject) string {
			all, err := s.Next().Standings(t.Context(), subject)
			var rows []string
			for _, x := range all {
				source, _ := json.Marshal(x.Source)
				rows = append(rows, fmt.Sprintf("%s %d/%d %s %v %t %s", x.Bucket, x.Used, x.Limit, x.Ends.Format("01-02"), x.RetryAfter, x.Assumed, source))
			}
			return strings.Join(append(rows, fmt.Sprint(err)), "\n")
		}
		const ordinary = `{"from":"policy","base":100,"extras":null}`
		same(t, "acme", describe(acme), `plain 100/100 02-15 2.2464e+06 true `+ordinary+`
monthly 1000/1250 02-15 0 false {"from":"flag","flag":"PRO","base":1000,"extras":[{"name":"launch","extra":250,"until":"2026-01-20T01:00:00Z"}]}
seats 1/10 02-01 0 false {"from":"policy","base":10,"extras":null}
daily 0/100 01-21 0 true `+ordinary+"\n<nil>")
		same(t, "ann", describe(limiter.Subject{Value: "ann"}), `seats 1/10 02-01 0 false {"from":"policy","base":10,"extras":null}
user 0/2 01-01 0 true {"from":"policy","base":2,"extras":null}
<nil>`)
		same(t, "found", fmt.Sprint(s.Next().Customers("A", 5)), "[org=acme account ann]")
	})
}

var modelM = limiter.Subject{Param: "model", Value: "m"}

// withModels runs f on three nodes. The organisations 1 to 1,200 have used as many tokens of the model m, and the
// first has made one call.
func withModels(t *testing.T, f func(*testing.T, *limitertest.Nodes)) {
	limitertest.WithBuckets(t, `
  tokens: {limit: 2000, period: month, counts: cost, key: [params.org, params.model], report: true}
  calls: {limit: 2000, period: month, counts: cost, key: [params.org, params.model], report: true}`, func(t *testing.T, s *limitertest.Nodes) {
		var b limiter.Batch
		add := func(bucket string, org int64) {
			b.Add(&policy.Request{Buckets: []string{bucket}, Params: policy.Params{"org": fmt.Sprint(org), "model": "m"}, Cost: &org})
		}
		add("calls", 1)
		for org := range int64(1200) {
			add("tokens", org+1)
		}
		s.Next().DecideBatch(t.Context(), &b)
		f(t, s)
	})
}

func TestStandingsKeepTheFullestAndCountTheOthers(t *testing.T) {
	withModels(t, func(t *testing.T, s *limitertest.Nodes) {
		for bucket, want := range map[string]string{
			"":       "200 from 1200 to 1001, and 1001 more",
			"tokens": "200 from 1200 to 1001, and 1000 more",
			"calls":  "1 from 1 to 1, and 0 more",
		} {
			found, err := s.Next().Examine(t.Context(), limiter.Question{Bucket: bucket, Subjects: []limiter.Subject{modelM}})
			list, omitted := found.Limits, found.Omitted
			same(t, "error", err, nil)
			same(t, "in "+bucket, fmt.Sprintf("%d from %d to %d, and %d more", len(list), list[0].Used, list[len(list)-1].Used, omitted), want)
		}
	})
}

func TestReadersStopWithTheirContext(t *testing.T) {
	withModels(t, func(t *testing.T, s *limitertest.Nodes) {
		l, stats := s.Limiters[0], s.Clusters[0].Stats()
		s.Clusters[0].FlushNotes(t.Context())
		before := stats.Local.Load() + stats.Forwarded.Load()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		_, err := l.Standings(ctx, modelM)
		same(t, "why", err, context.Canceled)
		_, err = l.Usage(ctx, limiter.UsageQuery{})
		same(t, "usage", err, context.Canceled)
		e, err := l.PreviewOverrides(ctx, limiter.Override{Subject: modelM, Limits: amounts{"tokens": 1}})
		same(t, "error", err, nil)
		same(t, "preview", fmt.Sprint(e.Incomplete, e.Customer.Unknown, e.Customer.Unseen), "[the node ran out of time before it had read all counts] true false")
		same(t, "groups read", stats.Local.Load()+stats.Forwarded.Load()-before, 0)
	})
}

// The spent share lies in the window of the former plan until a request moves it.
func TestLimitHasTheShareOfEachFormerPlan(t *testing.T) {
	const rules = "  b: {limit: 2, window: 1h, key: [params.org], flags: {PRO: {limit: 2, window: 2h}, TEAM: {limit: 2, window: 3h}}}"
	plans := [][]string{{}, {"PRO"}, {"TEAM"}}
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		for _, from := range plans {
			for _, to := range plans {
				org := limitertest.Org(fmt.Sprint(from, to))
				s.Set(limiter.Override{Subject: org, Flags: from})
				s.Take(2, "b", org.Value, "")
				s.Set(limiter.Override{Subject: org, Flags: to})
				limits, err := s.Next().Standings(t.Context(), org)
				same(t, "error", err, nil)
				same(t, "used after "+org.Value, limits[0].Used, 2)
				same(t, "allowed after "+org.Value, s.Take(1, "b", org.Value, ""), 0)
			}
		}
	})
}

func unexamined(s *limitertest.Nodes, subjects ...limiter.Subject) string {
	s.T.Helper()
	found, err := s.Next().Examine(s.T.Context(), limiter.Question{Subjects: subjects})
	same(s.T, "error", err, nil)
	return strings.Join(slices.DeleteFunc(found.Unexamined, func(name string) bool { return name == "shop k" }), " ") // a rule for Envoy
}

// A ban leaves no name, so a search of the names cannot show it.
func TestReportedBucketWithoutACountIsNotExamined(t *testing.T) {
	withModels(t, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Limits: amounts{"tokens": 0}})
		same(t, "a banned organisation", unexamined(s, acme), "tokens calls")
		same(t, "one with a count in tokens", unexamined(s, limitertest.Org("2")), "calls")
		same(t, "a model whose count in calls is left out", unexamined(s, modelM), "")
		same(t, "a value that no request can have", unexamined(s, limitertest.Org(strings.Repeat("x", 300))), "tokens calls")
	})
}

func TestReportedBucketIsNotExaminedWhileNamesAreFull(t *testing.T) {
	limitertest.WithPlans(t, 200, func(t *testing.T, s *limitertest.Nodes) {
		s.Ask("seats", "acme", `"caller":{"account":"ann"}`)
		same(t, "before a flood", unexamined(s, acme), "user")
		for i := 0; !s.Limiters[0].NamesAreFull() && i < 1000; i++ {
			s.Ask("seats", fmt.Sprint(i), `"caller":{"account":"bob"}`)
			for _, c := range s.Clusters {
				c.FlushNotes(t.Context())
			}
		}
		same(t, "after it", unexamined(s, acme), "seats user")
	})
}
