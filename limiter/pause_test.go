package limiter_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

// provider regains 1,000 tokens a second.
var provider = policy.Limit{Key: "llm", Limit: 60_000, Window: "1m", Burst: 40_000, Wait: "1m"}

// callOf returns a call about one limit.
func callOf(action leaky.Action, limit policy.Limit, cost int64) *limiter.Checks {
	limit.Cost = cost
	return &limiter.Checks{Action: action, Limits: []policy.Limit{limit}}
}

func pauseOf(limit policy.Limit, pause string) *limiter.Checks {
	limit.Pause = pause
	return callOf(leaky.Charge, limit, 0)
}

// workers ask three nodes in turn.
type workers struct{ *limitertest.Nodes }

func withWorkers(t *testing.T, f func(*testing.T, workers)) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) { f(t, workers{s}) })
}

func (w workers) send(c *limiter.Checks) *limiter.Checks {
	w.T.Helper()
	same(w.T, "error", w.Next().Check(w.T.Context(), c), nil)
	return c
}

// nextTurn returns how long a call for one token would wait.
func (w workers) nextTurn() time.Duration {
	w.T.Helper()
	return w.send(callOf(leaky.Peek, provider, 1)).Delay
}

func TestPauseHoldsWhileWorkersSettle(t *testing.T) {
	withWorkers(t, func(t *testing.T, w workers) {
		for range 5 {
			same(t, "delay", w.send(callOf(leaky.Take, provider, 8000)).Delay, 0)
		}
		w.send(pauseOf(provider, "30s"))
		for i := range 5 {
			w.send(callOf(leaky.Refund, provider, 7500))
			same(t, "the next turn", w.nextTurn(), time.Duration(30-6*i)*time.Second)
			w.Clock.Advance(6 * time.Second)
		}
		same(t, "a refund after the pause", w.send(callOf(leaky.Refund, provider, 7500)).Result(0).Remaining, 7501)
	})
}

func TestPauseHoldsAgainstRefundsInItsOwnArray(t *testing.T) {
	for name, pauseAt := range map[string]int{"pause first": 0, "pause last": 1} {
		withWorkers(t, func(t *testing.T, w workers) {
			calls, errs := make([]*limiter.Checks, 3), make([]error, 3)
			calls[2] = callOf(leaky.Peek, provider, 1)
			calls[pauseAt], calls[1-pauseAt] = pauseOf(provider, "30s"), callOf(leaky.Refund, provider, 7500)
			w.Next().CheckAll(t.Context(), calls, errs)
			same(t, name, calls[2].Delay, 30*time.Second)

			calls[pauseAt] = callOf(leaky.Refund, provider, 100)
			w.Next().CheckAll(t.Context(), calls, errs)
			same(t, "after further refunds", w.nextTurn(), 30*time.Second)
			same(t, "errors", [3]error(errs), [3]error{})
		})
	}
}

func TestPauseLeavesRefundsToOtherWindowsOfItsKey(t *testing.T) {
	daily := policy.Limit{Key: provider.Key, Limit: 1_000_000, Window: "1d", Wait: "1m"}
	for _, each := range []bool{false, true} {
		withWorkers(t, func(t *testing.T, w workers) {
			w.send(callOf(leaky.Take, daily, 8000))
			w.send(pauseOf(provider, "30s"))
			both := callOf(leaky.Refund, daily, 7500)
			both.Limits, both.Each = append(both.Limits, callOf(leaky.Refund, provider, 7500).Limits...), each
			same(t, "left for the day", w.send(both).Result(0).Remaining, 999_500)
			same(t, "the next turn", w.nextTurn(), 30*time.Second)
		})
	}
}

func TestRefundsCountAgainAfterAResetOfAPause(t *testing.T) {
	for pause, taken := range map[string]int64{"30s": 39_000, "1h": 40_000, "1d": 40_000} {
		withWorkers(t, func(t *testing.T, w workers) {
			w.send(pauseOf(provider, pause))
			w.send(callOf(leaky.Reset, provider, 0))
			w.send(callOf(leaky.Take, provider, taken))
			w.send(callOf(leaky.Refund, provider, taken))
			same(t, "left after "+pause, w.send(callOf(leaky.Peek, provider, 1)).Result(0).Remaining, 40_000)
		})
	}
}

func TestRefundShortensALineThatIsNotPaused(t *testing.T) {
	withWorkers(t, func(t *testing.T, w workers) {
		w.send(callOf(leaky.Take, provider, 40_000))
		w.send(callOf(leaky.Take, provider, 30_000))
		w.send(callOf(leaky.Refund, provider, 10_001))
		same(t, "the next turn", w.nextTurn(), 20*time.Second)
	})
}

const roundTrip = 2 * time.Millisecond

// withDistantWorkers is withWorkers on a network with that round trip.
func withDistantWorkers(t *testing.T, f func(*testing.T, workers)) {
	synctest.Test(t, func(t *testing.T) {
		delay := func(string, string) time.Duration { return roundTrip / 2 }
		f(t, workers{limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, "version: 1"), Delay: delay})})
	})
}

func TestPauseHoldsAgainstRefundsThatAreUnderWay(t *testing.T) {
	withDistantWorkers(t, func(t *testing.T, w workers) {
		for lead := roundTrip / 8; lead < 2*roundTrip; lead += roundTrip / 4 {
			for range w.Limiters {
				var settling sync.WaitGroup
				for i, l := range w.Limiters {
					refund := callOf(leaky.Refund, provider, 3000)
					refund.Limits = append(refund.Limits, refund.Limits...) // one bucket, twice
					settling.Go(func() {
						if i == 0 {
							l.CheckAll(t.Context(), []*limiter.Checks{refund}, []error{nil})
						} else {
							same(t, "error", l.Check(t.Context(), refund), nil)
						}
					})
				}
				time.Sleep(lead)
				w.send(pauseOf(provider, "30s"))
				settling.Wait()
				same(t, "the next turn if the refunds began earlier by "+lead.String(), w.nextTurn(), 30*time.Second)
				w.Clock.Advance(2 * time.Minute)
			}
		}
	})
}

func TestOnlyARefundWithWaitTakesAFurtherRoundTrip(t *testing.T) {
	withDistantWorkers(t, func(t *testing.T, w workers) {
		roundTrips := func(c *limiter.Checks) (most int) {
			for range w.Limiters {
				began := time.Now()
				w.send(c)
				most = max(most, int(time.Since(began)/roundTrip))
			}
			return most
		}
		roundTrips(callOf(leaky.Take, provider, 1)) // connects the nodes
		plain := provider
		plain.Wait = ""
		same(t, "a refund without wait", roundTrips(callOf(leaky.Refund, plain, 1)), 1)
		same(t, "a refund with wait", roundTrips(callOf(leaky.Refund, provider, 1)), 2)
		same(t, "a pause", roundTrips(pauseOf(provider, "30s")), 1)
	})
}

func TestLongPauseHoldsToItsEnd(t *testing.T) {
	withWorkers(t, func(t *testing.T, w workers) {
		w.send(pauseOf(provider, "1d"))
		for hours := 24; hours > 0; hours -= 8 {
			refund := w.send(callOf(leaky.Refund, provider, 7500))
			want := time.Duration(hours)*time.Hour + 39_999*time.Millisecond
			same(t, "the time until the bucket is empty", refund.Result(0).ResetAfter, want)
			w.Clock.Advance(8 * time.Hour)
		}
	})
}

func TestResetEndsAPauseForLaterRefunds(t *testing.T) {
	for _, c := range []struct {
		ended, next string
		want        time.Duration
	}{{"30s", "", 0}, {"1h", "30s", 30 * time.Second}} {
		withWorkers(t, func(t *testing.T, w workers) {
			w.send(pauseOf(provider, c.ended))
			w.send(callOf(leaky.Reset, provider, 0))
			w.send(callOf(leaky.Take, provider, 40_000))
			if c.next != "" {
				w.send(pauseOf(provider, c.next))
			}
			w.send(callOf(leaky.Refund, provider, 37_500))
			same(t, "the next turn", w.nextTurn(), c.want)
		})
	}
}
