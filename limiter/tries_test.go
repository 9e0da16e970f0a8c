package limiter_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

const clearedLockout = "window: 15m, cleared_by_succeed: true"

// loginNodes asks about the operation log_in for one account.
type loginNodes struct{ *limitertest.Nodes }

func withLockout(t *testing.T, fields string, f func(*testing.T, loginNodes)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, loginNodes{limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, `
version: 1
allowances:
  log_in:
    failures: {kind: lockout, key: account, limit: 5, effect: warn_owner, `+fields+`}
    address:  {kind: bucket, key: ip64, limit: 1000, window: 1000h}`)})})
	})
}

func (s loginNodes) sendTo(l *limiter.Limiter, action string) limiter.Decision {
	request := policy.OperationRequest{Action: action, Subject: policy.Subject{Account: "ann", IP: "192.0.2.1"}}
	d, err := l.Operate(s.T.Context(), "log_in", &request)
	same(s.T, action, err, nil)
	return d
}

// send returns the effects, and what is left and the wait in each result.
func (s loginNodes) send(action string) string {
	d := s.sendTo(s.Next(), action)
	text := fmt.Sprint(d.Allowed(), d.Effects)
	for _, r := range d.Results {
		text += fmt.Sprintf(" %s %d %s", r.Bucket, r.Remaining, r.RetryAfter)
	}
	return text
}

// tryAtOnce returns how many of so many concurrent takes pass.
func (s loginNodes) tryAtOnce(n int) int64 {
	var passed atomic.Int64
	var all sync.WaitGroup
	for range n {
		l := s.Next()
		all.Go(func() {
			if d := s.sendTo(l, "take"); d.Allowed() {
				passed.Add(1)
			}
		})
	}
	all.Wait()
	return passed.Load()
}

func TestLockoutAdmitsOnlyItsLimitOfConcurrentGuesses(t *testing.T) {
	withLockout(t, clearedLockout, func(t *testing.T, s loginNodes) {
		same(t, "guesses", s.tryAtOnce(100), 5)
		same(t, "before they have failed", s.send("take"), "false [] log_in/failures 0 10s")
		same(t, "a peek", s.send("peek"), "false [] log_in/failures 0 10s log_in/address 995 0s")
		for range 5 {
			s.send("fail")
		}
		same(t, "afterwards", s.send("take"), "false [warn_owner] log_in/failures 0 15m0s")
	})
}

func TestEarlierFailuresAddAtMostFourGuesses(t *testing.T) {
	withLockout(t, clearedLockout, func(t *testing.T, s loginNodes) {
		for range 4 {
			s.send("take")
			s.send("fail")
		}
		same(t, "at once", s.tryAtOnce(100), 1)
		s.Clock.Advance(10 * time.Second)
		same(t, "later", s.tryAtOnce(100), 5)
	})
}

func TestTriesWithoutAFailureDelayNobodyForLong(t *testing.T) {
	withLockout(t, clearedLockout, func(t *testing.T, s loginNodes) {
		for i := range 20 {
			same(t, "a right password", s.send("take"), fmt.Sprint("true [] log_in/failures 5 0s log_in/address ", 999-i, " 0s"))
			s.send("succeed")
		}
		same(t, "tries that nobody reports", s.tryAtOnce(6), 5)
		s.Clock.Advance(10 * time.Second)
		same(t, "ten seconds later", s.tryAtOnce(6), 5)
		s.send("reset")
		same(t, "after a reset", s.tryAtOnce(6), 5)
	})
}

func TestTriesEndWithAShortLockout(t *testing.T) {
	withLockout(t, "window: 2s, cleared_by_succeed: true", func(t *testing.T, s loginNodes) {
		s.tryAtOnce(5)
		same(t, "the sixth", s.send("take"), "false [] log_in/failures 0 2s")
	})
}

func TestLockoutWithoutSucceedCountsNoTries(t *testing.T) {
	withLockout(t, "window: 15m, cleared_by_succeed: false", func(t *testing.T, s loginNodes) {
		same(t, "right passwords", s.tryAtOnce(100), 100)
	})
}

func TestWhyShowsTheWaitOfTries(t *testing.T) {
	withLockout(t, clearedLockout, func(t *testing.T, s loginNodes) {
		s.tryAtOnce(5)
		l := s.Next()
		s.sendTo(l, "take")
		s.Clock.Advance(3 * time.Second)
		customers := l.CustomerService()
		refusals := customers.Refusals(t.Context(), customers.Owner(&policy.Caller{Account: "ann"}))
		same(t, "the refusal", fmt.Sprint(refusals[0].Bucket, " ", refusals[0].RetryAfter), "log_in/failures 7")
		found, _ := customers.Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{{Value: "ann"}}})
		same(t, "the limit", fmt.Sprint(found.Limits[0].Bucket, " ", found.Limits[0].RetryAfter), "log_in/failures 7")
	})
}
