package cluster

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
)

var refund = atHolder(leaky.Refund)

// The holder answers a refund only when its replica has it. So a crash right after the answer does not
// undo the refund.
func TestRefundSurvivesCrash(t *testing.T) {
	for _, c := range []struct {
		name string
		node int // that gets the call
		took time.Duration
	}{
		{"through the owner", 1, 2 * hop},
		{"through the replica", 2, 4 * hop},
		{"through a third node", 0, 4 * hop},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				nodes := w.together(three, "n1", "n2", "n3")
				p := owned(t, three, "n2 n3")
				r := rule(t, 9, 300*time.Hour)
				five := check(p, 1, r)
				five.Cost = 5
				three := check(p, 1, r)
				three.Cost = 3
				same(t, "taken", show(nodes[0].Decide(t.Context(), one(five), take)), "+4")
				time.Sleep(70 * time.Millisecond)
				began := time.Now()
				same(t, "refunded", show(nodes[c.node].Decide(t.Context(), one(three), refund)), "+7")
				same(t, "time of it", time.Since(began), c.took)
				w.net.Crash(hostOf("n2"))
				synctest.Wait()
				same(t, "at the replica", show(nodes[0].Decide(t.Context(), one(check(p, 1, r)), take)), "+6 degraded")
				same(t, "and then", show(nodes[2].Decide(t.Context(), one(check(p, 1, r)), take)), "+5")
			})
		})
	}
}

// A refund does not end at a check that a take would refuse. It never makes a count more than empty.
func TestRefundsAllChecks(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(both, "n1", "n2")[0]
		here, there := owned(t, both, "n1"), owned(t, both, "n2")
		r := rule(t, 2, 300*time.Hour)
		s := [][]leaky.Check{{check(here, 1, r), check(here, 2, r)}, {check(there, 3, r)}}
		same(t, "taken", show(a.Decide(t.Context(), s, take)), "+1 +1; +1")
		same(t, "taken", show(a.Decide(t.Context(), s, take)), "+0 +0; +0")
		same(t, "refused", show(a.Decide(t.Context(), s, take)), "-0; -0")
		same(t, "refunded", show(a.Decide(t.Context(), s, refund)), "+1 +1; +1")
		same(t, "refunded", show(a.Decide(t.Context(), s, refund)), "+2 +2; +2")
		same(t, "more than was spent", show(a.Decide(t.Context(), s, refund)), "+2 +2; +2")
		same(t, "degraded", degraded(a), "")
	})
}

// A silent replica delays the answer for a bounded time. Then the result is degraded, because a failure
// now would undo the refund.
func TestRefundWithSilentReplicaIsDegraded(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(both, "n1", "n2")
		w.net.Cut(hostOf("n1"), hostOf("n2"))
		defer w.net.Heal(hostOf("n1"), hostOf("n2"))
		r := rule(t, 9, 300*time.Hour)
		near := one(check(owned(t, both, "n1"), 1, r))
		a := nodes[0]
		same(t, "taken", show(a.Decide(t.Context(), near, take)), "+8")
		began := time.Now()
		same(t, "refunded", show(a.Decide(t.Context(), near, refund)), "+9 degraded")
		within(t, "time of it", time.Since(began), 40*time.Millisecond, 50*time.Millisecond)
		same(t, "taken again", show(a.Decide(t.Context(), near, take)), "+8")
	})
}

// A waiting group is decided at the same instant at which the context ends. The decision counts.
func TestAwaitPrefersDecisionToEndOfContext(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(both, "n1", "n2")[0]
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		for range 20 {
			g := &group{checks: []leaky.Check{{}}, ready: make(chan holder.Route, 1)}
			g.ready <- holder.Route{Action: holder.Decide}
			a.await(ended, g)
			same(t, "action", g.route.Action, holder.Decide)
		}
	})
}

// A call waits only once for the replicas of all its counts, and leaves nothing behind.
func TestManyRefundsWaitForSilentReplicaOnce(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(both, "n1", "n2")[0]
		w.net.Cut(hostOf("n1"), hostOf("n2"))
		defer w.net.Heal(hostOf("n1"), hostOf("n2"))
		var many [][]leaky.Check
		for p := range uint32(ring.Partitions) {
			if a.partitions[p].status(a.now()).Holds && len(many) < 20 {
				many = append(many, one(check(p, 1, rule(t, 9, 300*time.Hour)))...)
			}
		}
		same(t, "taken", show(a.Decide(t.Context(), many, take)), strings.Repeat("+8; ", 19)+"+8")
		began := time.Now()
		same(t, "refunded", show(a.Decide(t.Context(), many, refund)), strings.Repeat("+9 degraded; ", 19)+"+9 degraded")
		within(t, "time of it", time.Since(began), 40*time.Millisecond, 50*time.Millisecond)
		for _, s := range many {
			same(t, "pending refunds", len(a.partitions[s[0].Partition].refunds), 0)
		}
	})
}

// The refund changes nothing, so it need not wait for the replica.
func TestRefundOfEmptyBucketIsQuick(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(both, "n1", "n2")[0]
		began := time.Now()
		same(t, "refunded", show(a.Decide(t.Context(), one(check(owned(t, both, "n1"), 1, rule(t, 9, 300*time.Hour))), refund)), "+9")
		same(t, "time of it", time.Since(began), 0)
	})
}

func TestRefundWithoutReplicasIsQuick(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		alone := func(c *Config) { c.Replicas = 0 }
		a, _ := w.node("n1", both, alone)
		b, _ := w.node("n2", both, alone)
		w.settle(a, b)
		r := rule(t, 9, 300*time.Hour)
		near := one(check(owned(t, both, "n1"), 1, r))
		same(t, "taken", show(a.Decide(t.Context(), near, take)), "+8")
		began := time.Now()
		same(t, "refunded", show(a.Decide(t.Context(), near, refund)), "+9")
		same(t, "time of it", time.Since(began), 0)
	})
}

// The owner dies after its replica got the refund, but before it answers. If the calling node repeated
// the refund at the replica, it would refund units of other callers.
func TestRefundIsNotRepeatedAfterCrash(t *testing.T) {
	for _, c := range []struct {
		name    string
		action  leaky.Action
		cost    int64
		answer  string
		then    string
		crashes time.Duration
	}{
		{"a part, known to the replica", leaky.Refund, 3, "degraded", "+6 degraded", 5 * hop / 2},
		{"a part, known to no other node", leaky.Refund, 3, "degraded", "+3 degraded", hop / 2},
		{"all", leaky.Refund, 9, "degraded", "+8 degraded", 5 * hop / 2},
		{"a reset", leaky.Reset, 1, "+9 degraded", "+8", 5 * hop / 2}, // a reset may be repeated
	} {
		t.Run(c.name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				a := w.together(three, "n1", "n2", "n3")[0]
				p := owned(t, three, "n2 n3")
				taken, given := check(p, 1, rule(t, 9, 300*time.Hour)), check(p, 1, rule(t, 9, 300*time.Hour))
				taken.Cost, given.Cost = 5, c.cost
				same(t, "taken", show(a.Decide(t.Context(), one(taken), take)), "+4")
				time.Sleep(70 * time.Millisecond)
				time.AfterFunc(c.crashes, func() { w.net.Crash(hostOf("n2")) })
				same(t, "refunded", show(a.Decide(t.Context(), one(given), atHolder(c.action))), c.answer)
				same(t, "afterwards", show(a.Decide(t.Context(), one(check(p, 1, rule(t, 9, 300*time.Hour))), take)), c.then)
			})
		})
	}
}

// The owner has carried out the refund, but its answer is lost. Meanwhile another caller has taken the
// unit, which must not be refunded.
func TestRefundIsNotRepeatedAfterLostAnswer(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		only := one(check(owned(t, three, "n2 n3"), 1, rule(t, 1, 300*time.Hour)))
		same(t, "taken", show(nodes[0].Decide(t.Context(), only, take)), "+0")
		time.Sleep(70 * time.Millisecond)
		time.AfterFunc(3*hop/2, func() { w.net.Cut(hostOf("n1"), hostOf("n2")) })
		defer w.net.Heal(hostOf("n1"), hostOf("n2"))
		time.AfterFunc(50*time.Millisecond, func() {
			same(t, "taken by another caller", show(nodes[2].Decide(t.Context(), only, take)), "+0")
		})
		same(t, "refunded", show(nodes[0].Decide(t.Context(), only, refund)), "degraded")
		same(t, "taken once more", show(nodes[2].Decide(t.Context(), only, take)), "-0")
	})
}

// The calling node is the replica, and has taken over from the silent owner when the call ends. It must
// not repeat the refund with its own table.
func TestRefundIsNotRepeatedByReplica(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes, views := w.nodes(three, "n1", "n2", "n3")
		w.settle(nodes...)
		taken := check(owned(t, three, "n2 n3"), 1, rule(t, 9, 300*time.Hour))
		given := taken
		taken.Cost, given.Cost = 5, 3
		same(t, "taken", show(nodes[2].Decide(t.Context(), one(taken), take)), "+4")
		time.Sleep(70 * time.Millisecond)
		time.AfterFunc(5*hop/2, func() {
			w.net.Cut(hostOf("n3"), hostOf("n2"))
			views[2].set(view("n1:active n2:failed n3:active")) // makes the replica take over
		})
		defer w.net.Heal(hostOf("n3"), hostOf("n2"))
		same(t, "refunded", show(nodes[2].Decide(t.Context(), one(given), orAlone(leaky.Refund))), "degraded")
		same(t, "taken over", nodes[2].partitions[taken.Partition].status(nodes[2].now()).Holds, true)
		same(t, "left", show(nodes[2].Decide(t.Context(), one(taken), peek)), "+7")
	})
}

// So many refunds wait for the replica that the owner answers with an overload. It has carried them out
// all the same.
func TestRefundIsNotRepeatedAfterOverload(t *testing.T) {
	const callers = 5000
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		taken := check(owned(t, three, "n2 n3"), 1, rule(t, 2*callers, 300*time.Hour))
		given := taken
		taken.Cost = 2 * callers
		same(t, "taken", show(nodes[0].Decide(t.Context(), one(taken), take)), "+0")
		var all sync.WaitGroup
		for i := range callers { // through two nodes, because each may have only 4096 calls at a time
			all.Go(func() { nodes[i%2*2].Decide(t.Context(), one(given), refund) })
		}
		all.Wait()
		if left := nodes[0].Decide(t.Context(), one(given), peek)[0].Results[0].Remaining; left > callers || left < callers/2 {
			t.Errorf("%d callers have refunded %d units", callers, left)
		}
	})
}

// Another node passes the refund on to the holder, and does not get the answer.
func TestRefundIsNotRepeatedWhenPassedOn(t *testing.T) {
	const (
		old  = "n2:active n3:active n4:active"
		four = "n1:active " + old
	)
	virtually(t, func(t *testing.T, w *world) {
		nodes, views := w.nodes(old, "n2", "n3", "n4")
		w.settle(nodes...)
		a, _ := w.node("n1", three) // does not know n4
		for _, d := range views {
			d.set(view(four))
		}
		time.Sleep(time.Second)
		p := owned(t, old, "n4", three, "n2 n3", four, "n4")
		taken, given := check(p, 1, rule(t, 9, 300*time.Hour)), check(p, 1, rule(t, 9, 300*time.Hour))
		taken.Cost, given.Cost = 5, 3
		same(t, "taken", show(a.Decide(t.Context(), one(taken), take)), "+4")
		time.Sleep(70 * time.Millisecond)
		// n1 calls n2, which names n4. n1 calls n2 again, which passes the group on to n4. n4 waits for
		// its replica.
		time.AfterFunc(11*hop/2, func() { w.net.Crash(hostOf("n4")) })
		same(t, "refunded", show(a.Decide(t.Context(), one(given), refund)), "degraded")
		same(t, "left", show(a.Decide(t.Context(), one(taken), peek)), "+7 degraded")
	})
}

// Callers change the count all the time, so its replica is never up to date. A refund must wait only
// for the next batch.
func TestRefundOfBusyBucketIsQuick(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		c := check(owned(t, three, "n2 n3"), 1, rule(t, 1_000_000, 300*time.Hour))
		ended := make(chan struct{})
		var busy sync.WaitGroup
		for _, round := range []txn.Round{take, take, refund} {
			busy.Go(func() {
				for {
					select {
					case <-ended:
						return
					case <-time.After(hop / 5):
						nodes[1].Decide(t.Context(), one(c), round)
					}
				}
			})
		}
		for range 20 {
			began := time.Now()
			same(t, "degraded", nodes[0].Decide(t.Context(), one(c), refund)[0].Degraded, false)
			within(t, "time of it", time.Since(began), 4*hop, 6*hop)
		}
		close(ended)
		busy.Wait()
	})
}

// A crash follows each answer at once, so it undoes exactly the actions that have not waited for the replica.
func TestOnlyTheResetOfABriefQuotaDoesNotWaitForTheReplica(t *testing.T) {
	for _, c := range []struct {
		name       string
		action     leaky.Action
		kind       leaky.Kind
		window     time.Duration
		took       time.Duration
		afterCrash string
	}{
		{"the reset of a brief quota", leaky.Reset, leaky.Quota, 10 * time.Second, 0, "+7 degraded"},
		{"its refund", leaky.Refund, leaky.Quota, 10 * time.Second, 2 * hop, "+8 degraded"},
		{"the reset of a longer quota", leaky.Reset, leaky.Quota, 11 * time.Second, 2 * hop, "+8 degraded"},
		{"the reset of a brief lockout", leaky.Reset, leaky.Lockout, 10 * time.Second, 2 * hop, "+8 degraded"},
		{"the reset of a brief bucket", leaky.Reset, leaky.Bucket, 10 * time.Second, 2 * hop, "+8 degraded"},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				nodes := w.together(three, "n1", "n2", "n3")
				r, err := leaky.NewRule(c.kind, 9, c.window)
				same(t, "the rule's error", err, nil)
				unit := one(check(owned(t, three, "n2 n3"), 1, r))
				same(t, "taken", show(nodes[0].Decide(t.Context(), unit, take)), "+8")
				time.Sleep(70 * time.Millisecond)
				began := time.Now()
				same(t, "given back", show(nodes[1].Decide(t.Context(), unit, atHolder(c.action))), "+9")
				same(t, "time of it", time.Since(began), c.took)
				w.net.Crash(hostOf("n2"))
				synctest.Wait()
				same(t, "at the replica", show(nodes[0].Decide(t.Context(), unit, take)), c.afterCrash)
			})
		})
	}
}
