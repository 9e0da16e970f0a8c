package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"weir/cluster/internal/holder"
	"weir/leaky"
	"weir/ring"
)

// A node opens no partition while a silent member may hold it.
func TestOpensNothingWhileMemberIsSilent(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		a, _ := w.node("n1", both)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := a.AwaitOwn(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
		same(t, "held", a.Replication().Held, 0)
		b, _ := w.node("n2", both)
		began := time.Now()
		for _, n := range []*Cluster{a, b} {
			if err := n.AwaitOwn(t.Context()); err != nil {
				t.Error(err)
			}
			same(t, "held by "+n.self.Name, n.Replication().Held, view(both).Owned(n.self.Name))
		}
		// n1 has failed to connect for long, so it retries only after a second.
		within(t, "time of it", time.Since(began), 0, 1200*time.Millisecond)
		w.settle(a, b)
	})
}

// A node that owns nothing, or is alone, need not wait.
func TestAwaitOwnAndEmptyReturnAtOnce(t *testing.T) {
	for _, sees := range []string{"n1:active", "n1:joining n2:joining", "n1:leaving"} {
		virtually(t, func(t *testing.T, w *world) {
			a, _ := w.node("n1", sees)
			began := time.Now()
			if err := a.AwaitOwn(t.Context()); err != nil {
				t.Error(err)
			}
			same(t, "own, seen: "+sees, time.Since(began), 0)
		})
	}
	virtually(t, func(t *testing.T, w *world) {
		a, d := w.node("n1", "n1:active")
		a.Decide(t.Context(), one(check(7, 1, rule(t, 2, time.Hour))), take)
		d.set(view("n1:leaving"))
		began := time.Now()
		if err := a.AwaitEmpty(t.Context()); err != nil {
			t.Error(err)
		}
		within(t, "empty, the last one", time.Since(began), 0, holder.Beat)
	})
}

// No other node can take the partitions of a leaving node. It must continue to decide.
func TestAwaitEmptyEndsWithContext(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		a, d := w.node("n1", both)
		b, _ := w.node("n2", both)
		w.settle(a, b)
		w.net.Isolate(hostOf("n2"))
		defer w.net.Reconnect(hostOf("n2"))
		d.set(view("n1:leaving n2:active"))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := a.AwaitEmpty(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
		near := one(check(owned(t, both, "n1"), 1, rule(t, 2, time.Hour)))
		out := a.Decide(t.Context(), near, orAlone(leaky.Take))
		same(t, "what remains", out[0].Results[0].Remaining, 1)
	})
}

func TestLeavingNodeWaitsOnlyAWhileForAnHeirThatDies(t *testing.T) {
	for sees, want := range map[string]time.Duration{"n1:leaving n2:failed": successorPatience, "n1:leaving": 0} {
		virtually(t, func(t *testing.T, w *world) {
			a, d := w.node("n1", both)
			b, _ := w.node("n2", both)
			w.settle(a, b)
			var diedAt time.Time
			time.AfterFunc(time.Second, func() {
				w.net.Crash(hostOf("n2"))
				diedAt = time.Now()
				d.set(view(sees))
			})
			w.mustSoon("the hand-over ends", a.AwaitEmpty)
			within(t, sees, time.Since(diedAt), want-time.Second, want+time.Second)
		})
	}
}

// One of two nodes leaves. It must not wait for a new replica, because there is no third node.
func TestOneOfTwoLeaves(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, seenByA := w.node("n1", both)
		b, seenByB := w.node("n2", both)
		w.settle(a, b)
		r := rule(t, 9, 300*time.Hour)
		far := one(check(owned(t, both, "n2"), 1, r))
		same(t, "before", show(a.Decide(t.Context(), far, take)), "+8")
		const left = "n1:active n2:leaving"
		seenByA.set(view(left))
		seenByB.set(view(left))
		began := time.Now()
		if err := b.AwaitEmpty(t.Context()); err != nil {
			t.Error(err)
		}
		within(t, "time of it", time.Since(began), 0, 500*time.Millisecond)
		same(t, "held by n1", a.Replication().Held, ring.Partitions)
		same(t, "after", show(a.Decide(t.Context(), far, take)), "+7")
	})
}
