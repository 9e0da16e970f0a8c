package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
)

func ruleOf(t *testing.T, kind leaky.Kind, limit int64, window time.Duration) leaky.Rule {
	t.Helper()
	r, err := leaky.NewRule(kind, limit, window)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// pausable makes the calls of a node stand still on request, at their next look at the clock. Their
// timers expire meanwhile, and replies are read last.
func (w *world) pausable(name string) (pause func(time.Duration)) {
	var until atomic.Int64
	w.beforeOpen = func(c *Cluster) {
		if c.Self() == name {
			c.config.RPC.Clock = func() int64 {
				time.Sleep(time.Until(time.Unix(0, until.Load())))
				return time.Now().UnixNano()
			}
		}
	}
	return func(d time.Duration) {
		until.Store(time.Now().Add(d).UnixNano())
		w.net.Isolate(hostOf(name))
		time.Sleep(d + hop)
		w.net.Reconnect(hostOf(name))
	}
}

func TestPausedAskerTakesOnce(t *testing.T) {
	for _, length := range []time.Duration{99 * time.Millisecond, 130 * time.Millisecond, 2500 * time.Millisecond} {
		t.Run(length.String(), func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				pause := w.pausable("n1")
				nodes := w.together(three, "n1", "n2", "n3")
				p := owned(t, three, "n2 n3")
				daily := rule(t, 1, 24*time.Hour)
				reserve := leaky.Check{Partition: p, Fingerprint: 2, Rule: ruleOf(t, leaky.Meter, 1000, 24*time.Hour), Cost: 600}
				short, cancel := context.WithTimeout(t.Context(), 15*time.Millisecond)
				defer cancel()
				impatient, leave := context.WithCancel(t.Context())
				time.AfterFunc(length, leave)

				var calls sync.WaitGroup
				ask := func(ctx context.Context, what string, c leaky.Check, round txn.Round, want string) {
					calls.Go(func() { same(t, what, show(nodes[0].Decide(ctx, one(c), round)), want) })
				}
				ask(t.Context(), "first request", check(p, 1, daily), take, "+0")
				ask(t.Context(), "reservation", reserve, atHolder(leaky.TakeAll), "+400")
				ask(short, "with a deadline", check(p, 3, daily), take, "+0")
				ask(impatient, "a caller that leaves", check(p, 4, daily), take, "degraded")
				time.Sleep(hop + hop/2) // the replies are on their way
				pause(length)
				calls.Wait()
				same(t, "afterwards", show(nodes[1].Decide(t.Context(), one(reserve), atHolder(leaky.Peek))), "-400")
			})
		})
	}
}

// The asking node decides alone while its call waits at the holder. The holder reads that call last.
func TestTakeDecidedAloneCountsOnce(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var late atomic.Bool
		w.net.Delay = func(string, string) time.Duration {
			if late.Swap(false) {
				return 60 * time.Millisecond
			}
			return hop
		}
		nodes := w.together(three, "n1", "n2", "n3")
		far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 9, 300*time.Hour)))
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Millisecond)
		defer cancel()
		synctest.Wait()
		late.Store(true)
		same(t, "alone", show(nodes[0].Decide(ctx, far, takeAlone)), "+8 degraded")
		w.settle(nodes...)
		time.Sleep(200 * time.Millisecond)
		same(t, "next", show(nodes[0].Decide(t.Context(), far, take)), "+7")
	})
}

func TestRepeatedTakeIsDegraded(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 9, 300*time.Hour)))
		time.AfterFunc(hop+hop/2, func() { w.net.Cut(hostOf("n1"), hostOf("n2")) })
		defer w.net.Heal(hostOf("n1"), hostOf("n2"))
		same(t, "after a lost reply", show(nodes[0].Decide(t.Context(), far, take)), "+7 degraded")
	})
}

func TestRetryAfterIncludesDebtOfFormerMeter(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.together("n1:active", "n1")[0]
		debt := leaky.Check{Fingerprint: 1, Rule: ruleOf(t, leaky.Meter, 10, time.Second), Cost: 30}
		n.Decide(t.Context(), one(debt), atHolder(leaky.Charge))
		request := one(check(0, 1, rule(t, 10, time.Second)))
		want := leaky.Result{RetryAfter: 2100 * time.Millisecond, ResetAfter: 3 * time.Second}
		for _, action := range []leaky.Action{leaky.Take, leaky.TakeAll, leaky.Peek} {
			same(t, fmt.Sprint("action ", action), n.Decide(t.Context(), request, atHolder(action))[0].Results[0], want)
		}
		time.Sleep(want.RetryAfter)
		same(t, "after the wait", show(n.Decide(t.Context(), request, take)), "+0")
	})
}

// Two of five nodes hang, and a partition starts empty.
func TestRefilledBucketsAreDegraded(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		const five, rest = three + " n4:active n5:active", three + " n4:failed n5:failed"
		nodes, views := w.nodes(five, "n1", "n2", "n3", "n4", "n5")
		w.settle(nodes...)
		see := func(text string) {
			for _, v := range views[:3] {
				v.set(view(text))
			}
			time.Sleep(time.Second)
		}
		lost, kept, r := owned(t, five, "n4 n5"), owned(t, five, "n4 n1"), rule(t, 1, time.Hour)
		groups := [][]leaky.Check{{check(lost, 1, r)}, {check(lost, 2, r)}, {check(kept, 1, r)}, {check(lost, 3, rule(t, 1, time.Millisecond))}}
		same(t, "before", show(nodes[0].Decide(t.Context(), groups, take)), "+0; +0; +0; +0")
		w.settle(nodes...)
		for _, name := range []string{"n4", "n5"} {
			w.net.Isolate(hostOf(name))
			defer w.net.Reconnect(hostOf(name))
		}
		see(rest)
		same(t, "refilled", show(nodes[0].Decide(t.Context(), groups, take)), "+0 degraded; +0 degraded; -0; +0")
		see(three)
		same(t, "the nodes are forgotten", show(nodes[0].Decide(t.Context(), groups, take)), "-0; -0; -0; +0")
	})
}
