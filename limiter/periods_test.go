package limiter_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/records"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestReportedCustomerHasOneCountWhateverBillingDay(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.On("01-20")
		var calls sync.WaitGroup
		for day := range 32 {
			request := &policy.Request{Buckets: []string{"monthly"}, Params: policy.Params{"org": "racing"}, Cost: new(int64(10))}
			if day > 0 {
				request.BillingDay = new(int64(day))
			}
			l := s.Next()
			calls.Go(func() { l.Decide(t.Context(), request) })
		}
		calls.Wait()
		racing := s.Usage(ofMonthly)
		same(t, racing, strings.HasPrefix(racing, "[org:racing] 100/100 ") && !strings.Contains(racing, ";"), true)

		same(t, "a peek binds nobody", s.Ask("monthly", "acme", `"action":"peek","billing_day":3`), "0/100 until 02-03 00:00")
		same(t, "the first take", s.Ask("monthly", "acme", `"billing_day":15`), "1/100 until 02-15 00:00")
		same(t, "without a day", s.Ask("monthly", "acme", ""), "2/100 until 02-15 00:00")
		s.On("02-16")
		same(t, "the day stays", s.Ask("monthly", "acme", ""), "1/100 until 03-15 00:00")
		time.Sleep(time.Second)
		same(t, "a new day", s.Ask("monthly", "acme", `"billing_day":1`), "2/100 until 03-15 00:00")
		s.On("03-15")
		same(t, "applies next", s.Ask("monthly", "acme", ""), "1/100 until 04-01 00:00")
		q := limiter.UsageQuery{Bucket: "monthly", Subjects: []limiter.Subject{acme}}
		same(t, "running", s.Usage(q), "[org:acme] 1/100 03-15 to 04-01")
		q.Previous = true
		same(t, "previous", s.Usage(q), "[org:acme] 2/100 02-15 to 03-15")
	})
}

func TestCalendarOfAnOverrideAppliesWhenThePeriodEnds(t *testing.T) {
	for _, bucket := range []string{"monthly", "plain"} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.On("01-20")
			same(t, "before", s.Ask(bucket, "acme", `"cost":50`), "50/100 until 02-01 00:00")
			s.Set(limiter.Override{BillingDay: 15})
			s.Set(limiter.Override{Subject: limiter.Subject{Param: "org", Value: "new"}, BillingDay: 15})
			same(t, "running", s.Ask(bucket, "acme", ""), "51/100 until 02-01 00:00")
			same(t, "without a count", s.Ask(bucket, "new", `"billing_day":3`), "1/100 until 02-15 00:00")
			s.On("02-01")
			same(t, "next", s.Ask(bucket, "acme", ""), "1/100 until 02-15 00:00")
			s.On("02-20")
			same(t, "after that", s.Ask(bucket, "acme", ""), "1/100 until 03-15 00:00")
			s.Set(limiter.Override{BillingDay: 25, Zone: "Asia/Tokyo"})
			same(t, "changed", s.Ask(bucket, "acme", ""), "2/100 until 03-15 00:00")
			s.On("03-15")
			same(t, "in the zone", s.Ask(bucket, "acme", ""), "1/100 until 03-24 15:00")
			s.Next().RemoveOverride(t.Context(), "anna", acme, "")
			s.On("03-16")
			same(t, "removed", s.Ask(bucket, "acme", ""), "2/100 until 03-24 15:00")
			s.On("03-25")
			same(t, "ordinary again", s.Ask(bucket, "acme", ""), "1/100 until 04-01 00:00")
		})
	}
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Ask("daily", "acme", "")
		s.Set(limiter.Override{Zone: "America/New_York"})
		same(t, "a running day", s.Ask("daily", "acme", ""), "2/100 until 01-02 00:00")
		s.On("01-02")
		same(t, "the next", s.Ask("daily", "acme", ""), "1/100 until 01-02 05:00")
	})
}

func TestReportingAndEditsKeepRunningCounts(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		reload := func(old, new string) {
			for _, l := range s.Limiters {
				l.SetPolicy(limitertest.Parse(t, strings.Replace(limitertest.Plans, old, new, 1)))
			}
		}
		s.On("01-20")
		s.Ask("plain", "acme", `"cost":45,"billing_day":15`)
		s.Ask("plain", "beta", `"cost":30`)
		reload("plain: {", "plain: {report: true, ")
		same(t, "without its day", s.Ask("plain", "acme", ""), "46/100 until 02-15 00:00")
		s.Ask("plain", "beta", "")
		reload("plain: {", "plain: {report: true, starts: 25, ")
		same(t, "edited", s.Usage(limiter.UsageQuery{Bucket: "plain"}), "[org:acme] 46/100 01-15 to 02-15; [org:beta] 31/100 01-01 to 01-25")
		s.On("01-25")
		same(t, "next", s.Ask("plain", "beta", ""), "1/100 until 02-25 00:00")
		same(t, "previous", s.Usage(limiter.UsageQuery{Bucket: "plain", Previous: true}), "[org:beta] 31/100 01-01 to 01-25")
		reload("cost, key: [params.org]}\n  daily", "cost, key: [params.team], report: true}\n  daily")
		same(t, "with another key", s.Usage(limiter.UsageQuery{Bucket: "plain"}), "")
	})
}

func TestChangingFlagsCauseFewWrites(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		writes := make(map[int64]bool) // by their times, because a name that moves in memory comes again
		s.Clusters[0].Records().Watch(records.Names, func(batch []records.Record) {
			for _, r := range batch {
				writes[r.Change.At] = true
			}
		})
		s.Limiters = s.Limiters[:1]
		for i := range 100 {
			s.Ask("monthly", "acme", fmt.Sprintf(`"limits":{"monthly":%d}`, 500+i))
			time.Sleep(200 * time.Millisecond)
		}
		synctest.Wait()
		// The first name and eight changes are written at once, and then one in about three seconds.
		same(t, "writes", len(writes), 1+8+6)
	})
}

func TestEndedPeriodIsSettledUnderItsOwnLimit(t *testing.T) {
	for _, today := range []int64{5, 0} {
		limitertest.WithBuckets(t, "  m: {limit: 1000, period: month, counts: cost, key: [params.org], report: true}", func(t *testing.T, s *limitertest.Nodes) {
			s.On("01-20")
			s.Ask("m", "acme", `"cost":300`)
			s.On("02-02")
			s.Set(limiter.Override{Limits: amounts{"m": today}})
			r := s.Decide("m", "acme", `"action":"refund","cost":100,"reserved_at":"2026-01-20T12:00:00Z"`).Results[0]
			same(t, "used, limit and debt", [3]int64{r.Used, r.Limit, r.Debt}, [3]int64{200, 1000, 0})
		})
	}
}

// The request's new day would end the period at once, but the running one goes on.
func TestFirstRequestWithANewBillingDayGetsItsTurn(t *testing.T) {
	const rules = "version: 1\nmode: all\nroutes: {GET /: [paced, monthly]}\nbuckets:\n" +
		"  paced: {limit: 1, window: 10s, wait: 1m, key: [params.org]}\n" +
		"  monthly: {limit: 100, period: month, key: [params.org]%s}"
	const request = `"route":"GET /","can_wait":true,"billing_day":`
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(fmt.Sprintf(rules, ""))
		s.On("01-15")
		s.Clock.Advance(time.Date(2026, 1, 19, 23, 59, 55, 0, time.UTC).Sub(s.Clock.Now()))
		list(s, request+"15")
		s.Edit(fmt.Sprintf(rules, ", report: true"))
		verdicts, decisions := list(s, request+"20")
		same(t, "verdict", verdicts, "+")
		same(t, "delay", decisions[0].Delay, 10*time.Second)
	})
}

func TestRefundFindsATakeFromBeforeAnOverridesZone(t *testing.T) {
	// Days end at 23:00 UTC in Berlin and Paris, and at 05:00 UTC in New York.
	for _, c := range []struct {
		own, overridden string
		usedNow         int64
	}{
		{"Europe/Berlin", "Europe/Paris", 0},
		{"Europe/Berlin", "America/New_York", 0},
		{"America/New_York", "Europe/Berlin", 1},
	} {
		tokens := "  tokens: {limit: 9, period: day, counts: cost, key: [params.org], zone: " + c.own + "}"
		limitertest.WithBuckets(t, tokens, func(t *testing.T, s *limitertest.Nodes) {
			s.Clock.Advance(time.Date(2026, 1, 20, 22, 59, 50, 0, time.UTC).Sub(s.Clock.Now()))
			reservedAt := s.Decide("tokens", "acme", `"cost":3`).ReservedAt
			s.Clock.Advance(20 * time.Second)
			s.Set(limiter.Override{Zone: c.overridden})
			refunded := s.Decide("tokens", "acme", `"action":"refund","cost":2,"reserved_at":"`+reservedAt+`"`)
			name := c.own + " and " + c.overridden
			same(t, "used in the period of the take with "+name, limitertest.Spent(refunded.Results[0]), 1)
			same(t, "used now with "+name, limitertest.Spent(s.Decide("tokens", "acme", `"action":"peek"`).Results[0]), c.usedNow)
		})
	}
}

func TestRefundSparesAPeriodThatALaterTakeHasBegun(t *testing.T) {
	for _, c := range []struct {
		name     string
		override limiter.Override
		day      string // of the takes
		usedNow  int64
	}{
		{"a billing day", limiter.Override{BillingDay: 15}, "", 5},
		{"a zone", limiter.Override{Zone: "America/New_York"}, "", 5},
		{"takes whose own month goes on", limiter.Override{BillingDay: 15}, `,"billing_day":20`, 6},
	} {
		tokens := "  tokens: {limit: 9, period: month, counts: cost, key: [params.org]}"
		limitertest.WithBuckets(t, tokens, func(t *testing.T, s *limitertest.Nodes) {
			s.Clock.Advance(time.Date(2026, 1, 31, 23, 59, 50, 0, time.UTC).Sub(s.Clock.Now()))
			reservedAt := s.Decide("tokens", "acme", `"cost":3`+c.day).ReservedAt
			s.Clock.Advance(20 * time.Second)
			s.Set(c.override)
			s.Decide("tokens", "acme", `"cost":5`+c.day)
			time.Sleep(time.Second) // all nodes learn the name
			s.Decide("tokens", "acme", `"action":"refund","cost":2,"reserved_at":"`+reservedAt+`"`)
			same(t, "used now with "+c.name, limitertest.Spent(s.Decide("tokens", "acme", `"action":"peek"`).Results[0]), c.usedNow)
		})
	}
}

func TestRefundUnderAnEarlierOverrideFindsItsPeriodBeforeTheNameHasSpread(t *testing.T) {
	tokens := "  tokens: {limit: 9, period: month, counts: cost, key: [params.org]}"
	limitertest.WithBuckets(t, tokens, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{BillingDay: 15})
		s.Clock.Advance(time.Date(2026, 1, 31, 23, 59, 50, 0, time.UTC).Sub(s.Clock.Now()))
		reservedAt := s.Decide("tokens", "acme", `"cost":3`).ReservedAt
		s.Clock.Advance(20 * time.Second)
		s.Decide("tokens", "acme", `"action":"refund","cost":2,"reserved_at":"`+reservedAt+`"`)
		same(t, "used", limitertest.Spent(s.Decide("tokens", "acme", `"action":"peek"`).Results[0]), 1)
	})
}

// A take of 0 leaves no name, and an edited override keeps no record of its earlier calendar.
func TestChargeAfterATakeOfNothingCountsUnderAChangedOverride(t *testing.T) {
	tokens := "  tokens: {limit: 9, period: month, counts: cost, key: [params.org]}"
	limitertest.WithBuckets(t, tokens, func(t *testing.T, s *limitertest.Nodes) {
		s.Clock.Advance(time.Date(2026, 1, 31, 23, 59, 50, 0, time.UTC).Sub(s.Clock.Now()))
		s.Set(limiter.Override{BillingDay: 15})
		reservedAt := s.Decide("tokens", "acme", `"cost":0`).ReservedAt
		s.Clock.Advance(20 * time.Second)
		s.Set(limiter.Override{BillingDay: 15, Limits: map[string]int64{"tokens": 20}})
		s.Decide("tokens", "acme", `"action":"charge","cost":2,"reserved_at":"`+reservedAt+`"`)
		same(t, "used", limitertest.Spent(s.Decide("tokens", "acme", `"action":"peek"`).Results[0]), 2)
	})
}

func TestTakeThatWasPlannedBeforeARemovalStaysListed(t *testing.T) {
	limitertest.WithPlans(t, 200, func(t *testing.T, s *limitertest.Nodes) {
		s.Limiters = s.Limiters[:1]
		s.Ask("monthly", "1", "")
		s.Ask("monthly", "1", `"action":"refund","undo":["monthly"]`)
		time.Sleep(200 * time.Millisecond)
		var b limiter.Batch
		b.Add(&policy.Request{Buckets: []string{"monthly"}, Params: map[string]string{"org": "1"}})
		s.Next().CountAfter(t.Context(), &b, func() {
			removed, _ := s.Next().Engine().PurgeNames(t.Context(), false)
			same(t, "the purge", fmt.Sprint(removed, s.Usage(limiter.UsageQuery{})), "1")
		})
		same(t, "the list", s.Usage(limiter.UsageQuery{}), "[org:1] 1/100 01-01 to 02-01")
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

func TestZoneOfAnOverrideDoesNotContinueADayThatHasEnded(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: day, zone: Europe/Berlin"))
		s.Ask("posts", "acme", `"cost":100`)
		s.Clock.Advance(23*time.Hour + 10*time.Minute)
		s.Set(limiter.Override{Zone: "Europe/London"})
		same(t, "the short day", s.Ask("posts", "acme", ""), "1/100 until 01-02 00:00")
	})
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
