package preview_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/records/override"
	"weir/leaky"
	"weir/limiter"
	"weir/tests/kit/effort"
	"weir/tests/kit/limitertest"

	"weir/internal/overview"
	"weir/limiter/customers/preview"
	"weir/policy"
)

// takeWith sends one request with these params.
func takeWith(s *limitertest.Nodes, bucket, params, fields string) {
	s.T.Helper()
	var request policy.Request
	same(s.T, "error", json.Unmarshal(fmt.Appendf(nil, `{"buckets":[%q],"params":{%s}%s}`, bucket, params, fields), &request), nil)
	_, err := s.Next().Decide(s.T.Context(), &request)
	same(s.T, "error", err, nil)
}

func previewPolicy(s *limitertest.Nodes, buckets string) *preview.Effect {
	return s.Next().CustomerService().Previewer.OfPolicy(s.T.Context(), limitertest.Parse(s.T, "version: 1\nbuckets:\n"+buckets))
}

// changesOf returns the changes of an effect, such as "m org:acme 5: 10 to 5!". The mark means that a limit refuses.
func changesOf(e *preview.Effect) string {
	state := func(s preview.State) string { return s.String() + map[bool]string{true: "!"}[s.Refuses] }
	var rows []string
	for _, c := range e.Changes {
		used := map[bool]string{true: "?", false: "-"}[c.Unknown]
		if c.Used != nil {
			used = fmt.Sprint(*c.Used)
		}
		rows = append(rows, fmt.Sprintf("%s %s %s: %s to %s", c.Bucket, strings.Trim(fmt.Sprint(c.Key)[3:], "[]"), used, state(c.Before), state(c.After)))
	}
	return strings.Join(rows, "; ")
}

// spanOf has a field of a policy for each way to choose a kind.
var spanOf = map[leaky.Fields][]string{
	leaky.FieldWindow:  {"window: 1h", "window: 1h, counts: cost", "window: 1h, burst: 3"},
	leaky.FieldPeriod:  {"period: month", "period: month, report: true"},
	leaky.FieldHold:    {"hold: 1h"},
	leaky.FieldFixed:   {"fixed: 1h"},
	leaky.FieldRolling: {"rolling: 1h"},
}

func eachSpan(t *testing.T, f func(t *testing.T, span string)) {
	for field := range leaky.ChoosingFields.Each() {
		if len(spanOf[field]) == 0 {
			t.Errorf("spanOf lacks %s", field)
		}
		for _, span := range spanOf[field] {
			t.Run(span, func(t *testing.T) { f(t, span) })
		}
	}
}

// Each change is foreseen, then made, and then a request shows whether the preview was right.
func TestPreviewOfAnOverrideForetellsTheNextRequest(t *testing.T) {
	effort.Long(t)
	changes := []limiter.Override{
		{Limits: amounts{"b": 2}}, {Limits: amounts{"b": 4}}, {Limits: amounts{"b": 0}}, {Extra: amounts{"b": 6}},
		{Flags: []string{"PRO"}}, {Flags: []string{"ALL"}}, {Flags: []string{}},
	}
	eachSpan(t, func(t *testing.T, span string) {
		limitertest.WithBuckets(t, "  b: {limit: 6, "+span+", key: [params.org], flags: {PRO: 12, ALL: unlimited}}", func(t *testing.T, s *limitertest.Nodes) {
			turned := 0
			for _, spent := range []int{2, 6} {
				for i, first := range changes {
					for j, second := range changes {
						name := fmt.Sprint(spent, "-", i, "-", j)
						first.Subject, second.Subject = limitertest.Org(name), limitertest.Org(name)
						s.Take(spent, "b", name, "")
						s.Set(first)
						d := s.Decide("b", name, `"action":"peek"`)
						e := s.Preview(second)
						s.Set(second)
						was, is := !d.Allowed(), s.Take(1, "b", name, "") == 0
						same(t, override.Summarize(&first, nil)+" to "+override.Summarize(&second, nil)+" after "+name,
							fmt.Sprint(e.Customer.Refused, e.LockedOut == 1, e.Freed == 1), fmt.Sprint(is, is && !was, was && !is))
						turned += e.LockedOut + e.Freed
					}
				}
			}
			if turned < 24 {
				t.Errorf("only %d changes have locked out or freed", turned)
			}
		})
	})
}

func TestPreviewOfAPolicyForetellsTheNextRequest(t *testing.T) {
	effort.Long(t)
	eachSpan(t, func(t *testing.T, span string) {
		bucket := func(fields string) string { return "  b: {" + span + ", key: [params.org], " + fields + "}" }
		edits := []string{
			bucket("limit: 6, flags: {PRO: 6}"), bucket("limit: 6, flags: {PRO: 3}"), bucket("limit: 6, flags: {PRO: 12}"),
			bucket("limit: 6, flags: {PRO: unlimited}"), bucket("limit: 6, flags: {PRO: 0}"), bucket("limit: 4, flags: {TEAM: 12}"),
			bucket("limit: 6, flags: {PRO: 3}, enforce: false"), bucket("limit: 6, flags: {PRO: 3}"),
			strings.Replace(bucket("limit: 6, flags: {PRO: 6}"), "1h", "2h", 1),
			"  b: {limit: 6, fixed: 3h, key: [params.org], flags: {PRO: 6}}",
		}
		limitertest.WithBuckets(t, edits[0], func(t *testing.T, s *limitertest.Nodes) {
			for i, edit := range edits[1:] {
				var orgs []string
				for _, spent := range []int{0, 2, 4, 12} {
					orgs = append(orgs, fmt.Sprint(i, "-", spent))
					if _, err := s.Next().SetOverrides(t.Context(), "anna", limiter.Override{Subject: limitertest.Org(orgs[len(orgs)-1]), Flags: []string{"PRO"}}); err != nil {
						s.Set(limiter.Override{Subject: limitertest.Org(orgs[len(orgs)-1]), Flags: []string{"TEAM"}})
					}
					s.Take(spent, "b", orgs[len(orgs)-1], "")
				}
				refused := func() (list []bool) {
					for _, name := range orgs {
						list = append(list, !new(s.Decide("b", name, `"action":"peek"`)).Allowed())
					}
					return list
				}
				before, e := refused(), previewPolicy(s, edit)
				same(t, "the preview changes nothing", fmt.Sprint(refused()), fmt.Sprint(before))
				for _, l := range s.Limiters {
					l.SetPolicy(limitertest.Parse(t, "version: 1\nbuckets:\n"+edit))
				}
				var lockedOut, freed int
				for n, is := range refused() {
					if is && !before[n] {
						lockedOut++
					} else if !is && before[n] {
						freed++
					}
				}
				same(t, edits[i]+" to "+edit, fmt.Sprint(e.LockedOut, e.Freed), fmt.Sprint(lockedOut, freed))
				for _, name := range orgs {
					s.Decide("b", name, `"action":"reset"`)
					s.Next().RemoveOverride(t.Context(), "anna", limitertest.Org(name), "")
				}
				s.Clock.Advance(32 * 24 * time.Hour)
			}
		})
	})
}

func TestPreviewKnowsThatAHigherLimitEndsNoBlock(t *testing.T) {
	eachSpan(t, func(t *testing.T, span string) {
		bucket := "  b: {limit: 6, " + span + ", key: [params.org], flags: {ALL: unlimited}, scope: shared"
		limitertest.WithBuckets(t, bucket+", block_for: 2h}", func(t *testing.T, s *limitertest.Nodes) {
			s.Set(limiter.Override{Flags: []string{}})
			s.Take(7, "b", "acme", "")
			topUp := limiter.Override{Subject: acme, Extra: amounts{"b": 60}}
			e := s.Preview(topUp)
			same(t, "a top-up", fmt.Sprint(e.Freed, e.Customer.Refused, e.Changes[0].BlockedUntil.Sub(s.Clock.Now()).Round(time.Minute)), "0 true 2h0m0s")
			same(t, "an unlimited plan", s.Preview(limiter.Override{Subject: acme, Flags: []string{"ALL"}}).Freed, 1)
			s.Set(limiter.Override{Limits: amounts{"b": 0}})
			same(t, "after a ban", s.Preview(topUp).Freed, 0)
			s.Set(limiter.Override{Flags: []string{"ALL"}})
			same(t, "after an unlimited plan", s.Preview(topUp).LockedOut, 1)
			s.Set(topUp)
			same(t, "the next request", s.Take(1, "b", "acme", ""), 0)
			if !strings.Contains(span, "window") { // which keeps the spent share
				same(t, "a policy without blocks", previewPolicy(s, bucket+"}").Freed, 1)
			}
		})
	})
}

// A peek by the rule of another window would move the count to its key.
func TestPreviewOfAnotherWindowRefillsNobody(t *testing.T) {
	limitertest.WithBuckets(t, "  b: {limit: 4, window: 1h, key: [params.org], flags: {PRO: 4}}", func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Flags: []string{"PRO"}})
		s.Take(3, "b", "acme", "")
		e := previewPolicy(s, "  b: {limit: 2, window: 2h, key: [params.org], flags: {PRO: 2}}")
		same(t, "changes", changesOf(e), "b org:acme -: 4 per 1h to 2 per 2h!")
		same(t, "unchecked", fmt.Sprint(e.Unchecked), "[b: the limit goes from 4 per 1h to 2 per 2h, and the bucket is not reported]")
		same(t, "left", s.Take(4, "b", "acme", ""), 1)
	})
}

func TestPreviewOfAPolicyCountsEachCustomerOnce(t *testing.T) {
	const rules = "  a: {limit: %d, period: month, key: [params.org], report: true}\n  b: {limit: %[1]d, period: day, key: [params.org], report: true}"
	limitertest.WithBuckets(t, fmt.Sprintf(rules, 9), func(t *testing.T, s *limitertest.Nodes) {
		for spent := 1; spent <= 9; spent++ {
			s.Take(spent, "a", fmt.Sprint(spent), "")
			s.Take(spent, "b", fmt.Sprint(spent), "")
		}
		s.Take(5, "a", "own", `"limits":{"a":20}`)
		e := previewPolicy(s, fmt.Sprintf(rules, 3))
		same(t, "customers", fmt.Sprint(e.LockedOut, e.Freed, e.IsHarmless(), e.Unchecked), "6 0 false []")
		same(t, "buckets", fmt.Sprint(e.Buckets), "[{a 9 0 6 0} {b 9 0 6 0}]")
		same(t, "the fullest", changesOf(e), "a org:8 8: 9 to 3!; b org:8 8: 9 to 3!; a org:7 7: 9 to 3!; b org:7 7: 9 to 3!; a org:6 6: 9 to 3!")
		e = previewPolicy(s, fmt.Sprintf(rules, 10))
		same(t, "a higher limit", fmt.Sprint(e.LockedOut, e.Freed, e.IsHarmless()), "0 1 true")
		same(t, "exhausted", *s.Next().CustomerService().Previewer.Exhausted(t.Context()), overview.Exhausted{Customers: 1, Of: 10, Complete: true})

		s.Network.Isolate("c")
		e = s.Limiters[0].CustomerService().Previewer.OfPolicy(t.Context(), limitertest.Parse(t, "version: 1\nbuckets:\n"+fmt.Sprintf(rules, 10)))
		same(t, "without a node", fmt.Sprint(len(e.Incomplete), e.IsHarmless()), "2 false") // its counts and its names
		same(t, "a census without a node", s.Limiters[0].CustomerService().Previewer.Exhausted(t.Context()).Complete, false)
	})
}

func TestPreviewNamesWhatItCannotCheck(t *testing.T) {
	const rules = `  r: {limit: 9, period: month, key: [params.org], flags: {PRO: 20}, report: true}
  u: {limit: 9, period: month, key: [params.org], flags: {PRO: 20}}
  c: {limit: 9, period: month, key: [caller], report: true}
  s: {limit: 9, rolling: 1h, key: [ip], enforce: false}
  w: {limit: 60, window: 1m, burst: 10, key: [ip]}
`
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		for edit, want := range map[[2]string]string{
			{"r: {limit: 9", "r: {limit: 8"}:              "",
			{"u: {limit: 9", "u: {limit: 10"}:             "",
			{"u: {limit: 9", "u: {limit: 8"}:              "u: the limit goes from 9 to 8, and the bucket is not reported",
			{"{PRO: 20}}", "{TEAM: 20}}"}:                 "u: the limit of PRO goes from 20 to 9, and the bucket is not reported",
			{"20}, report", "20, TRIAL: 1}, report"}:      "r: the limit of TRIAL goes from 9 to 1, and weir has not noted which requests bring that plan",
			{"c: {limit: 9", "c: {limit: 8"}:              "c: the limit goes from 9 to 8, and callers without an account are not reported",
			{", enforce: false", ""}:                      "s: it becomes enforced, and the bucket is not reported",
			{"s: {limit: 9", "s: {limit: 1"}:              "",
			{"burst: 10", "burst: 5"}:                     "w: the burst of the limit falls from 10 to 5, and the bucket is not reported",
			{"  w:", "  n: {limit: 0, window: 1s}\n  w:"}: "n: it is new, and enforced; try it with enforce: false",
		} {
			e := previewPolicy(s, strings.Replace(rules, edit[0], edit[1], 1))
			same(t, edit[1], strings.Join(e.Unchecked, "; "), want)
			same(t, edit[1]+" is harmless", e.IsHarmless(), want == "")
		}
	})
}

func TestPreviewFindsCountersWithFurtherKeyParts(t *testing.T) {
	const rules = `  r: {limit: 5, period: month, key: [params.org, params.model], report: true}
  u: {limit: 5, period: month, key: [params.org, params.model]}
  c: {limit: 5, period: month, key: [caller]}`
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		for _, params := range []string{`"org":"acme","model":"a"`, `"org":"acme","model":"a"`, `"org":"acme","model":"b"`, `"org":"beta","model":"a"`} {
			takeWith(s, "r", params, "")
		}
		e := s.Preview(limiter.Override{Subject: acme, Limits: amounts{"r": 2, "u": 2}})
		same(t, "changes", changesOf(e), "r model:a org:acme 2: 5 to 2!; r model:b org:acme 1: 5 to 2; u org:acme ?: 5 to 2")
		same(t, "customer", *e.Customer, preview.Customer{Refused: true, Unknown: true})
		same(t, "unchecked", fmt.Sprint(e.Unchecked), "[u: a limit is lowered, and weir cannot list the other parts of the key]")
		same(t, "unseen", s.Preview(limiter.Override{Subject: limitertest.Org("Acme"), Limits: amounts{"r": 2}}).Customer.Unseen, true)

		takeWith(s, "c", "", `,"caller":{"account":"ann","credential":"bot"},"billing_day":15`)
		e = s.Preview(limiter.Override{Subject: limiter.Subject{Value: "ann"}, Limits: amounts{"c": 1}})
		same(t, "an account", changesOf(e), "c account:ann credential:bot 1: 5 to 1!; c account:ann credential:session 0: 5 to 1")
	})
}

// Only reported buckets remember the flags of requests.
func TestPreviewSeesAFlagInACountAboveTheOrdinaryLimit(t *testing.T) {
	limitertest.WithBuckets(t, "  b: {limit: 2, period: month, key: [params.org], flags: {PRO: 9}}", func(t *testing.T, s *limitertest.Nodes) {
		s.Take(3, "b", "acme", `"caller":{"flags":["PRO"]}`)
		s.Take(2, "b", "full", "")
		e := s.Preview(limiter.Override{Subject: acme, Flags: []string{}}, limiter.Override{Subject: limitertest.Org("full"), Flags: []string{}})
		same(t, "changes", changesOf(e), "b org:acme 3: 9 to 2!")
		same(t, "assumed", e.Changes[0].Assumed, true)
	})
}

func TestPeriodEndIsResolvedWhenItIsSet(t *testing.T) {
	const rules = `  m: {limit: 5, period: month, key: [params.org], flags: {PRO: 50}, report: true}
  plain: {limit: 5, period: month, key: [params.org]}
  d: {limit: 5, period: day, key: [params.team], flags: {PRO: 50}}
  w: {limit: 5, period: week, key: [params.team]}
  pair: {limit: 5, period: month, key: [params.shop, params.model], report: true}
  rate: {limit: 5, window: 1s, key: [params.org]}
  user: {limit: 5, window: 1s}`
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		s.On("01-10")
		endOf := func(list ...limiter.Override) string {
			last := &list[len(list)-1]
			last.Name, last.Until = "top-up", limiter.PeriodEnd()
			if _, err := s.Next().SetOverrides(t.Context(), "anna", list...); err != nil {
				return err.Error()
			}
			stored := s.Next().Overrides(last.Subject)
			return stored[slices.IndexFunc(stored, func(o limiter.Override) bool { return o.Name == last.Name })].Until.Format("01-02 15:04")
		}
		topUp := func(s limiter.Subject, bucket string) limiter.Override {
			return limiter.Override{Subject: s, Extra: amounts{bucket: 5}}
		}
		team, shop := limiter.Subject{Param: "team", Value: "a"}, limiter.Subject{Param: "shop", Value: "a"}

		same(t, "a new customer", endOf(topUp(limitertest.Org("new"), "m")), "02-01 00:00")
		s.Take(1, "m", "acme", `"billing_day":15`)
		same(t, "the day of its requests", endOf(topUp(acme, "m")), "01-15 00:00")
		s.Take(1, "plain", "beta", `"billing_day":20`)
		same(t, "the same without a report", endOf(topUp(limitertest.Org("beta"), "plain")), "01-20 00:00")
		same(t, "a new day waits", endOf(limiter.Override{Subject: acme, BillingDay: 25}, topUp(acme, "m")), "01-15 00:00")
		same(t, "or applies at once", endOf(limiter.Override{Subject: limitertest.Org("c"), BillingDay: 25, Zone: "Asia/Tokyo"}, topUp(limitertest.Org("c"), "m")), "01-24 15:00")
		same(t, "a bucket without a period", endOf(topUp(limitertest.Org("new"), "rate")), "02-01 00:00")
		same(t, "the periods of a plan", endOf(limiter.Override{Subject: team, Flags: []string{"PRO"}}), "01-11 00:00")
		same(t, "two buckets", endOf(limiter.Override{Subject: team, Extra: amounts{"d": 1, "w": 1}}),
			"override 0: until: the periods end at different times; instead of period-end, set until to one of these: 2026-01-12T00:00:00Z (w), 2026-01-11T00:00:00Z (d)")
		same(t, "no counter yet", endOf(topUp(shop, "pair")), "02-01 00:00")
		takeWith(s, "pair", `"shop":"a","model":"x"`, `,"billing_day":12`)
		same(t, "one counter", endOf(topUp(shop, "pair")), "01-12 00:00")
		takeWith(s, "pair", `"shop":"a","model":"y"`, "")
		same(t, "two counters", endOf(topUp(shop, "pair")),
			"override 0: until: the periods end at different times; instead of period-end, set until to one of these: 2026-02-01T00:00:00Z (pair), 2026-01-12T00:00:00Z (pair)")
		same(t, "no period", endOf(topUp(limiter.Subject{Value: "ann"}, "user")),
			"override 0: until: no bucket of this customer has a period, so period-end has no meaning; give a time")
		same(t, "an invalid one", endOf(topUp(acme, "n")), `override 0: extra.n: unknown bucket "n"; use m or plain or rate`)

		same(t, "in this period", s.Take(20, "m", "acme", ""), 9)
		s.On("01-15")
		same(t, "in the next", s.Take(20, "m", "acme", ""), 5)
	})
}

func TestPrecedenceSaysWhatOverrulesAnOverride(t *testing.T) {
	const rules = `  m: {limit: 5, period: month, key: [params.org], flags: {PRO: 50}}
  pair: {limit: 5, period: month, key: [params.org, params.model], flags: {PRO: 1000, SMALL: 5}}`
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		marks := func(subject limiter.Subject) string {
			l, list := s.Next(), []string{}
			for _, o := range l.Overrides(subject) {
				for _, mark := range l.CustomerService().Previewer.Precedence(true).Overruled(&o) {
					list = append(list, o.Name+": "+mark)
				}
			}
			return strings.Join(list, "; ")
		}
		set := func(subject limiter.Subject, name string, o limiter.Override) string {
			s.Clock.Advance(time.Minute)
			o.Subject, o.Name = subject, name
			warnings := s.Preview(o).Warnings
			s.Set(o)
			return strings.Join(warnings, "; ")
		}
		pro, tomorrow := []string{"PRO"}, time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
		set(limitertest.Org("a"), "grace", limiter.Override{Flags: pro, BillingDay: 3})
		set(limitertest.Org("a"), "plan", limiter.Override{Flags: pro, BillingDay: 3})
		same(t, "equal values", marks(limitertest.Org("a")), "")
		set(limitertest.Org("a"), "plan", limiter.Override{Flags: []string{}, BillingDay: 4})
		same(t, "later values", marks(limitertest.Org("a")), `grace: flags, by the override "plan"; grace: billing_day, by the override "plan"`)
		set(limitertest.Org("b"), "", limiter.Override{Limits: amounts{"m": 8}})
		set(limitertest.Org("b"), "plan", limiter.Override{Flags: pro})
		same(t, "an older limit", marks(limitertest.Org("b")), "plan: flags in m, by the limit of the override without a name")
		set(limitertest.Org("b"), "plan", limiter.Override{Extra: amounts{"m": 1}})
		set(limitertest.Org("b"), "ban", limiter.Override{Limits: amounts{"m": 0}, Until: tomorrow})
		const ban = `the override "ban" until 2026-01-02 00:00 UTC`
		same(t, "a ban", marks(limitertest.Org("b")), ": limits.m, by "+ban+"; plan: extra.m, by the ban of "+ban)
		set(limitertest.Org("a"), limiter.BlockName, limiter.Override{Blocked: true, Until: tomorrow})
		const block = "all limits, by the block until 2026-01-02 00:00 UTC"
		same(t, "a block", marks(limitertest.Org("a")), "grace: "+block+"; plan: "+block)

		large := limiter.Subject{Param: "model", Value: "large"}
		const warning = "overrides of model and org both set flags in pair. The later one wins, so equal customers can get different limits; " +
			"set them for one part of the key only"
		same(t, "one part", set(limitertest.Org("early"), "plan", limiter.Override{Flags: pro}), "")
		same(t, "another part", set(large, "size", limiter.Override{Flags: []string{"SMALL"}}), warning)
		same(t, "the first again", set(limitertest.Org("late"), "plan", limiter.Override{Flags: pro}), warning)
		same(t, "an equal plan", set(limitertest.Org("small"), "plan", limiter.Override{Flags: []string{"SMALL"}}), "")
		same(t, "the earlier", marks(limitertest.Org("early")), `plan: flags in pair, by the override "size" of model=large, where a request has both`)
		same(t, "the middle", marks(large), `size: flags in pair, by the override "plan" of org=late, where a request has both`)
		same(t, "the later", marks(limitertest.Org("late")), "")
		same(t, "a limit", set(large, "size", limiter.Override{Limits: amounts{"pair": 7}}), "in pair, a limit for model overrules the plans that overrides of org set")
		same(t, "under a limit", marks(limitertest.Org("late")), `plan: flags in pair, by the limit of the override "size" of model=large, where a request has both`)
	})
}

func TestInertOverridesAreCountedAfterEachChange(t *testing.T) {
	const rules = "  m: {limit: 5, period: month, key: [params.org], flags: {%s: 50}}"
	limitertest.WithBuckets(t, fmt.Sprintf(rules, "PRO"), func(t *testing.T, s *limitertest.Nodes) {
		renamed, other := s.Limiters[0], s.Limiters[1]
		set := func(name string, until time.Time) {
			_, err := other.SetOverrides(t.Context(), "anna", limiter.Override{Subject: limitertest.Org(name), Flags: []string{"PRO"}, Until: until})
			same(t, "error", err, nil)
		}
		inert := func() int { return renamed.CustomerService().Previewer.Inert().Count }
		renamed.SetPolicy(limitertest.Parse(t, "version: 1\nbuckets:\n"+fmt.Sprintf(rules, "TEAM")))
		same(t, "without overrides", inert(), 0)
		set("a", time.Time{})
		set("b", s.Clock.Now().Add(time.Hour))
		same(t, "set through another node", inert(), 2)
		same(t, "which can apply them", other.CustomerService().Previewer.Inert().Count, 0)
		same(t, "in a preview", fmt.Sprint(*other.CustomerService().Previewer.OfPolicy(t.Context(), renamed.Policy()).Inert),
			`{2 [{override of org=a flags: no bucket with params.org in its key has the plan "PRO"; use TEAM} `+
				`{override of org=b flags: no bucket with params.org in its key has the plan "PRO"; use TEAM}]}`)
		same(t, "they are no news", renamed.CustomerService().Previewer.OfPolicy(t.Context(), limitertest.Parse(t, "version: 1\nbuckets:\n"+fmt.Sprintf(rules, "BIG"))).Inert, nil)
		s.On("01-02")
		same(t, "after an end", inert(), 1)
		renamed.SetPolicy(other.Policy())
		same(t, "with the old name", inert(), 0)
	})
}

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

var acme = limitertest.Org("acme")

type amounts = map[string]int64

func TestOverrideNamesTheBucketsThatItsPlanDoesNotReach(t *testing.T) {
	const rules = `
  monthly: {limit: 100, period: month, key: [params.org], flags: {PRO: 1000, TEAM: 500, TRIAL: 200}}
  key_rate: {limit: 5, window: 1s, key: [account], flags: {PRO: 50, TEAM: 20}}
  uploads: {limit: 5, window: 1s, flags: {TEAM: 20}}
  seats: {limit: 5, window: 1s, key: [params.org, account], flags: {PRO: 50}}`
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		const remedy = "; send the plan with each request, or add params.org to the key"
		for plans, want := range map[string]string{
			"PRO":   "the plan does not apply in key_rate, whose key lacks params.org" + remedy,
			"TEAM":  "the plan does not apply in key_rate and uploads, whose keys lack params.org" + remedy,
			"TRIAL": "",
			"":      "",
		} {
			o := limiter.Override{Subject: limitertest.Org("acme"), Flags: strings.Fields(plans)}
			same(t, plans, strings.Join(s.Preview(o).Warnings, "\n"), want)
			other := o
			other.Subject = limitertest.Org("globex")
			same(t, plans+" in a list", strings.Join(s.Preview(o, other).Warnings, "\n"), want)
		}
		ann := limiter.Override{Subject: limiter.Subject{Value: "ann"}, Flags: []string{"PRO"}}
		same(t, "an account", strings.Join(s.Preview(ann).Warnings, "\n"),
			"the plan does not apply in monthly, whose key lacks account; send the plan with each request, or add account to the key")
	})
}
