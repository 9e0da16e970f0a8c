package cluster

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
)

// within reports an error if the duration is out of bounds.
func within(t *testing.T, what string, got, least, most time.Duration) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: %s, want %s to %s", what, got, least, most)
	}
}

// The replica takes over with all acknowledged words. Only the first result is degraded.
func TestReplicaTakesOverAfterCrash(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes []string
		sees  string
		rest  time.Duration // between the last takes and the crash
		first string        // result after the crash
		next  string
		took  time.Duration // of the first call
	}{
		{"through the replica", []string{"n1", "n2"}, both, 70 * time.Millisecond, "+6 degraded", "+5", 0},
		{"through a third node", []string{"n1", "n2", "n3"}, three, 70 * time.Millisecond, "+6 degraded", "+5", 2 * hop},
		// The replica does not know of units taken since the last beat.
		{"at once", []string{"n1", "n2"}, both, 0, "+8 degraded", "+7", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				nodes := w.together(c.sees, c.nodes...)
				a, replica := nodes[0], nodes[len(nodes)-1]
				p := owned(t, both, "n2")
				if len(nodes) == 2 {
					replica = a
				} else {
					p = owned(t, three, "n2 n3")
				}
				far := one(check(p, 1, rule(t, 9, 300*time.Hour)))
				same(t, "before", show(a.Decide(t.Context(), far, take)), "+8")
				same(t, "before", show(a.Decide(t.Context(), far, take)), "+7")
				time.Sleep(c.rest)
				w.net.Crash(hostOf("n2"))
				synctest.Wait()

				began := time.Now()
				same(t, "the first", show(a.Decide(t.Context(), far, takeAlone)), c.first)
				same(t, "time of it", time.Since(began), c.took)
				began = time.Now()
				same(t, "the next", show(a.Decide(t.Context(), far, takeAlone)), c.next)
				same(t, "time of it", time.Since(began), c.took)
				same(t, "why", degraded(a), "failover=1")
				same(t, "decided by a replica", a.Stats().Replica.Load(), 2)
				same(t, "taken over", replica.Stats().TakenOver.Load(), 1)
				same(t, "the circuit is open", a.Circuit("n2"), true)
			})
		})
	}
}

// When the View shows the crash, the replica takes over all partitions without a call. No result is
// degraded then.
func TestReplicaTakesOverWhenViewShowsCrash(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, d := w.node("n1", both)
		b, _ := w.node("n2", both)
		w.settle(a, b)
		p := owned(t, both, "n2")
		far := one(check(p, 1, rule(t, 9, 300*time.Hour)))
		a.Decide(t.Context(), far, take)
		time.Sleep(70 * time.Millisecond)
		w.net.Crash(hostOf("n2"))
		time.Sleep(holder.SilenceLimit)
		d.set(view("n1:active n2:failed"))
		synctest.Wait()
		same(t, "held", a.Replication().Held, 1021)
		same(t, "taken over", a.Stats().TakenOver.Load(), int64(view(both).Owned("n2")))
		same(t, "after", show(a.Decide(t.Context(), far, take)), "+7")
		same(t, "degraded", degraded(a), "")
		same(t, "replicas", a.Stats().Replica.Load(), 0)
	})
}

// Gossip declares a node dead that still answers calls. The node must continue to decide.
func TestNodeDecidesThoughDeclaredDead(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, seenByA := w.node("n1", three)
		b, _ := w.node("n2", three)
		c, seenByC := w.node("n3", three)
		w.settle(a, b, c)
		far := one(check(owned(t, three, "n2 n1"), 1, rule(t, 50, 300*time.Hour)))
		left := 50
		ask := func(what string, nodes ...*Cluster) {
			for _, n := range nodes {
				left--
				same(t, what, show(n.Decide(t.Context(), far, take)), fmt.Sprintf("+%d", left))
			}
		}
		ask("before", a, b, c)
		const without = "n1:active n2:failed n3:active"
		seenByA.set(view(without))
		for range 10 {
			ask("n1 sees it as failed", a, b, c)
			time.Sleep(23 * time.Millisecond)
		}
		seenByC.set(view(without))
		time.Sleep(time.Second)
		ask("n3 also does", a, b, c)
		same(t, "taken over", a.Stats().TakenOver.Load()+c.Stats().TakenOver.Load(), 0)
		time.Sleep(70 * time.Millisecond)
		w.net.Crash(hostOf("n2"))
		time.Sleep(200 * time.Millisecond)
		ask("after its crash", a, c)
		same(t, "taken over", a.Stats().TakenOver.Load() > 0, true)
	})
}

// The owner is cut off. The first call waits for it, later ones skip it. When the cut heals, one of
// the two holders gives way, and each count is as full as the fuller one.
func TestTwoHoldersMergeAfterCut(t *testing.T) {
	for _, c := range []struct {
		name  string
		first string // the node that the owner reaches first again
		left  int    // after the merge
	}{
		// n2 gives way before the delayed call arrives. The five units that it has admitted count.
		{"its replica is back first", "n3", 15},
		// The delayed call arrives first, and counts too.
		{"the calling node is back first", "n1", 14},
	} {
		t.Run(c.name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes := w.together(three, "n1", "n2", "n3")
				n1, n2, n3 := nodes[0], nodes[1], nodes[2]
				far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 20, 300*time.Hour)))
				same(t, "before", show(n1.Decide(t.Context(), far, take)), "+19")
				time.Sleep(70 * time.Millisecond)
				w.net.Cut(hostOf("n1"), hostOf("n2"))
				w.net.Cut(hostOf("n3"), hostOf("n2"))

				same(t, "the circuit", n1.Circuit("n2"), false)
				began := time.Now()
				same(t, "the first", show(n1.Decide(t.Context(), far, take)), "+18 degraded")
				within(t, "time of it", time.Since(began), 100*time.Millisecond, 150*time.Millisecond)
				time.Sleep(2 * holder.Beat)
				same(t, "the circuit", n1.Circuit("n2"), true)
				began = time.Now()
				same(t, "the next", show(n1.Decide(t.Context(), far, take)), "+17")
				same(t, "time of it", time.Since(began), 2*hop)
				same(t, "partitions taken over by n3", n3.Stats().TakenOver.Load(), 1)

				// The owner continues to decide, because it cannot know.
				for _, want := range []string{"+18", "+17", "+16", "+15"} {
					same(t, "at n2", show(n2.Decide(t.Context(), far, take)), want)
				}
				w.net.Heal(hostOf(c.first), hostOf("n2"))
				time.Sleep(5 * hop)
				for _, n := range []string{"n1", "n3"} {
					w.net.Heal(hostOf(n), hostOf("n2"))
				}
				time.Sleep(holder.Beat)
				w.settle(nodes...)
				for i, n := range nodes {
					want := fmt.Sprintf("+%d", c.left-1-i)
					same(t, "merged, through "+n.self.Name, show(n.Decide(t.Context(), far, take)), want)
				}
				same(t, "the circuit", n1.Circuit("n2"), false)
				same(t, "why", degraded(n1), "failover=1")
				same(t, "at n2", degraded(n2), "")
			})
		})
	}
}

// Without owner and replica the options say whether this node decides. Other groups of the call are
// not affected.
func TestOptionsApplyWithoutOwnerAndReplica(t *testing.T) {
	const (
		timeout = 100 * time.Millisecond
		five    = three + " n4:active n5:active"
	)
	for _, c := range []struct {
		name     string
		lose     func(*world, string)
		heal     func(*world, string)
		took     time.Duration
		degraded string
	}{
		{"crashed", func(w *world, n string) { w.net.Crash(hostOf(n)) }, func(*world, string) {}, 0, "unavailable=3"},
		{
			"cut off", func(w *world, n string) { w.net.Cut(hostOf("n1"), hostOf(n)) },
			func(w *world, n string) { w.net.Heal(hostOf("n1"), hostOf(n)) }, 2 * timeout, "timeout=3",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				a := w.together(five, "n1", "n2", "n3", "n4", "n5")[0]
				here, there := owned(t, five, "n1"), owned(t, five, "n2 n3")
				r := rule(t, 3, 300*time.Hour)
				far, near := one(check(there, 1, r)), check(here, 2, r)
				same(t, "before", show(a.Decide(t.Context(), far, takeAlone)), "+2")
				time.Sleep(70 * time.Millisecond)
				for _, n := range []string{"n2", "n3"} {
					c.lose(w, n)
					defer c.heal(w, n)
				}
				time.Sleep(15 * time.Millisecond) // their heartbeats are due

				began := time.Now()
				same(t, "here", show(a.Decide(t.Context(), far, takeAlone)), "+2 degraded")
				same(t, "time of it", time.Since(began), c.took)
				groups := [][]leaky.Check{{near}, {check(there, 3, r)}, {near}}
				began = time.Now()
				same(t, "left open", show(a.Decide(t.Context(), groups, take)), "+2; degraded; +1")
				same(t, "time of it", time.Since(began), c.took)
				same(t, "decided here", show(a.Decide(t.Context(), groups, takeAlone)), "+0; +2 degraded; -0")
				same(t, "why", degraded(a), c.degraded)
				// Counts that were decided alone are not held.
				same(t, "held", a.LiveCounts(), 1)
			})
		})
	}
}

// An isolated node takes over the partitions that it replicates, and decides the others alone. When it
// is back, there is one holder again.
func TestIsolatedNodeTakesOverItsReplicas(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		a := nodes[0]
		mine, other := owned(t, three, "n2 n1"), owned(t, three, "n2 n3")
		r := rule(t, 9, 300*time.Hour)
		same(t, "before", show(a.Decide(t.Context(), one(check(mine, 1, r)), take)), "+8")
		same(t, "before", show(a.Decide(t.Context(), one(check(other, 2, r)), take)), "+8")
		time.Sleep(70 * time.Millisecond)
		w.net.Isolate(hostOf("n1"))
		time.Sleep(time.Second)
		same(t, "with a copy", show(a.Decide(t.Context(), one(check(mine, 1, r)), takeAlone)), "+7 degraded")
		same(t, "and then", show(a.Decide(t.Context(), one(check(mine, 1, r)), takeAlone)), "+6")
		same(t, "without", show(a.Decide(t.Context(), one(check(other, 2, r)), takeAlone)), "+8 degraded")
		same(t, "left open", show(a.Decide(t.Context(), one(check(other, 2, r)), take)), "degraded")
		w.net.Reconnect(hostOf("n1"))
		time.Sleep(holder.Beat)
		w.settle(nodes...)
		same(t, "its units count", show(a.Decide(t.Context(), one(check(mine, 1, r)), take)), "+5")
	})
}

// A node decides alone, and then takes over the partition. The units of the first decision must
// count in the second.
func TestDecidedAloneCountsAtOnce(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		a := nodes[0]
		far := one(check(owned(t, three, "n2 n1"), 1, rule(t, 3, 300*time.Hour)))
		same(t, "before", show(a.Decide(t.Context(), far, take)), "+2")
		time.Sleep(70 * time.Millisecond)
		w.net.Isolate(hostOf("n1"))
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		same(t, "too early to take over", show(a.Decide(ctx, far, takeAlone)), "+1 degraded")
		same(t, "taken over", a.Stats().TakenOver.Load(), 0)
		time.Sleep(time.Second)
		same(t, "as the holder", show(a.Decide(t.Context(), far, takeAlone)), "+0 degraded")
		same(t, "taken over", a.Stats().TakenOver.Load(), 1)
		w.net.Reconnect(hostOf("n1"))
	})
}

// A node with real gossip crashes. All its counts keep their units, and one result per partition is
// degraded.
func TestCrashKeepsWords(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		n1, n2, n3 := w.start("n1", 1), w.start("n2", 1, "n1"), w.start("n3", 1, "n1")
		w.awaitAll(3, n1, n2, n3)
		w.settle(n1.Cluster, n2.Cluster, n3.Cluster)
		r := rule(t, 9, 300*time.Hour)
		all := make([][]leaky.Check, ring.Partitions)
		for p := range all {
			all[p] = []leaky.Check{check(uint32(p), 1, r)}
		}
		ask := func(n *gossipNode, want, orDegraded string) (degraded int) {
			for p, out := range n.Decide(t.Context(), all, take) {
				switch got := show([]txn.Reply{out}); {
				case got == orDegraded:
					degraded++
				case got != want:
					t.Fatalf("partition %d: %q, want %q", p, got, want)
				}
			}
			return degraded
		}
		same(t, "degraded before", ask(n1, "+8", "none"), 0)
		time.Sleep(3 * holder.Beat) // the replicas get the words
		lost := n1.View().Owned("n3")
		w.crash(n3)
		same(t, "degraded first", ask(n1, "+7", "+7 degraded"), lost)
		same(t, "degraded then", ask(n2, "+6", "none"), 0)
		same(t, "taken over", n1.Stats().TakenOver.Load()+n2.Stats().TakenOver.Load(), int64(lost))
		w.awaitAll(2, n1, n2)
		w.settle(n1.Cluster, n2.Cluster)
		same(t, "degraded by two", ask(n1, "+5", "none"), 0)
		same(t, "degraded by two", ask(n2, "+4", "none"), 0)
	})
}

// These tests check bounds of docs/failures.md that no other test covers.

// Holder and replica crash. No node decides until gossip has noticed both. Then the count begins empty,
// and admits its limit once more. If the replica crashed earlier, there is a new one, and nothing is lost.
func TestBucketRestartsEmptyWithoutHolderAndReplica(t *testing.T) {
	const limit = 9
	for _, c := range []struct {
		name        string
		earlier     time.Duration // time between the two crashes
		left        int64         // of the limit, when there is a new holder
		least, most time.Duration // until there is one
	}{
		{"at once", 0, limit, 1300 * time.Millisecond, 3500 * time.Millisecond},
		{"one after the other", 3 * time.Second, 0, 0, 4 * hop},
	} {
		t.Run(c.name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes := []*gossipNode{w.start("n1", 1), w.start("n2", 1, "n1"), w.start("n3", 1, "n1"), w.start("n4", 1, "n1")}
				w.awaitAll(4, nodes...)
				w.settle(nodes[0].Cluster, nodes[1].Cluster, nodes[2].Cluster, nodes[3].Cluster)
				p := owned(t, three+" n4:active", "n4 n3")
				count := one(check(p, 1, rule(t, limit, leaky.MaxWindow)))
				for range limit {
					nodes[0].Decide(t.Context(), count, take)
				}
				time.Sleep(100 * time.Millisecond) // the replica gets the words
				w.crash(nodes[2])
				time.Sleep(c.earlier)
				w.crash(nodes[3])

				died := time.Now()
				out := nodes[0].Decide(t.Context(), count, peek)[0]
				for len(out.Results) == 0 && time.Since(died) < 10*time.Second {
					same(t, "degraded without result", out.Degraded, true)
					time.Sleep(10 * time.Millisecond)
					out = nodes[0].Decide(t.Context(), count, peek)[0]
				}
				within(t, "until a node decides", time.Since(died), c.least, c.most)
				admitted := int64(0)
				for i := range 3 * limit {
					if nodes[i%2].Decide(t.Context(), count, take)[0].Results[0].Allowed {
						admitted++
					}
				}
				same(t, "admitted beyond the limit", admitted, c.left)
			})
		})
	}
}

// Without replicas a moving partition keeps its words, but a crash loses them.
func TestWithoutReplicasCrashLosesWords(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		alone := func(c *Config) { c.Replicas = 0 }
		a, seenByA := w.node("n1", both, alone)
		b, seenByB := w.node("n2", both, alone)
		w.settle(a, b)
		count := one(check(owned(t, both, "n2", three, "n3"), 1, rule(t, 9, leaky.MaxWindow)))
		same(t, "before", show(a.Decide(t.Context(), count, take)), "+8")
		c, _ := w.node("n3", three, alone)
		seenByA.set(view(three))
		seenByB.set(view(three))
		w.settle(a, b, c)
		same(t, "moved", show(a.Decide(t.Context(), count, take)), "+7")
		w.net.Crash(hostOf("n3"))
		time.Sleep(time.Second)
		const without = "n1:active n2:active n3:failed"
		seenByA.set(view(without))
		seenByB.set(view(without))
		w.settle(a, b)
		same(t, "after the crash of the holder", show(a.Decide(t.Context(), count, take)), "+8 degraded")
	})
}
