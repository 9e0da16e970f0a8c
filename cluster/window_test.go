package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
)

// A count keeps its spent share when the window changes. The former count is emptied, so that it does
// not fill this one again later. The replica has both words.
func TestChangedWindow(t *testing.T) {
	for _, c := range []struct {
		name        string
		before, now time.Duration
		crash       bool
	}{
		{"shorter", 20 * time.Second, 2 * time.Second, false},
		{"shorter, and the owner crashes", 20 * time.Second, 2 * time.Second, true},
		{"longer", 2 * time.Second, 20 * time.Second, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes := w.together(both, "n1", "n2")
				replica, owner := nodes[0], nodes[1]
				p := owned(t, both, "n2 n1")
				before, now := one(check(p, 2, rule(t, 2, c.before))), one(check(p, 4, rule(t, 2, c.now)))
				now[0][0].Former = leaky.Former{Fingerprint: 2, Window: c.before}
				same(t, "before", show(owner.Decide(t.Context(), before, take)), "+1")
				same(t, "before", show(owner.Decide(t.Context(), before, take)), "+0")
				same(t, "through the replica", show(replica.Decide(t.Context(), now, peek)), "-0")
				same(t, "through the owner", show(owner.Decide(t.Context(), now, take)), "-0")
				same(t, "the former bucket", show(owner.Decide(t.Context(), before, peek)), "+2")
				asked := owner
				if c.crash {
					time.Sleep(70 * time.Millisecond)
					w.net.Crash(hostOf("n2"))
					synctest.Wait()
					asked = replica
					same(t, "after the crash", show(asked.Decide(t.Context(), now, take)), "-0 degraded")
				}
				time.Sleep(c.now)
				same(t, "drained", show(asked.Decide(t.Context(), now, take)), "+1")
			})
		})
	}
}
