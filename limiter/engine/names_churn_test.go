package engine_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/records"
	"weir/limiter"
	"weir/tests/kit/limitertest"
)

// twoAPIs sends the requests of acme in turns: with the plan PRO, and without.
type twoAPIs struct {
	*limitertest.Nodes
	nodes [2]int // that each API asks
	sent  int
}

func (a *twoAPIs) send(requests int, pause time.Duration) {
	for range requests {
		api := a.sent % 2
		for a.Next() != a.Limiters[(a.nodes[api]+2)%3] { // Ask takes the node after that one
			continue
		}
		a.Ask("monthly", "acme", [2]string{`"caller":{"account":"a","flags":["PRO"]}`, `"caller":{"account":"a"}`}[api])
		a.sent++
		time.Sleep(pause)
		a.Clock.Advance(pause)
	}
}

// expectLastPlan checks the usage list of each node.
func (a *twoAPIs) expectLastPlan(when string) {
	a.T.Helper()
	want := fmt.Sprintf(" %d/%d ", a.sent, [2]int{100, 1000}[a.sent%2])
	for range a.Limiters {
		if got := a.Usage(limiter.UsageQuery{}); !strings.Contains(got, want) {
			a.T.Errorf("%s, with the nodes %v: got %s, want%s", when, a.nodes, got, want)
		}
	}
}

func TestNameEndsWithThePlanOfTheLastRequest(t *testing.T) {
	for _, nodes := range [][2]int{{0, 0}, {0, 1}} {
		for _, requests := range []int{3, 10, 21, 22, 35, 36} {
			limitertest.WithPlans(t, 200, func(t *testing.T, s *limitertest.Nodes) {
				a := &twoAPIs{Nodes: s, nodes: nodes}
				a.send(requests, 300*time.Millisecond)
				time.Sleep(3 * time.Second)
				a.expectLastPlan("after a churn")

				s.Clock.Advance(time.Minute)
				a.send(1, 200*time.Millisecond)
				a.expectLastPlan("after a single change")
			})
		}
	}
}

func TestAlternatingPlansCauseFewWrites(t *testing.T) {
	limitertest.WithPlans(t, 200, func(t *testing.T, s *limitertest.Nodes) {
		var writes atomic.Int64
		latest := ""
		s.Clusters[2].Records().Watch(records.Names, func(batch []records.Record) {
			for _, r := range batch {
				if r.Value != latest { // a watcher also gets a name that has only moved in memory
					writes.Add(1)
				}
				latest = r.Value
			}
		})
		a := &twoAPIs{Nodes: s, nodes: [2]int{0, 1}}
		a.send(90, 200*time.Millisecond)
		time.Sleep(4 * time.Second)
		// The first name and eight changes are written at once. Then each of two nodes writes about once in three seconds.
		if n := writes.Load(); n > 9+2*8 {
			t.Errorf("%d writes for 90 requests in 18 seconds", n)
		}
		a.expectLastPlan("in the end")
	})
}

func TestLeavingNodeWritesThePlanThatItHasPostponed(t *testing.T) {
	limitertest.WithPlans(t, 200, func(t *testing.T, s *limitertest.Nodes) {
		a := &twoAPIs{Nodes: s}
		a.send(12, 200*time.Millisecond)
		s.Limiters[0].Engine().SettleNames(t.Context())
		a.expectLastPlan("at once")
	})
}
