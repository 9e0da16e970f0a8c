package engine_test

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/records"
	"weir/limiter"
	"weir/tests/kit/limitertest"
)

// crowd is three nodes that keep the names of 200 customers.
type crowd struct {
	*limitertest.Nodes
	invented int
}

func withCrowd(t *testing.T, test func(*testing.T, *crowd)) {
	limitertest.WithPlans(t, 200, func(t *testing.T, s *limitertest.Nodes) {
		c := &crowd{Nodes: s}
		c.tidyAfter(0)
		c.tidyAfter(10 * time.Second)
		test(t, c)
	})
}

// invent sends a refunded request for so many new organisations.
func (c *crowd) invent(n int) {
	for range n {
		c.invented++
		c.Ask("monthly", fmt.Sprint(c.invented), "")
		c.Ask("monthly", fmt.Sprint(c.invented), `"action":"refund","undo":["monthly"]`)
	}
	time.Sleep(200 * time.Millisecond)
}

func (c *crowd) tidyAfter(d time.Duration) {
	time.Sleep(d)
	for _, l := range c.Limiters {
		l.Engine().TidyNames(c.T.Context())
	}
	time.Sleep(200 * time.Millisecond)
}

func (c *crowd) names() records.Size { return c.Clusters[0].Records().Size(records.Names) }

func (c *crowd) purge() (removed int) {
	removed, _ = c.Next().Engine().PurgeNames(c.T.Context(), false)
	return removed
}

func (c *crowd) gaps() string { return fmt.Sprint(c.Next().UsageGaps(false), c.Next().UsageGaps(true)) }

const onlyAcme = "[org:acme] 1/100 01-01 to 02-01"

func TestRefundedStrangersLeaveCapacityForCustomers(t *testing.T) {
	withCrowd(t, func(t *testing.T, c *crowd) {
		c.invent(170)
		c.tidyAfter(0)
		same(t, "names far from the bound", c.names().Records, 170)
		c.invent(30)
		c.invent(100)
		c.Ask("monthly", "acme", "")
		c.tidyAfter(0)
		same(t, "the list", c.Usage(limiter.UsageQuery{})+c.gaps(), onlyAcme+"[] []")

		time.Sleep(10 * time.Second) // the tables drop the empty counts
		c.invent(200)
		c.Ask("monthly", "globex", `"cost":2`)
		same(t, "while the flood goes on", c.Usage(limiter.UsageQuery{}), "[org:globex] 2/100 01-01 to 02-01; "+onlyAcme)
		c.tidyAfter(0)
		same(t, "markers", c.names().Markers, 200)
		c.Clock.Advance(time.Minute)
		c.tidyAfter(2 * time.Second)
		same(t, "markers a minute later", c.names().Markers, 0)
	})
}

func TestNoNameIsRemovedWhileAMemberIsMissing(t *testing.T) {
	withCrowd(t, func(t *testing.T, c *crowd) {
		c.invent(200)
		c.Network.Crash("c")
		c.Limiters = c.Limiters[:2]
		c.tidyAfter(time.Second)
		c.tidyAfter(11 * time.Second)
		same(t, "names", c.names().Records, 200)
	})
}

func TestListStaysIncompleteAfterACustomerWasLeftOut(t *testing.T) {
	withCrowd(t, func(t *testing.T, c *crowd) {
		c.invent(200)
		c.Ask("monthly", "acme", "")
		list, _ := c.Next().Usage(t.Context(), limiter.UsageQuery{})
		same(t, "waiting names", list.Waiting, 1)
		time.Sleep(30 * time.Second)
		c.Usage(limiter.UsageQuery{})
		same(t, "the purge", c.purge(), 200)
		same(t, "after it", c.Usage(limiter.UsageQuery{})+c.gaps(), "[monthly] []")
		c.Clock.Advance(40 * 24 * time.Hour)
		same(t, "in the next period", c.gaps(), "[] [monthly]")
		same(t, "dismissed", fmt.Sprint(c.Next().DismissUsageGaps(t.Context())), "1 <nil>")
		same(t, "afterwards", c.gaps(), "[] []")
	})
}

func TestNodeThatStopsReportsItsWaitingNames(t *testing.T) {
	withCrowd(t, func(t *testing.T, c *crowd) {
		c.invent(200)
		limitertest.DecideText(t, c.Limiters[0], `"buckets":["monthly"],"params":{"org":"acme"}`)
		c.Limiters[0].Engine().SettleNames(t.Context())
		same(t, "gaps", fmt.Sprint(c.Limiters[1].UsageGaps(false)), "[monthly]")
		c.On("03-01")
		same(t, "after the next period", c.gaps(), "[] []")
	})
}

func TestPurgeRemovesUnusedNamesOfAnEndedPeriod(t *testing.T) {
	withCrowd(t, func(t *testing.T, c *crowd) {
		c.invent(10)
		c.Ask("monthly", "1", "")
		c.Set(limiter.Override{Subject: limitertest.Org("2"), Flags: []string{"PRO"}})
		c.On("02-10")
		c.invented = 0
		c.invent(4)
		c.Ask("monthly", "3", "")
		same(t, "the purge", c.purge(), 8)
		same(t, "names of the first three", c.names().Records, 6)
	})
}

func TestTakeThatRacesWithARemovalStaysListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delay := func(_, _ string) time.Duration { return time.Millisecond }
		c := &crowd{Nodes: limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, limitertest.Plans), Delay: delay})}
		c.invent(60)
		var takes sync.WaitGroup
		for i := range 60 {
			takes.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond / 4)
				limitertest.DecideText(t, c.Limiters[i%3], fmt.Sprintf(`"buckets":["monthly"],"params":{"org":"%d"}`, i+1))
			})
		}
		removed, _ := c.Next().Engine().PurgeNames(t.Context(), false)
		c.tidyAfter(0)
		takes.Wait()
		list, _ := c.Next().Usage(t.Context(), limiter.UsageQuery{})
		same(t, "the purge has come between the takes", 0 < removed && removed < 60, true)
		same(t, "customers", list.Len(), 60)
	})
}

// Each write of a record first removes those that have expired, so it would wait for all names of a month.
func TestNamesOfAMonthExpireOverAnHour(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		for i := range 1000 {
			s.Take(1, "monthly", fmt.Sprint(i), "")
		}
		s.Clusters[0].FlushNotes(t.Context())
		bySecond := make(map[int64]int)
		for r := range s.Clusters[0].Records().All(records.Names) {
			bySecond[r.Expires.Unix()]++
		}
		seconds := slices.Sorted(maps.Keys(bySecond))
		clock := func(second int64) string { return time.Unix(second, 0).UTC().Format(time.DateTime) }
		same(t, "the first", clock(seconds[0]), "2026-03-04 02:00:01")
		same(t, "the last", clock(seconds[len(seconds)-1]), "2026-03-04 02:59:57")
		same(t, "the most in one second", slices.Max(slices.Collect(maps.Values(bySecond))), 4)
	})
}
