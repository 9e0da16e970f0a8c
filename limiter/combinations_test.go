package limiter_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/records/history"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

// Each test here pins a fault that lay between two features. The properties in tests/properties have found them.

func TestBlockedParamIsStillChargedAndRefunded(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Ask("plain", "acme", `"cost":50`)
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		same(t, "refund", s.Ask("plain", "acme", `"action":"refund","cost":20`), "30/100 until 02-01 00:00")
		same(t, "charge", s.Ask("plain", "acme", `"action":"charge","cost":5`), "35/100 until 02-01 00:00")
		same(t, "take", s.Ask("plain", "acme", ""), "blocked")
	})
}

func TestBlockBeatsALaterLimitOfAnotherSubject(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		s.Clock.Advance(time.Minute)
		s.Set(limiter.Override{Subject: limiter.Subject{Value: "ann"}, Limits: amounts{"seats": 7}})
		same(t, "peek", s.Ask("seats", "acme", `"action":"peek","caller":{"account":"ann"}`), "blocked 0/0 until 02-01 00:00")
	})
}

func TestBanShowsTheSlotsThatAreStillHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, "version: 1\nglobal: {limit: 50, window: 1s}\nbuckets: {running: {limit: 2, hold: 1m, key: [params.org]}}", "n1")
		request := policy.Request{Buckets: []string{"running"}, Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "1"}}
		_, err := l.Decide(t.Context(), &request)
		same(t, "error", err, nil)
		request.Limits = amounts{"running": 0}
		d, _ := l.Decide(t.Context(), &request)
		same(t, "reason", d.Reason, limiter.ReasonBucket)
		same(t, "held", d.Results[1].Used, 1)
	})
}

func TestEditKeepsTheShareOfAPlanWithItsOwnPace(t *testing.T) {
	for _, c := range []struct{ edit, before, after, want string }{
		{"the bucket's window", "limit: 4, window: 1h, flags: {PRO: {limit: 5, burst: 10}}", "limit: 4, window: 3h, flags: {PRO: {limit: 5, burst: 10}}", "5/10"},
		{"the bucket's limit", "limit: 4, burst: 8, window: 1h, flags: {PRO: {limit: 5, window: 1d}}", "limit: 2, burst: 8, window: 1h, flags: {PRO: {limit: 5, window: 1d}}", "10/20"},
		{"the plan's window", "limit: 4, window: 1h, flags: {PRO: {limit: 10, window: 1d}}", "limit: 4, window: 1h, flags: {PRO: {limit: 10, window: 2d}}", "5/10"},
		{"the plan's removal", "limit: 4, window: 1h, flags: {PRO: {limit: 10, window: 1d}}", "limit: 4, window: 1h", "2/4"},
	} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts(c.before))
			s.Ask("posts", "acme", `"cost":5,`+asPro)
			s.Edit(posts(c.after))
			r := s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]
			same(t, c.edit, fmt.Sprintf("%d/%d", limitertest.Spent(r), r.Limit), c.want)
		})
	}
}

func TestBanMovesNoShareToAnotherWindow(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, burst: 8, window: 1h, flags: {PRO: {limit: 4, window: 1d}}"))
		s.Ask("posts", "acme", `"cost":8,`+asPro)
		s.Ask("posts", "acme", `"limits":{"posts":0}`)
		same(t, "after the ban", s.Ask("posts", "acme", `"cost":0,`+asPro), "8/8 until 01-03 00:00")
		s.Ask("posts", "acme", `"limits":{"posts":0},"action":"reset"`)
		same(t, "after a reset", s.Ask("posts", "acme", `"cost":0,`+asPro), "0/8 until 01-01 00:00")
	})
}

func TestOwnLimitUnderABannedPlanHasTheBucketsBurst(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, burst: 8, window: 1h, flags: {PRO: 0}"))
		same(t, "take", s.Ask("posts", "acme", `"cost":3,"limits":{"posts":3},`+asPro), "3/6 until 01-01 01:00")
	})
}

func TestCostAboveTheLimitWaitsForTheWindowOfItsPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, window: 1h, flags: {PRO: {limit: 4, window: 1m}}"))
		same(t, "header", s.Decide("posts", "acme", `"cost":5,`+asPro).Headers[0], limiter.Header{"Retry-After", "60"})
	})
}

func TestSlotIsReleasedAfterThePlanHasBecomeUnlimited(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {running: {limit: 1, hold: 1h, key: [params.org], flags: {PRO: unlimited}}}")
		hold := fmt.Sprintf(`"hold":%q`, s.Decide("running", "acme", "").Hold)
		s.Set(limiter.Override{Flags: []string{"PRO"}})
		same(t, "held after a renewal", s.Decide("running", "acme", hold+`,"action":"renew"`).Results[0].Used, 1)
		same(t, "held after the release", s.Decide("running", "acme", hold+`,"action":"release"`).Results[0].Used, 0)
	})
}

func TestChargeShowsTheDebtOfAnEarlierPolicy(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, window: 1h"))
		s.Ask("posts", "acme", `"cost":12,"action":"charge"`)
		s.Edit("version: 1\nbuckets: {posts: {limit: 4, window: 1h, key: [params.org]}}")
		same(t, "charge", s.Ask("posts", "acme", `"action":"charge"`), "4/4 until 01-01 03:00")
	})
}

func TestShadowQuotaWithABlockCountsAllThatIsServed(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 4, period: month, report: true, enforce: false, block_for: 1m"))
		for _, step := range [][2]string{
			{`"cost":9`, "used 9, remaining 0, debt 5"},
			{`"cost":3,"action":"charge","limits":{"posts":0}`, "used 12, remaining 0, debt 12"},
			{`"cost":11,"action":"refund","limits":{"posts":0}`, "used 1, remaining 0, debt 1"},
			{`"action":"peek"`, "used 1, remaining 3, debt 0"},
		} {
			r := s.Decide("posts", "acme", step[0]).Results[0]
			same(t, step[0], fmt.Sprintf("used %d, remaining %d, debt %d", r.Used, r.Remaining, r.Debt), step[1])
		}
	})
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

func TestOverruledBanTakesNoExtraAway(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Subject: limiter.Subject{Value: "ann"}, Limits: amounts{"seats": 0}, Extra: amounts{"seats": 2}})
		s.Clock.Advance(time.Minute)
		s.Set(limiter.Override{Limits: amounts{"seats": 6}})
		same(t, "take", s.Ask("seats", "acme", `"caller":{"account":"ann"}`), "1/8 until 02-01 00:00")
	})
}

func TestLineDoesNotLengthenABlock(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {sms: {limit: 1, window: 1s, wait: 2s, block_for: 1m, key: [params.org]}}")
		for range 4 {
			s.Ask("sms", "acme", `"can_wait":true`)
		}
		same(t, "wait of a request that cannot line up", s.Decide("sms", "acme", "").Results[0].RetryAfter, time.Minute)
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

// A plan of 10 a day lives beside an ordinary limit that drains in seconds. A share that moved there would be gone
// at once.
func TestLookingWithoutThePlanRefillsNothing(t *testing.T) {
	const (
		two   = "limit: 5, window: 2s, flags: {PRO: {limit: 10, window: 1d}}"
		three = "limit: 5, window: 2s, flags: {TEAM: {limit: 50, window: 1s}, PRO: {limit: 10, window: 1d}}"
	)
	ask := func(fields string) func(*limitertest.Nodes) string {
		return func(s *limitertest.Nodes) string {
			r := s.Decide("posts", "acme", fields).Results[0]
			return fmt.Sprintf("%d/%d", limitertest.Spent(r), r.Limit)
		}
	}
	for _, c := range []struct {
		name       string
		look       func(*limitertest.Nodes) string
		shows      string
		spentAfter int64
	}{
		{"a peek", ask(`"action":"peek"`), "5/5", 10},
		{"an operator's peek with another plan", ask(`"action":"peek","known":true,"caller":{"flags":[]}`), "5/5", 10},
		{"an operator's take", ask(`"known":true`), "5/5", 10},
		{"a charge", ask(`"action":"charge","cost":1`), "6/5", 12},
		{"a refund", ask(`"action":"refund","cost":1`), "4/5", 8},
		{"a reset", ask(`"action":"reset"`), "0/5", 0},
		{"why", func(s *limitertest.Nodes) string {
			list, err := s.Next().Standings(s.T.Context(), limitertest.Org("acme"))
			same(s.T, "error", err, nil)
			return fmt.Sprintf("%d/%d for %s", list[0].Used, list[0].Limit, list[0].Ends.Sub(s.Clock.Now()))
		}, "5/5 for 24h0m0s", 10},
		{"a preview", func(s *limitertest.Nodes) string {
			return fmt.Sprint("frees ", s.Preview(limiter.Override{Subject: limitertest.Org("acme"), Flags: []string{"PRO"}, Extra: amounts{"posts": 90}}).Freed)
		}, "frees 0", 10},
	} {
		for _, fields := range []string{two, three} {
			limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
				s.Edit(posts(fields))
				s.Ask("posts", "acme", `"cost":10,`+asPro)
				same(t, c.name+" under "+fields, c.look(s), c.shows)
				s.Clock.Advance(time.Minute)
				same(t, "spent after "+c.name+" under "+fields, limitertest.Spent(s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]), c.spentAfter)
			})
		}
	}
}

func TestLookingAfterAnEditRefillsNoPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 5, window: 1d, flags: {PRO: 10}"))
		s.Ask("posts", "acme", `"cost":10,`+asPro)
		s.Edit(posts("limit: 5, window: 2s, flags: {PRO: {limit: 10, window: 12h}}"))
		same(t, "shown", limitertest.Spent(s.Decide("posts", "acme", `"action":"peek"`).Results[0]), 5)
		s.Clock.Advance(time.Minute)
		same(t, "spent", limitertest.Spent(s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]), 10)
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

// The customer's January has the same label as that of the policy, which the edit has made longer.
func TestPeriodOfAnOverrideEndsOnTimeAfterAnEditOfTheCalendar(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: month"))
		s.Clock.Advance(20 * 24 * time.Hour)
		s.Set(limiter.Override{Zone: "Europe/London"})
		same(t, "January", s.Ask("posts", "acme", `"cost":100`), "100/100 until 02-01 00:00")
		time.Sleep(time.Second) // the name reaches all nodes
		s.Edit(posts("limit: 100, period: month, zone: America/New_York"))
		s.Clock.Advance(time.Date(2026, time.February, 1, 0, 0, 10, 0, time.UTC).Sub(s.Clock.Now()))
		same(t, "February", s.Ask("posts", "acme", `"cost":1`), "1/100 until 03-01 00:00")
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

func TestOperatorsLookRefillsNothingUnderAnOverridesPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 10, window: 1d, flags: {PRO: {limit: 100, window: 2s}}"))
		s.Ask("posts", "acme", `"cost":10`)
		s.Set(limiter.Override{Flags: []string{"PRO"}, Until: s.Clock.Now().Add(30 * time.Second)})
		_, err := s.Next().Standings(t.Context(), acme)
		same(t, "error", err, nil)
		s.Preview(limiter.Override{Subject: acme, Name: "more", Extra: amounts{"posts": 1}})
		s.Ask("posts", "acme", `"action":"peek","known":true`)
		s.Clock.Advance(time.Minute)
		same(t, "spent", limitertest.Spent(s.Decide("posts", "acme", `"cost":0`).Results[0]), 10)
	})
}

func TestBlockedParamIsRefusedInAnExemptNetwork(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 10, window: 1d") + "\nclient_ip: {exempt: [10.0.0.0/8]}")
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		const inside = `"caller":{"ip":"10.0.0.1"}`
		same(t, "acme", s.Ask("posts", "acme", inside), "blocked")
		same(t, "another", s.Ask("posts", "globex", inside), "")
		same(t, "without the param", s.Ask("posts", "", inside), "")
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

func TestResetThatOnlyEndsABlockIsAChange(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 1, window: 1s, block_for: 1h"))
		s.Ask("posts", "acme", "")
		s.Ask("posts", "acme", "")
		s.Clock.Advance(time.Minute)
		reset := func() string {
			var b limiter.Batch
			b.Add(&policy.Request{Action: "reset", Buckets: []string{"posts"}, Params: policy.Params{"org": "acme"}})
			var texts []string
			for _, c := range s.Next().Correct(t.Context(), &b, history.Origin{})[0] {
				texts = append(texts, c.Before+" to "+c.After)
			}
			return fmt.Sprint(texts)
		}
		same(t, "reset", reset(), "[0 of 1 and a block to 0 of 1]")
		same(t, "again", reset(), "[]")
	})
}

func TestCountUnderAnotherBillingDaySurvivesAPauseOfReport(t *testing.T) {
	const quota = "limit: 100, period: month"
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts(quota + ", report: true"))
		s.Ask("posts", "acme", "")
		s.Edit(posts(quota))
		s.On("02-02")
		same(t, "without report", s.Ask("posts", "acme", `"cost":100,"billing_day":20`), "100/100 until 02-20 00:00")
		s.Edit(posts(quota + ", report: true"))
		same(t, "with report", s.Ask("posts", "acme", ""), "bucket 100/100 until 02-20 00:00")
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

func TestRememberedLimitBeatsAnUnlimitedPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: month, report: true, flags: {ALL: unlimited}"))
		s.Set(limiter.Override{Flags: []string{"ALL"}})
		s.Ask("posts", "acme", `"cost":5,"limits":{"posts":5}`)
		s.On("01-02")
		same(t, "peek", s.Ask("posts", "acme", `"action":"peek"`), "bucket 5/5 until 02-01 00:00")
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

func TestBlockedPeekShowsNoWaitInABucketThatAdmitsIt(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(`
version: 1
buckets:
  line:  {limit: 1, window: 1s, wait: 1m, key: [account]}
  posts: {limit: 100, period: day, key: [params.org], exempt: [10.0.0.0/8]}`)
		const request = `"buckets":["line","posts"],"caller":{"account":"ann","ip":"10.0.0.1"},"can_wait":true`
		list(s, request)
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		_, decisions := list(s, request+`,"action":"peek"`)
		d := decisions[0]
		same(t, "peek", fmt.Sprint(d.Reason, " ", d.Delay, d.Results[0].Allowed, d.Results[0].RetryAfter), "blocked 0s true 0s")
	})
}

func TestRefundOfNothingShowsTheDebtOfAFormerPolicy(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 1, window: 1h"))
		s.Ask("posts", "acme", `"action":"charge","cost":5`)
		s.Edit("version: 1\nbuckets: {posts: {limit: 1, window: 1h, key: [params.org]}}\nroutes: {GET /: [{posts: 0}]}")
		_, decisions := list(s, `"route":"GET /","action":"refund"`)
		same(t, "wait", decisions[0].Results[0].RetryAfter, 5*time.Hour)
	})
}

// Two zone databases can end one day an hour apart, so a holder looks for a missing count under such an end.
func TestDayThatEndsAnHourAfterAnotherHasItsOwnCount(t *testing.T) {
	const quota = "limit: 100, period: day, report: true, zone: "
	t.Run("by an override", func(t *testing.T) {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts(quota + "Europe/Berlin"))
			s.Ask("posts", "acme", `"cost":100`)
			time.Sleep(time.Second) // the name reaches all nodes
			s.Set(limiter.Override{Zone: "Europe/London"})
			s.Clock.Advance(23*time.Hour + 10*time.Minute)
			same(t, "the short day", s.Ask("posts", "acme", ""), "1/100 until 01-02 00:00")
		})
	})
	t.Run("by an edit", func(t *testing.T) {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts(quota + "Europe/Berlin"))
			s.Clock.Advance(23*time.Hour + 10*time.Minute)
			same(t, "in Berlin", s.Ask("posts", "acme", `"cost":100`), "100/100 until 01-02 23:00")
			time.Sleep(time.Second)
			s.Edit(posts(quota + "Europe/London"))
			s.Clock.Advance(time.Hour)
			same(t, "the next day", s.Ask("posts", "acme", ""), "1/100 until 01-03 00:00")
		})
	})
}

func TestZoneOfAnOverrideWaitsForTheEndOfAnEditedPeriod(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: hour, zone: Asia/Kolkata"))
		s.Clock.Advance(31 * time.Minute)
		s.Edit(posts("limit: 100, period: hour"))
		same(t, "before", s.Ask("posts", "acme", ""), "1/100 until 01-01 01:00")
		s.Set(limiter.Override{Zone: "Asia/Kolkata"})
		same(t, "after", s.Ask("posts", "acme", ""), "2/100 until 01-01 01:00")
	})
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

func TestZoneOfAnOverrideDoesNotContinueADayThatHasEnded(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: day, zone: Europe/Berlin"))
		s.Ask("posts", "acme", `"cost":100`)
		s.Clock.Advance(23*time.Hour + 10*time.Minute)
		s.Set(limiter.Override{Zone: "Europe/London"})
		same(t, "the short day", s.Ask("posts", "acme", ""), "1/100 until 01-02 00:00")
	})
}

func TestResetUnderAnUnlimitedPlanEndsTheBlock(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 1, period: month, report: true, block_for: 1h, flags: {PRO: unlimited}"))
		s.Ask("posts", "acme", "")
		s.Ask("posts", "acme", "")
		s.Ask("posts", "acme", `"action":"reset",`+asPro)
		same(t, "take", s.Ask("posts", "acme", ""), "1/1 until 02-01 00:00")
	})
}

func TestShadowWithAWaitMayLieBetweenTwoLines(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(`
version: 1
buckets:
  first:  {limit: 1, window: 1s, wait: 1m, key: [params.org]}
  trial:  {limit: 1, window: 1s, wait: 1m, key: [], enforce: false}
  second: {limit: 1, window: 2s, wait: 1m, key: [params.org]}
routes: {GET /: [first, trial, second]}`)
		const request = `"route":"GET /","can_wait":true`
		_, decisions := list(s, request, request)
		same(t, "delay", decisions[1].Delay, 2*time.Second)
	})
}

// Snapshots hold both penalties under one fingerprint.
func TestBlockOutlastsAnEditBetweenPeriodAndRollingOfOneLength(t *testing.T) {
	for span, want := range map[string]bool{"rolling: 1h": false, "rolling: 2h": true, "fixed: 1h": true, "window: 1h": true} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(posts("limit: 1, period: hour, block_for: 5m"))
			same(t, "allowed before", s.Take(2, "posts", "acme", ""), 1)
			s.Edit(posts("limit: 1, block_for: 5m, " + span))
			same(t, "allowed with "+span, s.Take(1, "posts", "acme", "") == 1, want)
		})
	}
}

// A block bans the bucket for takes, but not for charges.
func TestEndedPeriodKeepsTheBanOfItsLastTakeAfterACharge(t *testing.T) {
	withQuota(t, "", "limit: 10, report: true, enforce: false", func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		s.Decide("monthly", "acme", "")
		time.Sleep(time.Second)
		s.Decide("monthly", "acme", `"action":"charge","cost":2`)
		s.On("02-01")
		same(t, "January", s.Usage(ofLastMonth), "[org:acme] 3/0 01-01 to 02-01")
	})
}

func TestEmailLeavesABucketWithWaitInItsPlace(t *testing.T) {
	const rules = `version: 1
buckets:
  sms: {limit: 1, window: 1h, wait: 1h, key: []}
  monthly: {limit: 5, period: month, key: []}`
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, rules, "n1")
		request := policy.Request{Buckets: []string{"sms", "monthly"}, Email: "ann@example.com"}
		for range 3 {
			_, err := l.Decide(t.Context(), &request)
			same(t, "error", err, nil)
		}
		d, _ := l.Decide(t.Context(), &policy.Request{Action: "peek", Buckets: []string{"monthly"}})
		same(t, "used after two refusals", d.Results[0].Used, 1)
	})
}

func TestKeyWithAccountAndCallerGetsAnExtraOnce(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\nbuckets: {monthly: {limit: 5, period: month, key: [account, caller], report: true}}")
		s.Set(limiter.Override{Subject: limiter.Subject{Value: "ann"}, Extra: amounts{"monthly": 2}})
		same(t, "the limit of a take", s.Decide("monthly", "acme", `"caller":{"account":"ann"}`).Results[0].Limit, 7)
		list, err := s.Next().Usage(t.Context(), limiter.UsageQuery{})
		same(t, "error", err, nil)
		row, _ := list.At(0)
		same(t, "the limit in the usage list", row.Limit, 7)
	})
}
