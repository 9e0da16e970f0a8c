package cluster

import (
	"testing"
	"time"

	"weir/leaky"
)

// These tests check bounds of docs/consistency.md that no other test covers.

// Holder and replica crash. No node decides until gossip has noticed both. Then the count begins empty,
// and admits its limit once more. If the replica crashed earlier, there is a new one, and nothing is lost.
func TestBucketRestartsEmptyWithoutHolderAndBackup(t *testing.T) {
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
