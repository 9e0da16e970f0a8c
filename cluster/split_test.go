package cluster

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
)

// The cluster is split for twenty seconds, two nodes against one. Both sides decide. The smaller side may
// admit the limit once more, the larger side nothing. Five seconds after the split the cluster is whole.
func TestSplitAdmitsTheLimitOnceMore(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		n1, n2, n3 := w.start("n1", 1), w.start("n2", 1, "n1"), w.start("n3", 1, "n1")
		w.awaitAll(3, n1, n2, n3)
		w.settle(n1.Cluster, n2.Cluster, n3.Cluster)
		const limit = 3
		r := rule(t, limit, leaky.MaxWindow)
		all := make([][]leaky.Check, ring.Partitions)
		for p := range all {
			all[p] = []leaky.Check{check(uint32(p), 1, r), check(uint32(p), 1, r), check(uint32(p), 1, r)}
		}
		undecided := 0 // partitions that the last call did not decide
		admitted := func(n *gossipNode) (units []int64) {
			undecided = 0
			for _, out := range n.Decide(t.Context(), all, take) {
				if len(out.Results) == 0 {
					undecided++
				}
				count := int64(0)
				for _, res := range out.Results {
					if res.Allowed {
						count++
					}
				}
				units = append(units, count)
			}
			return units
		}
		for _, units := range admitted(n1) {
			same(t, "before", units, limit)
		}
		time.Sleep(100 * time.Millisecond)
		for _, other := range []string{"n1", "n2"} {
			w.net.Cut(hostOf("n3"), hostOf(other))
		}
		smaller := make([]int64, ring.Partitions)
		for second := 1; second <= 20; second++ {
			time.Sleep(time.Second)
			for _, n := range []*gossipNode{n1, n2} {
				for p, units := range admitted(n) {
					if units > 0 {
						t.Fatalf("the larger side admits %d more of partition %d", units, p)
					}
				}
				same(t, "undecided by the larger side", undecided, 0)
			}
			for p, units := range admitted(n3) {
				smaller[p] += units
			}
			if undecided > 0 && second > 3 { // before that it does not know that the others are gone
				t.Errorf("after %d s the smaller side leaves %d partitions undecided", second, undecided)
			}
		}
		extra := int64(0)
		for p, units := range smaller {
			if units > limit {
				t.Errorf("the smaller side admits %d of partition %d, limit %d", units, p, limit)
			}
			extra += units
		}
		t.Logf("%d admitted by the smaller side, of %d partitions with limit %d", extra, ring.Partitions, limit)
		for _, other := range []string{"n1", "n2"} {
			w.net.Heal(hostOf("n3"), hostOf(other))
		}
		healed := time.Now()
		w.awaitAll(3, n1, n2, n3)
		t.Logf("complete %s after healing", time.Since(healed))
		if took := time.Since(healed); took > 5*time.Second {
			t.Errorf("members are complete %s after healing, more than 5 s", took)
		}
		w.settle(n1.Cluster, n2.Cluster, n3.Cluster)
		for _, n := range []*gossipNode{n1, n2, n3} {
			for p, units := range admitted(n) {
				if units > 0 {
					t.Errorf("afterwards %d more of partition %d", units, p)
				}
			}
			same(t, "undecided afterwards", undecided, 0)
		}
	})
}

// The clocks of the nodes differ by minutes. The wait of a count must stay the same when its partition
// moves, and when its replica takes over.
func TestWaitSurvivesMoveBetweenClocks(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		ahead := func(by time.Duration) func(*Config) {
			return func(c *Config) { c.RPC.Clock = func() int64 { return time.Now().Add(by).UnixNano() } }
		}
		a, seenByA := w.node("n1", both)
		b, seenByB := w.node("n2", both, ahead(7*time.Minute))
		w.settle(a, b)
		// Ten an hour: one drains in six minutes, less than the clocks differ by.
		r := rule(t, 10, time.Hour)
		p := owned(t, both, "n1 n2", three, "n3")
		count := one(check(p, 1, r))
		for range 10 {
			a.Decide(t.Context(), count, take)
		}
		time.Sleep(100 * time.Millisecond)
		c, _ := w.node("n3", three, ahead(-11*time.Minute))
		seenByA.set(view(three))
		seenByB.set(view(three))
		time.Sleep(time.Second)
		w.awaitHolder(c, p)
		refused := func(what string, n *Cluster) {
			t.Helper()
			res := n.Decide(t.Context(), count, take)[0].Results[0]
			// At most 2 s have passed. Each move may add a round trip of 2 ms.
			if within := res.RetryAfter > 6*time.Minute-2*time.Second && res.RetryAfter < 6*time.Minute+10*time.Millisecond; res.Allowed || !within {
				t.Errorf("%s: allowed %v, retry after %s", what, res.Allowed, res.RetryAfter)
			}
		}
		for _, n := range []*Cluster{a, b, c} {
			refused("handed over", n)
		}
		w.net.Crash(hostOf("n3"))
		time.Sleep(200 * time.Millisecond)
		refused("taken over, through n1", a)
		refused("taken over, through n2", b)
	})
}
