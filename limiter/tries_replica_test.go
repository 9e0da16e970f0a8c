package limiter_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/tests/kit/limitertest"
)

// withSlowReplica runs f on a primary whose replica gets each message 60 ms late. A holder waits only 40 ms for it.
func withSlowReplica(t *testing.T, f func(*testing.T, loginNodes)) {
	synctest.Test(t, func(t *testing.T) {
		var delay atomic.Int64
		nodes := limitertest.StartNodes(t, limitertest.Config{
			Names: []string{"a", "b"}, Primary: "a", Replicas: 1,
			Delay: func(_, _ string) time.Duration { return time.Duration(delay.Load()) },
			Policy: limitertest.Parse(t, `
version: 1
allowances:
  log_in:
    failures: {kind: lockout, key: account, limit: 5, `+clearedLockout+`}`),
		})
		time.Sleep(5 * time.Second) // The replica gets its first copy.
		delay.Store(int64(60 * time.Millisecond))
		f(t, loginNodes{nodes})
	})
}

// expectAtPrimary sends an action to the primary, and checks how long its answer takes and whether it is degraded.
func (s loginNodes) expectAtPrimary(action string, took time.Duration, degraded bool) {
	s.T.Helper()
	began := time.Now()
	d := s.sendTo(s.Limiters[0], action)
	same(s.T, action+" is allowed", d.Allowed(), true)
	same(s.T, "the time of "+action, time.Since(began), took)
	same(s.T, action+" is degraded", d.Degraded, degraded)
}

func TestSlowReplicaNeitherDelaysNorDegradesARightLogin(t *testing.T) {
	for _, passwordCheck := range []time.Duration{0, 80 * time.Millisecond, time.Second} {
		withSlowReplica(t, func(t *testing.T, s loginNodes) {
			for range 7 { // The lockout would refuse the sixth take if its tries stayed.
				s.expectAtPrimary("take", 0, false)
				time.Sleep(passwordCheck)
				s.expectAtPrimary("succeed", 0, false)
			}
		})
	}
}

func TestClearingFailuresWaitsForASlowReplica(t *testing.T) {
	for _, action := range []string{"succeed", "reset"} {
		withSlowReplica(t, func(t *testing.T, s loginNodes) {
			s.expectAtPrimary("take", 0, false)
			s.expectAtPrimary("fail", 0, false)
			time.Sleep(time.Second)
			s.expectAtPrimary(action, 40*time.Millisecond, true)
		})
	}
}
