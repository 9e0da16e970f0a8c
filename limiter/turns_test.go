package limiter_test

// These tests follow the advice of docs/recipes/workers.md, and show what happens without it.

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

// Thirty callers share 10 turns a second. Each gives up after 2 seconds, its work takes half a second, and a refused one
// asks again at the next tick.
func TestWaitBelowTheCallersTimeoutKeepsServing(t *testing.T) {
	const tick, timeout, work = 100 * time.Millisecond, 2 * time.Second, 500 * time.Millisecond
	for wait, want := range map[string]int{"30s": 0, "1400ms": 100} {
		withWorkers(t, func(t *testing.T, w workers) {
			limit := policy.Limit{Key: "api", Limit: 10, Window: "1s", Burst: 1, Wait: wait}
			var busyUntil [30]time.Duration
			served := 0 // of the calls that begin in the second ten seconds
			for now := time.Duration(0); now < 20*time.Second; now += tick {
				for i := range busyUntil {
					if busyUntil[i] > now {
						continue
					}
					turn := w.send(callOf(leaky.Take, limit, 1))
					if !turn.Allowed() {
						continue
					}
					busyUntil[i] = now + min(turn.Delay+work, timeout)
					if turn.Delay+work < timeout && now >= 10*time.Second {
						served++
					}
				}
				w.Clock.Advance(tick)
			}
			same(t, "served with a wait of "+wait, served, want)
		})
	}
}

func TestBusyTenantHoldsNoOtherBackIfItWaitsForItsOwnLimitFirst(t *testing.T) {
	all := policy.Limit{Key: "all", Group: "bot", Limit: 30, Window: "1s", Wait: "1m", Cost: 1}
	chat := func(name string) policy.Limit {
		return policy.Limit{Key: name, Group: "bot", Limit: 1, Window: "1s", Wait: "1m", Cost: 1}
	}
	withWorkers(t, func(t *testing.T, w workers) {
		waitForBoth := func(name string) time.Duration {
			call := callOf(leaky.Take, chat(name), 1)
			call.Limits = append(call.Limits, all)
			return w.send(call).Delay
		}
		for range 20 {
			waitForBoth("busy")
		}
		same(t, "the wait of another chat", waitForBoth("quiet").Round(time.Second), 18*time.Second)
	})
	withWorkers(t, func(t *testing.T, w workers) {
		waitForEach := func(name string) (waited time.Duration) {
			for _, limit := range []policy.Limit{chat(name), all} {
				delay := w.send(callOf(leaky.Take, limit, 1)).Delay
				w.Clock.Advance(delay)
				waited += delay
			}
			return waited
		}
		for i := range 20 {
			same(t, "the wait of the busy chat", waitForEach("busy"), time.Duration(min(i, 1))*time.Second)
			same(t, "the wait of another chat", waitForEach(string(rune('a'+i))), 0)
		}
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
