package customers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/records/bounds"
	"weir/limiter"
	"weir/tests/kit/limitertest"
)

func TestUsageListsTheRunningAndThePreviousPeriod(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Ask("monthly", "acme", `"cost":600,"limits":{"monthly":2000}`)
		same(t, "settled at once", s.Ask("monthly", "acme", `"action":"charge","cost":0`), "600/2000 until 02-01 00:00")
		s.Ask("monthly", "beta", `"cost":800,"caller":{"flags":["PRO"]}`)
		at := s.Decide("monthly", "gamma", `"cost":79`).ReservedAt
		s.Ask("monthly", "refused", `"cost":101`)
		s.Ask("monthly", "peeked", `"action":"peek"`)
		const january = "[org:beta] 800/1000 01-01 to 02-01; [org:gamma] 79/100 01-01 to 02-01; [org:acme] 600/2000 01-01 to 02-01"
		same(t, "all", s.Usage(ofMonthly), january)
		same(t, "above", s.Usage(limiter.UsageQuery{Above: 80}), "[org:beta] 800/1000 01-01 to 02-01")
		same(t, "without a count", s.Usage(limiter.UsageQuery{Subjects: []limiter.Subject{{Param: "org", Value: "new"}}}), "[org:new] 0/100 01-01 to 02-01")

		same(t, "a peek", s.Ask("monthly", "acme", `"action":"peek"`), "600/2000 until 02-01 00:00")
		same(t, "a peek with no flags", s.Ask("monthly", "beta", `"action":"peek","caller":{"flags":[]}`), "bucket 800/100 until 02-01 00:00")
		same(t, "an operator's take", s.Ask("monthly", "acme", `"known":true,"cost":0`), "600/2000 until 02-01 00:00")
		same(t, "afterwards", s.Usage(ofMonthly), january)

		s.On("02-01")
		s.Set(limiter.Override{Extra: amounts{"monthly": 5}})
		s.Ask("monthly", "gamma", `"action":"charge","cost":2,"reserved_at":"`+at+`"`)
		s.Ask("monthly", "acme", "")
		same(t, "February", s.Usage(ofMonthly), "[org:acme] 1/105 02-01 to 03-01")
		s.On("02-28")
		same(t, "January", s.Usage(ofLastMonth), "[org:gamma] 81/100 01-01 to 02-01; [org:beta] 800/1000 01-01 to 02-01; [org:acme] 600/2000 01-01 to 02-01")
		s.On("03-01")
		same(t, "February, later", s.Usage(ofLastMonth), "[org:acme] 1/105 02-01 to 03-01")
		s.On("04-05")
		uses := s.Limiters[0].CustomerService().Bounds()
		same(t, "names", uses[slices.IndexFunc(uses, func(u bounds.Use) bool { return u.Bound == bounds.Customers })].Held, 0)

		for want, q := range map[string]limiter.UsageQuery{
			`bucket: unknown bucket "montly"; did you mean "monthly"?`:                          {Bucket: "montly"},
			`bucket: the bucket "plain" is not reported; that needs a period and report: true`:  {Bucket: "plain"},
			`params.orgs: no reported bucket counts by params.orgs; did you mean "params.org"?`: {Subjects: []limiter.Subject{{Param: "orgs", Value: "a"}}},
		} {
			same(t, "error", s.Usage(q), want)
		}
	})
}

func TestUsageKeepsOnlyTheFullestAndReadsTheRestLater(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		for i := range 20 {
			s.Ask("monthly", fmt.Sprint("o", i), fmt.Sprint(`"cost":`, 1+i))
		}
		read := func(q limiter.UsageQuery) (list *limiter.UsageList, used []int64) {
			list, err := s.Next().Usage(t.Context(), q)
			same(t, "error", err, nil)
			for i := range list.Len() {
				row, _ := list.At(i)
				used = append(used, row.Used)
			}
			return list, used
		}
		top, used := read(limiter.UsageQuery{Top: 3})
		same(t, "the fullest", fmt.Sprint(used, top.Omitted, top.Parts()), "[20 19 18] 17 [org]")
		s.Ask("monthly", "o0", `"cost":50`)
		rest, used := read(limiter.UsageQuery{Except: top, Above: 15})
		same(t, "the others", fmt.Sprint(used, rest.Omitted), "[51 17 16 15] 0")
	})
}

func TestUsageSaysWhatItCouldNotRead(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		for i := range 30 {
			s.Ask("monthly", fmt.Sprint(i), "")
		}
		time.Sleep(time.Second)
		s.Network.Crash("b")
		s.Network.Crash("c")
		list, err := s.Limiters[0].Usage(t.Context(), ofMonthly)
		same(t, "error", err, nil)
		same(t, fmt.Sprint(list.Len(), " rows and ", list.Unread, " unread"), list.Unread > 0 && list.Len()+list.Unread == 30, true)
	})
}

func TestInventedNamesDisplaceNoCustomer(t *testing.T) {
	limitertest.WithPlans(t, 400, func(t *testing.T, s *limitertest.Nodes) {
		s.Ask("monthly", "old", "")
		for i := range 399 {
			s.Ask("monthly", fmt.Sprint(i), "")
			s.Ask("monthly", fmt.Sprint(i), `"action":"reset"`)
		}
		s.Set(limiter.Override{Flags: []string{"PRO"}})
		time.Sleep(time.Second)
		for _, org := range []string{"acme", "new"} {
			s.Ask("monthly", org, "")
		}
		const listed = "[org:old] 1/100 01-01 to 02-01; [org:acme] 1/1000 01-01 to 02-01"
		same(t, "full", s.Usage(limiter.UsageQuery{Above: 0.01})+fmt.Sprint(s.Next().NamesAreFull()), listed+"true")
		same(t, "without a name", s.Ask("monthly", "new", `"billing_day":9`), "2/100 until 02-01 00:00")
		purged, _ := s.Next().Engine().PurgeNames(t.Context(), false)
		same(t, "purged", fmt.Sprint(purged, s.Next().NamesAreFull()), "399 false")
	})
}

func TestPreviousPeriodShowsThePlanThatWasPaid(t *testing.T) {
	const rules = "  monthly: {limit: 100, period: month, key: [params.org], flags: {BASIC: 500, PRO: 1000}, report: true}"
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		s.On("01-10")
		free := limiter.Override{Name: "plan", Flags: []string{}}
		basic := limiter.Override{Name: "plan", Flags: []string{"BASIC"}}
		paid := limiter.Override{Name: "paid", Flags: []string{"PRO"}, Until: limiter.PeriodEnd()}
		grace := limiter.Override{Name: "grace", Flags: []string{"PRO"}, Until: s.Clock.Now().AddDate(0, 0, 7)}
		topUp := limiter.Override{Name: "top-up", Extra: amounts{"monthly": 400}, Until: limiter.PeriodEnd()}
		customers := map[string]struct {
			before, after []limiter.Override // the end of the period
			want          string
		}{
			"downgraded":         {before: []limiter.Override{free, paid}, want: "1000 PRO"},
			"to a cheaper plan":  {before: []limiter.Override{basic, paid}, want: "1000 PRO"},
			"with a top-up":      {before: []limiter.Override{topUp, free, paid}, want: "1400 PRO"},
			"changed afterwards": {before: []limiter.Override{topUp, free, paid}, after: []limiter.Override{basic}, want: "1400 PRO"},
			"renewed":            {before: []limiter.Override{free, paid}, after: []limiter.Override{paid}, want: "1000 PRO"},
			"in grace":           {before: []limiter.Override{free, grace}, want: "1000 PRO"},
			"only a top-up":      {before: []limiter.Override{free, topUp}, want: "500 "},
			"overruled":          {before: []limiter.Override{paid, free}, want: "100 "},
			"upgraded":           {before: []limiter.Override{free}, after: []limiter.Override{paid}, want: "100 "},
		}
		set := func(org string, list []limiter.Override) {
			for _, o := range list {
				o.Subject = limitertest.Org(org)
				s.Set(o)
			}
		}
		for org, c := range customers {
			set(org, c.before)
			s.Take(1, "monthly", org, "")
		}
		s.On("02-02")
		for org, c := range customers {
			set(org, c.after)
		}
		all := plansOf(t, s, ofLastMonth)
		for org, c := range customers {
			same(t, org, all[org], c.want)
			one := limiter.UsageQuery{Previous: true, Subjects: []limiter.Subject{limitertest.Org(org)}}
			same(t, org+", alone", plansOf(t, s, one)[org], c.want)
		}
	})
}

func TestPreviousPeriodKeepsItsPlanWhenAnotherGetsItsLimit(t *testing.T) {
	const rules = "  monthly: {limit: %d, period: month, key: [params.org], flags: {PRO: %d}, report: true}"
	limitertest.WithBuckets(t, fmt.Sprintf(rules, 100, 500), func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Flags: []string{"PRO"}})
		s.On("02-10")
		s.Take(1, "monthly", "acme", "")
		s.On("03-02")
		s.Edit("version: 1\nbuckets:\n" + fmt.Sprintf(rules, 500, 1000))
		same(t, "acme", plansOf(t, s, ofLastMonth)["acme"], "500 PRO")
	})
}

// plansOf returns the limit and the plan of each organisation.
func plansOf(t *testing.T, s *limitertest.Nodes, q limiter.UsageQuery) map[string]string {
	list, err := s.Next().Usage(t.Context(), q)
	same(t, "error", err, nil)
	plans := make(map[string]string)
	for i := range list.Len() {
		u, _ := list.At(i)
		plans[u.Key["org"]] = fmt.Sprint(u.Limit, " ", u.Plan)
	}
	return plans
}

func TestChargeBringsThePlanOnlyOfANewCustomer(t *testing.T) {
	const rules = "  quota: {limit: 100, period: %s, counts: cost, key: [params.org], flags: {PRO: 1000}, report: true}"
	for _, period := range []string{"month", "day"} { // nodes agree on a month, but not on a day
		limitertest.WithBuckets(t, fmt.Sprintf(rules, period), func(t *testing.T, s *limitertest.Nodes) {
			const charge, asPro = `"action":"charge","cost":500`, `,"caller":{"flags":["PRO"]}`
			// after sends a request, and returns what weir why then shows.
			after := func(org, fields string) string {
				s.Ask("quota", org, fields)
				time.Sleep(time.Second)
				all, err := s.Next().Standings(t.Context(), limitertest.Org(org))
				same(t, "error", err, nil)
				return fmt.Sprintf("%d of %d", all[0].Used, all[0].Limit)
			}
			s.On("01-31")
			same(t, "a plan", after("new", charge+asPro), "500 of 1000")
			same(t, "an operator's charge", after("moved", charge+asPro+`,"known":true`), "500 of 1000")
			same(t, "a limit of its own", after("contract", charge+`,"limits":{"quota":700}`), "500 of 700")
			same(t, "a downgrade", after("new", `"cost":0`), "500 of 100")
			same(t, "a late settlement", after("new", charge+asPro), "1000 of 100")
			s.On("02-01")
			same(t, "a late settlement that begins a period", after("new", charge+asPro), "500 of 100")
		})
	}
}

func TestUsageListsNoCustomerWithoutAName(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{BillingDay: 15})
		s.Ask("seats", "acme", `"caller":{"ip":"192.0.2.1"}`)
		same(t, "a caller without an account", s.Usage(limiter.UsageQuery{}), "")

		s.Ask("plain", "acme", "")
		s.Edit(strings.Replace(limitertest.Plans, "plain: {", "plain: {report: true, ", 1))
		same(t, "before its next request", s.Usage(limiter.UsageQuery{}), "")
		s.Ask("plain", "acme", "")
		same(t, "after it", s.Usage(limiter.UsageQuery{}), "[org:acme] 2/100 12-15 to 01-15")
	})
}

func TestPeriodThatBeginsWithAChargeIsListedWithTheRememberedLimit(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: month, report: true, flags: {PRO: 500}"))
		s.Ask("posts", "acme", asPro)
		time.Sleep(time.Second) // the name reaches all nodes
		s.Clock.Advance(31 * 24 * time.Hour)
		same(t, "February", s.Ask("posts", "acme", `"action":"charge","cost":300`), "300/500 until 03-01 00:00")
		time.Sleep(time.Second)
		s.Clock.Advance(28 * 24 * time.Hour)
		same(t, "listed in March", s.Usage(limiter.UsageQuery{Previous: true}), "[org:acme] 300/500 02-01 to 03-01")
	})
}

func TestPreviousPeriodHasItsCountWheneverReportWasAdded(t *testing.T) {
	const quota = "limit: 100, period: month"
	for name, january := range map[string]func(*limitertest.Nodes){
		"after the last unit": func(s *limitertest.Nodes) {
			s.Edit(posts(quota))
			s.Ask("posts", "acme", `"cost":100`)
			s.Edit(posts(quota + ", report: true"))
			s.Ask("posts", "acme", "") // is refused
		},
		"before a pause": func(s *limitertest.Nodes) {
			s.Edit(posts(quota + ", report: true"))
			s.Ask("posts", "acme", "")
			s.On("01-02")
			s.Edit(posts(quota))
			s.Ask("posts", "acme", `"action":"reset"`)
			s.Ask("posts", "acme", `"cost":100`)
			s.Edit(posts(quota + ", report: true"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
				january(s)
				s.On("01-03")
				s.On("02-20")
				same(t, "previous", s.Usage(limiter.UsageQuery{Previous: true}), "[org:acme] 100/100 01-01 to 02-01")
			})
		})
	}
}

func TestNameOutlastsAPeriodThatAnEditHasLengthened(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: month, report: true"))
		s.On("01-20")
		s.Ask("posts", "acme", "")
		s.Edit(posts("limit: 100, period: month, report: true, starts: 15"))
		s.On("01-21")
		s.Ask("posts", "acme", "")
		s.On("01-22")
		s.On("03-10")
		for _, c := range s.Clusters {
			c.Records().Sweep()
		}
		same(t, "previous", s.Usage(limiter.UsageQuery{Previous: true}), "[org:acme] 2/100 01-01 to 02-15")
	})
}
