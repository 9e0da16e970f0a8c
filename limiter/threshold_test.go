package limiter_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/effort"
	"weir/tests/kit/limitertest"
)

const budget = "limit: 1000, report: true, notify: [80%, 100%]"

// listen returns a function that lists the events so far as threshold@used, with a letter for each ID.
func listen(s *limitertest.Nodes) func() string {
	var ids, events []string
	s.Notify = func(e limiter.Event) {
		if !slices.Contains(ids, e.ID) {
			ids = append(ids, e.ID)
		}
		events = append(events, fmt.Sprintf("%d@%d%c", e.Threshold, e.Used, 'a'+slices.Index(ids, e.ID)))
	}
	return func() string { return strings.Join(events, " ") }
}

// play makes a request of acme for each word of a script: a cost to take, +cost to charge, -cost to refund, ?cost to peek,
// or reset. After =limit, requests bring that limit.
func play(s *limitertest.Nodes, script string) {
	limit := "1000"
	for word := range strings.FieldsSeq(script) {
		action, cost := map[byte]string{'+': "charge", '-': "refund", '?': "peek"}[word[0]], strings.TrimLeft(word, "+-?")
		switch {
		case word[0] == '=':
			limit = word[1:]
			continue
		case word == "reset":
			action, cost = word, "0"
		}
		s.Decide("monthly", "acme", fmt.Sprintf(`"action":%q,"cost":%s,"limits":{"monthly":%s}`, action, cost, limit))
	}
}

func TestRuleOfNotices(t *testing.T) {
	effort.Long(t)
	for _, c := range []struct{ name, script, want string }{
		{"the first refusal is 100%", "300 300 300 300 300 300 100", "80@900a 100@900b"},
		{"a ban or an impossible cost is not", "500 1001 ?600 =0 1", ""},
		{"an early refusal leaves one for the end", "400 700 10 700 10 700 580 1", "100@400a 80@1000b 100@1000c"},
		{"a lowered limit", "700 =800 ?1 1 1 =600 1 1", "80@701a 100@702b"},
		{"a new limit repeats nothing", "900 =1100 1 =950 1 =1100 198", "80@900a 100@1100b"},
		{"a new limit is reached anew", "1000 =5000 1000 =2400 1", "80@1000a 100@1000b 80@2001c"},
		{"limits that alternate", "900 =5000 1 =1000 1 =5000 1 =1000 1", "80@900a"},
		{"an estimate", "1000 -950 750 +200", "80@1000a 100@1000b 80@800c 100@1000d"},
		{"a reset", "800 reset 800", "80@800a 80@800b"},
		{"a count that hovers", "800 -159 1 158 -159 159", "80@800a"},
		{"a count a fifth below", "800 -160 160", "80@800a 80@800b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, mode := range []string{"", "mode: all"} {
				withQuota(t, mode, budget, func(t *testing.T, s *limitertest.Nodes) {
					events := listen(s)
					play(s, c.script)
					same(t, "events "+mode, events(), c.want)
				})
			}
		})
	}
}

func TestBatchNotifiesAsItsRequestsWould(t *testing.T) {
	withQuota(t, "", budget, func(t *testing.T, s *limitertest.Nodes) {
		events := listen(s)
		var b limiter.Batch
		for _, step := range []struct {
			action string
			cost   int64
		}{{"take", 800}, {"take", 1}, {"refund", 700}, {"take", 1}, {"take", 800}, {"take", 100}, {"take", 100}} {
			b.Add(&policy.Request{Route: "GET /open", Params: policy.Params{"org": "acme"}, Action: step.action, Cost: &step.cost})
		}
		s.Next().DecideBatch(t.Context(), &b)
		var effects [][]string
		for _, item := range b.Items() {
			effects = append(effects, item.Decision.Effects)
		}
		same(t, "effects", fmt.Sprint(effects), "[[notify:monthly:80] [] [] [] [notify:monthly:80] [notify:monthly:100] []]")
		play(s, "100 1")
		same(t, "events", events(), "80@800a 80@902b 100@902c")
	})
}

func TestThresholdsCostNoFurtherRoundTrip(t *testing.T) {
	groups := func(mode, quota string) (sent []int64) {
		withQuota(t, mode, quota, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit("version: 1\n" + mode + "\nbuckets: {monthly: {period: month, counts: cost, key: [params.org], " + quota + "}, " +
				"all: {limit: 1000, window: 1h, key: []}}\nroutes: {GET /open: [all, monthly]}")
			total := func() (n int64) {
				for _, c := range s.Clusters {
					n += c.Stats().Local.Load() + c.Stats().Forwarded.Load()
				}
				return n
			}
			for _, cost := range []int64{1, 850, 140} { // far below, above 80%, and then at the limit
				batch(s, "GET /open", nil, cost, 5)
				time.Sleep(time.Second)
				before := total()
				for range s.Limiters {
					batch(s, "GET /open", nil, 1)
				}
				sent = append(sent, total()-before)
			}
		})
		return sent
	}
	for _, mode := range []string{"", "mode: all"} {
		for _, quota := range []string{"limit: 1000", "limit: 1000, enforce: false"} {
			same(t, mode+" "+quota, fmt.Sprint(groups(mode, quota+", notify: [80%, 100%]")), fmt.Sprint(groups(mode, quota)))
		}
	}
}

func TestOneRequestReachesEachThreshold(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		var events []limiter.Event
		s.Notify = func(e limiter.Event) { events = append(events, e) }
		effects := func(fields string) string { return fmt.Sprint(s.Decide("monthly", "acme", fields).Effects) }
		same(t, "below", effects(`"cost":79`), "[]")
		same(t, "peek and refusal", effects(`"action":"peek"`)+effects(`"cost":101`), "[][]")
		same(t, "reached", effects("")+effects(""), "[notify:monthly:80][]")
		same(t, "refund", effects(`"action":"refund","cost":20`), "[]")
		same(t, "both", effects(`"action":"charge","cost":50`), "[notify:monthly:80 notify:monthly:100]")
		s.Set(limiter.Override{Extra: amounts{"monthly": 100}})
		same(t, "of a new limit", effects(`"cost":49`), "[notify:monthly:80]")
		text, _ := json.Marshal(events[2])
		same(t, "event", string(text), `{"bucket":"monthly","key":{"org":"acme"},"threshold":100,"used":111,"limit":100,"ends":"2026-02-01T00:00:00Z"}`)
		var firsts []int
		for _, e := range events {
			firsts = append(firsts, slices.IndexFunc(events, func(other limiter.Event) bool { return other.ID == e.ID }))
		}
		same(t, "IDs", fmt.Sprint(firsts), "[0 1 2 3]")
	})
}

func TestDebtIsShownBesideAQuotaWithNotices(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(`
version: 1
buckets:
  posts: {limit: 4, window: 2h, counts: cost, key: [params.org], flags: {PRO: {limit: 4, window: 1h}}}
  quota: {limit: 100, period: day, counts: cost, key: [params.org], notify: [80%]}`)
		s.Ask("posts", "acme", `"cost":4,`+asPro)
		_, decisions := list(s, `"buckets":["posts","quota"],"action":"charge","cost":3`)
		same(t, "debt", decisions[0].Results[0].Debt, 3)
	})
}

func TestNoticeOfAVisitorNamesNoOrganisation(t *testing.T) {
	const bucket = "  seats: {limit: 1, period: month, key: [params.org, caller], report: true, notify: [100%]}"
	limitertest.WithBuckets(t, bucket, func(t *testing.T, s *limitertest.Nodes) {
		var keys []map[string]string
		s.Notify = func(e limiter.Event) { keys = append(keys, e.Key) }
		s.Take(1, "seats", "acme", `"caller":{"ip":"203.0.113.7"}`)
		s.Take(1, "seats", "acme", `"caller":{"account":"7"}`)
		same(t, "keys", fmt.Sprint(keys), "[map[] map[account:7 credential:session org:acme]]")
	})
}
