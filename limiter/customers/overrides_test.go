package customers_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/records/override"
	"weir/limiter"
	"weir/tests/kit/limitertest"
)

const sales = `
version: 1
global: {limit: 50, window: 1s, flags: {BOT: 100}}
bypass_flag: STAFF
buckets:
  monthly: {limit: 5000, period: month, key: [params.org], flags: {PRO: 50000}}
  running: {limit: 2, hold: 1m, key: [params.org]}
  hourly: {limit: 9, period: 1h, key: [params.team]}
  user: {limit: 10, window: 1m}
  orders::shop: {limit: 10, window: 1m}
`

// summaries describes the overrides of acme, the latest last.
func summaries(l *limiter.Limiter) string {
	var all []string
	for _, o := range l.Overrides(acme) {
		all = append(all, fmt.Sprintf("%s: %s by %s", o.Name, override.Summarize(&o, nil), o.By))
	}
	return strings.Join(all, "; ")
}

func TestInvalidOverrideChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, sales, "n1")
		account, team, pro := limiter.Subject{Value: "1"}, limiter.Subject{Param: "team", Value: "a"}, []string{"PRO"}
		for want, o := range map[string]limiter.Override{
			`limits.montly: unknown bucket "montly"; did you mean "monthly"?`:                                              {Subject: acme, Limits: amounts{"montly": 1}},
			`extra.user: the bucket "user" does not count by params.org; name the customer by account, as in --account ID`: {Subject: acme, Extra: amounts{"user": 1}},
			`flags: no bucket with params.org in its key has the plan "pro"; did you mean "PRO"?`:                          {Subject: acme, Flags: []string{"pro"}},
			`flags: no bucket with account in its key has the plan "PRO"; use BOT`:                                         {Subject: account, Flags: pro},
			`params.orgs: no bucket counts by params.orgs; did you mean "params.org"?`:                                     {Subject: limiter.Subject{Param: "orgs", Value: "a"}, Flags: pro},

			`flags: "STAFF" is the bypass flag, which only a request can bring; set high limits instead`: {Subject: account, Flags: []string{"STAFF"}},
			`zone: unknown time zone "Berlin"; write an IANA name such as America/Los_Angeles`:           {Subject: acme, Zone: "Berlin"},
			"params.org: it has a space or an invisible character at one end, or a control character":    {Subject: limiter.Subject{Param: "org", Value: "acme\u200b"}, Flags: pro},
			": the override changes nothing; give flags, limits, extra, a billing day or a zone":         {Subject: acme},

			"limits.running: 1001 is not between 0 and 1000":                                {Subject: acme, Limits: amounts{"running": 1001}},
			"extra.monthly: -1 is not between 0 and 50000000000":                            {Subject: acme, Extra: amounts{"monthly": -1}},
			"limits.global: 4294967296 is not between 0 and 4294967295":                     {Subject: account, Limits: amounts{"global": 1 << 32}},
			"billing_day: 32 is not between 1 and 31":                                       {Subject: acme, BillingDay: 32},
			"billing_day: no bucket with params.team in its key has the period month":       {Subject: team, BillingDay: 2},
			"zone: no bucket with params.team in its key has a period with a zone":          {Subject: team, Zone: "Asia/Tokyo"},
			"until: 2026-01-01T12:00:00Z is in the past; it is 2026-01-01T12:00:00Z now":    {Subject: acme, Flags: pro, Until: limitertest.Noon},
			"until: after the year 2200; leave it out if the override never ends":           {Subject: acme, Flags: pro, Until: limitertest.Noon.AddDate(7000, 0, 0)},
			"account: an empty value":                                                       {Flags: pro},
			"name: it is not UTF-8, or contains the character 0":                            {Subject: acme, Name: "a\x00", Flags: pro},
			"reason: 257 bytes, at most 256":                                                {Subject: acme, Flags: pro, Reason: strings.Repeat("x", 257)},
			`name: a block has the name "block", and no other override does`:                {Subject: acme, Name: limiter.BlockName, Flags: pro},
			"blocked: a block has a param and an end, and changes nothing else":             {Subject: acme, Name: limiter.BlockName, Blocked: true},
			"name: the list has this subject and name twice; give one of them another name": {Subject: acme, Name: "first", BillingDay: 1},
		} {
			_, err := l.SetOverrides(t.Context(), "anna", limiter.Override{Subject: acme, Name: "first", Flags: pro}, o)
			if fmt.Sprint(err) != "override 1: "+want || summaries(l) != "" {
				t.Errorf("%v, and %q is set; want %s", err, summaries(l), want)
			}
		}
		if _, err := l.CheckOverrides(t.Context(), limiter.Override{Subject: limiter.Subject{Param: "shop", Value: "7"}, Limits: amounts{"orders::shop": 1}}); err != nil {
			t.Errorf("a placeholder: %v", err)
		}
	})
}

func TestRepeatedOverrideKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, sales, "n1")
		for _, step := range []struct {
			by, name string
			limit    int64
			want     string
		}{
			{"billing", "plan", 10, "1 0 0 plan: monthly = 10 by billing"},
			{"anna", "fix", 20, "1 0 0 plan: monthly = 10 by billing; fix: monthly = 20 by anna"},
			{"cron", "plan", 10, "0 0 1 plan: monthly = 10 by billing; fix: monthly = 20 by anna"},
			{"cron", "plan", 30, "0 1 0 fix: monthly = 20 by anna; plan: monthly = 30 by cron"},
		} {
			set, err := l.SetOverrides(t.Context(), step.by, limiter.Override{Subject: acme, Name: step.name, Limits: amounts{"monthly": step.limit}})
			if got := fmt.Sprint(set.Added, set.Changed, set.Unchanged, " ", summaries(l)); got != step.want || err != nil {
				t.Errorf("%s, %v; want %s", got, err, step.want)
			}
		}
	})
}

func TestSubjectWithTheMostOverridesCanBeBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, sales, "n1")
		var list []limiter.Override
		for i := range 16 + 1 {
			list = append(list, limiter.Override{Subject: acme, Name: strconv.Itoa(i), Extra: amounts{"monthly": 1}})
		}
		block := limiter.Override{Subject: acme, Name: limiter.BlockName, Blocked: true, Until: limitertest.Noon.Add(time.Hour)}
		const tooMany = ": name: a subject has at most 16 overrides; remove or replace one"
		for _, step := range []struct {
			list []limiter.Override
			want string
		}{{list, "override 16" + tooMany}, {list[:16], "<nil>"}, {list[16:], "override 0" + tooMany}, {[]limiter.Override{list[0], block}, "<nil>"}} {
			if _, err := l.SetOverrides(t.Context(), "anna", step.list...); fmt.Sprint(err) != step.want {
				t.Errorf("%v, want %s", err, step.want)
			}
		}
	})
}

func TestOverrideWithTheSameTermsKeepsItsPlace(t *testing.T) {
	const rules = "  monthly: {limit: 1, period: month, key: [params.org], flags: {A: 2, B: 3, PRO: 50}, report: true}"
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Name: "plan", Flags: []string{"A", "B"}, Reason: "event 1"})
		s.Set(limiter.Override{Name: "paid", Flags: []string{"PRO"}, Until: limiter.PeriodEnd()})
		s.Take(10, "monthly", "acme", "")
		first := s.Next().Overrides(acme)[0].At
		s.On("01-02")
		set := func(reason string, flags ...string) {
			t.Helper()
			o := limiter.Override{Subject: acme, Name: "plan", Flags: flags, Reason: reason}
			e := s.Preview(o)
			same(t, "locked out, and rows", fmt.Sprint(e.LockedOut, len(e.Rows)), "0 1")
			l := s.Next()
			result, err := l.SetOverrides(t.Context(), "cron", o)
			same(t, "changed", fmt.Sprint(result.Changed, err), "1 <nil>")
			stored := s.Next().Overrides(acme)[0]
			same(t, "the earlier override", fmt.Sprint(stored.Name, stored.Flags, stored.By, stored.At), fmt.Sprint("plan", flags, "cron", first))
			same(t, "its reason", stored.Reason, reason)
			same(t, "the history", l.CustomerService().History.Of(l.CustomerService().SubjectHash(acme))[0].Reason, reason)
			same(t, "allowed", s.Take(1, "monthly", "acme", ""), 1)
		}
		set("event 2", "A", "B")
		set("event 2", "B", "A")
		s.Edit("version: 1\nbuckets:\n" + strings.Replace(rules, "A: 2, ", "", 1))
		set("a part is inert", "B", "A")
	})
}

func TestPeriodEndFollowsTheRememberedBillingDayOfAnAccount(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		ann := limiter.Subject{Value: "ann"}
		s.Edit("version: 1\nbuckets: {monthly: {limit: 9, period: month, report: true}}")
		s.Ask("monthly", "", `"caller":{"account":"ann"},"billing_day":20`)
		s.On("01-21")
		s.Set(limiter.Override{Subject: ann, Extra: amounts{"monthly": 1}, Until: limiter.PeriodEnd()})
		same(t, "end", s.Next().Overrides(ann)[0].Until.UTC().Format(time.DateOnly), "2026-02-20")
	})
}
