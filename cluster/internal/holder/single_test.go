package holder

import (
	"fmt"
	"testing"
	"time"

	"weir/tests/kit/effort"
)

// A node crashes, is paused or slow. Calls to all other nodes are answered, and only changes that
// no other node had are lost.
func TestNoCallFailsIfOneNodeFails(t *testing.T) {
	effort.Long(t)
	each := uint64(max(1, *runs/50))
	for _, c := range []struct {
		what string
		long int64
	}{{"crash", 0}, {"pause", 10_000}, {"pause", 300}, {"slow", 4000}} {
		for _, members := range []int{3, 5} {
			t.Run(fmt.Sprintf("%s %dms of %d", c.what, c.long, members), func(t *testing.T) {
				var total sum
				for seed := range each {
					s := schedule{seed: seed, members: members, class: c.what, changes: []change{{at: 300, what: c.what, who: int(seed), long: c.long}}}
					w := play(s, false)
					for _, f := range w.faults {
						t.Errorf("%s: %s", s, f)
					}
					if w.failed > 0 {
						t.Errorf("%s: %d of %d calls failed", s, w.failed, w.calls)
					}
					total.add(w)
				}
				t.Logf("%d calls, %d failed, %d degraded, slowest %s, %d admitted above a limit, %d of one bucket",
					total.calls, total.failed, total.degraded, time.Duration(total.slowest), total.extra, total.worst)
				// One and a half forward timeouts, and 12 ms each way for a message.
				if most := (100 + 50 + 2*12) * ms; c.what != "slow" && total.slowest > most {
					t.Errorf("a call took %s, want at most %s", time.Duration(total.slowest), time.Duration(most))
				}
			})
		}
	}
}

// Millions of random schedules have found faults in these.
func TestSchedulesThatOnceFailed(t *testing.T) {
	for _, s := range []schedule{
		{seed: 30925477, members: 4, class: "graceful", changes: []change{
			{at: 300, what: "restart", who: 0}, {at: 1303, what: "restart", who: 1}, {at: 1303, what: "restart", who: 1},
			{at: 1303, what: "leave", who: 2}, {at: 1303, what: "join", who: 0}}},
		// A node that has just joined learns of a holder that is not in its view yet.
		{seed: 507, members: 6, class: "graceful", changes: []change{{at: 300, what: "join", who: 7}, {at: 503, what: "join", who: 0}}},
		// After a long pause, a node and the others believe that each other is dead.
		{seed: 1000, members: 4, class: "pauses", changes: []change{{at: 300, what: "pause", who: 2, long: 3556}}},
	} {
		for _, f := range play(s, false).faults {
			t.Errorf("%s: %s", s, f)
		}
	}
}
