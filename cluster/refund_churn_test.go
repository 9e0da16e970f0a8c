package cluster

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
)

// Callers take and refund units while partitions move. Together they must never have more units of
// a count than its limit. In the end exactly their units are spent.
func TestRefundsWhilePartitionsMove(t *testing.T) {
	const (
		limit   = 20
		before  = "n1:active n2:active n3:active"
		joined  = before + " n4:active"
		leaving = "n1:active n2:leaving n3:active n4:active"
	)
	virtually(t, func(t *testing.T, w *world) {
		nodes, views := w.nodes(before, "n1", "n2", "n3")
		w.settle(nodes...)
		once := rule(t, limit, 300*time.Hour)
		counts := []leaky.Check{
			check(owned(t, before, "n2", joined, "n4"), 1, once),
			check(owned(t, before, "n1", joined, "n4"), 2, once),
			check(owned(t, joined, "n2 n4"), 3, once),
			check(owned(t, before, "n2", joined, "n2 n3"), 4, once),
		}
		var mu sync.Mutex
		held := make([]int64, len(counts))
		until := time.Now().Add(3 * time.Second)
		var callers sync.WaitGroup
		for i := range 8 {
			callers.Go(func() {
				random := rand.New(rand.NewPCG(1, uint64(i)))
				for time.Now().Before(until) {
					time.Sleep(time.Duration(random.IntN(5000)) * time.Microsecond)
					at := random.IntN(len(counts))
					c := counts[at]
					c.Cost = 1 + random.Int64N(limit)
					out := nodes[random.IntN(2)*2].Decide(t.Context(), one(c), take)[0]
					if out.Degraded {
						t.Errorf("a take is degraded: %s", show([]txn.Reply{out}))
					}
					if len(out.Results) == 0 || !out.Results[0].Allowed {
						continue
					}
					mu.Lock()
					if held[at] += c.Cost; held[at] > limit {
						t.Errorf("bucket %d: %d of %d are taken", at, held[at], limit)
					}
					mu.Unlock()
					time.Sleep(time.Duration(random.IntN(5000)) * time.Microsecond)
					mu.Lock()
					held[at] -= c.Cost
					mu.Unlock()
					if out := nodes[random.IntN(2)*2].Decide(t.Context(), one(c), refund)[0]; out.Degraded {
						t.Logf("%s: a refund of %d is degraded: %s", time.Until(until), c.Cost, show([]txn.Reply{out}))
					}
				}
			})
		}
		time.Sleep(500 * time.Millisecond)
		_, n4 := w.node("n4", joined)
		views = append(views, n4)
		for _, now := range []string{joined, leaving} {
			for _, d := range views {
				d.set(view(now))
				time.Sleep(7 * time.Millisecond) // they learn of it one after another
			}
			time.Sleep(time.Second)
		}
		callers.Wait()
		for i, c := range counts {
			c.Cost = 0
			same(t, "left", nodes[0].Decide(t.Context(), one(c), peek)[0].Results[0].Remaining, limit-held[i])
		}
	})
}
