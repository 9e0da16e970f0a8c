package cluster

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
)

func TestDecisionsOfLoneNodeAreDegraded(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, members := w.node("n1", "n1:active")
		w.settle(n1)
		r := rule(t, 3, time.Hour)
		two := [][]leaky.Check{{check(1, 2, r)}, {}, {check(2, 2, r)}}
		same(t, "with others", show(n1.Decide(t.Context(), two, take)), "+2; ; +2")
		members.alone.Store(true)
		same(t, "alone", show(n1.Decide(t.Context(), two, take)), "+1 degraded; ; +1 degraded")
		same(t, "counted", degraded(n1), "alone=2")
		results, taken := n1.TakeAll(t.Context(), two)
		same(t, "all or nothing", show(results), "+0 degraded; ; +0 degraded")
		same(t, "taken", taken, true)
		results, taken = n1.TakeAll(t.Context(), two)
		same(t, "refused", show(results), "-0 degraded; ; -0 degraded")
		same(t, "taken", taken, false)
		members.alone.Store(false)
		same(t, "with others again", show(n1.Decide(t.Context(), two, take)), "-0; ; -0")
	})
}

func TestCachedRefusalOfLoneNodeIsDegraded(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		c := check(a.partition, 8, rule(t, 1, time.Minute))
		for _, want := range []string{"+0", "-0", "-0"} {
			a.expect("before", want, 1, takeCached, c)
		}
		a.config.Members.(*testMembers).alone.Store(true)
		a.expect("cached", "-0 degraded", 0, takeCached, c)
	})
}

func TestNodeWaitsForExpectedMembers(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, members := w.node("n1", "n1:joining n2:failed", func(c *Config) { c.Expect = 3 })
		w.node("n2", "n1:joining n2:active")
		waited := make(chan error, 1)
		go func() { waited <- n1.AwaitExpected(t.Context()) }()
		for _, sees := range []string{"n1:joining n2:failed", "n1:joining n2:active n3:failed"} {
			members.set(view(sees))
			time.Sleep(time.Second)
			if len(waited) > 0 {
				t.Errorf("it does not wait, and sees %s", sees)
			}
		}
		members.set(view("n1:joining n2:active n3:joining"))
		if err := <-waited; err != nil {
			t.Error(err)
		}
	})
}

// The members are real, so that a node cannot list the forgotten one again.
func TestForgetRemovesMemberEverywhere(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1 := w.start("n1", 1)
		n2, n3 := w.start("n2", 1, "n1"), w.start("n3", 1, "n1")
		w.awaitAll(3, n1, n2, n3)
		found, unreached := n1.Forget(t.Context(), "n3")
		same(t, "found a living member", found, false)
		same(t, "unreached", unreached, 0)
		w.crash(n3)
		w.awaitAll(2, n1, n2)
		found, unreached = n1.Forget(t.Context(), "n3")
		same(t, "found", found, true)
		same(t, "unreached", unreached, 0)
		_, listed := n1.View().Member("n3")
		same(t, "listed here", listed, false)
		w.await("n2 has forgotten it", n2, func(v *ring.View) bool { return len(v.Members()) == 2 })
		found, _ = n1.Forget(t.Context(), "n3")
		same(t, "found twice", found, false)
	})
}
