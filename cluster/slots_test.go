package cluster

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
)

const hold = 2 * time.Second

func slot(t *testing.T, partition uint32, limit int64, ticket uint64) leaky.Check {
	return leaky.Check{Partition: partition, Fingerprint: 4, Rule: ruleOf(t, leaky.Slots, limit, hold), Cost: 1, Ticket: ticket}
}

func act(t *testing.T, n *Cluster, action leaky.Action, checks ...leaky.Check) string {
	return show(n.Decide(t.Context(), one(checks...), withCache(orAlone(action))))
}

func TestSlotBelongsToItsTicket(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		w.skew()
		nodes, p := w.together(three, "n1", "n2", "n3"), owned(t, three, "n2 n3")
		for i, step := range []struct {
			what   string
			after  time.Duration
			action leaky.Action
			ticket uint64
			want   string
		}{
			{"take", 0, leaky.Take, 1, "+0"},
			{"repeated take", 0, leaky.Take, 1, "+0"},
			{"another request", 0, leaky.Take, 2, "-0"},
			{"release", 0, leaky.Release, 1, "+1"},
			{"next request", 0, leaky.Take, 2, "+0"},
			{"repeated release", 0, leaky.Release, 1, "+0"},
			{"renewal", hold / 2, leaky.Renew, 2, "+0"},
			{"just before the end", hold - 10*hop, leaky.Take, 3, "-0"},
			{"never released", 10 * hop, leaky.Take, 3, "+0"},
			{"late release", 0, leaky.Release, 2, "+0"},
			{"late renewal", 0, leaky.Renew, 2, "-0"},
			{"last release", hold / 10, leaky.Release, 3, "+1"},
		} {
			time.Sleep(step.after)
			same(t, step.what, act(t, nodes[i%3], step.action, slot(t, p, 1, step.ticket)), step.want)
		}
		w.net.Crash(hostOf("n2"))
		synctest.Wait()
		same(t, "the replica knows of the release", act(t, nodes[0], leaky.Take, slot(t, p, 1, 4)), "+0 degraded")
		same(t, "wait", nodes[0].Decide(t.Context(), one(slot(t, p, 1, 5)), take)[0].Results[0].RetryAfter, time.Second)
	})
}

// No slot returns after its release, whether or not the replica has learnt of it.
func TestReleaseWaitsOnlyIfItsSlotWasCopied(t *testing.T) {
	repeat := func(t *testing.T, holder *Cluster, s leaky.Check) {
		time.Sleep(100 * time.Millisecond)
		same(t, "repeated take", act(t, holder, leaky.Take, s), "+1")
	}
	renew := func(t *testing.T, holder *Cluster, s leaky.Check) {
		time.Sleep(100 * time.Millisecond)
		same(t, "renewal", act(t, holder, leaky.Renew, s), "+1")
	}
	send := func(t *testing.T, holder *Cluster, s leaky.Check) {
		out := newOutput()
		holder.partitions[s.Partition].mu.Lock()
		holder.partitions[s.Partition].Flush(holder.now(), &out.Out)
		holder.partitions[s.Partition].mu.Unlock()
		holder.emit(out)
	}
	save := func(t *testing.T, holder *Cluster, _ leaky.Check) {
		_, err := holder.Disk().Save(filepath.Join(t.TempDir(), "snapshot"), "")
		same(t, "error", err, nil)
	}
	for name, c := range map[string]struct {
		meanwhile func(*testing.T, *Cluster, leaky.Check)
		took      time.Duration
	}{
		"at once":                    {func(*testing.T, *Cluster, leaky.Check) {}, 0},
		"after a repeated take":      {repeat, 2 * hop},
		"after a renewal":            {renew, 2 * hop},
		"while a batch is under way": {send, 4 * hop},
		"after a snapshot":           {save, 2 * hop},
	} {
		t.Run(name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				nodes, p := w.together(both, "n1", "n2"), owned(t, both, "n2")
				s := slot(t, p, 2, 1)
				same(t, "take", act(t, nodes[1], leaky.Take, s), "+1")
				c.meanwhile(t, nodes[1], s)
				began := time.Now()
				same(t, "release", act(t, nodes[1], leaky.Release, s), "+2")
				same(t, "time of it", time.Since(began), c.took)
				w.net.Crash(hostOf("n2"))
				synctest.Wait()
				same(t, "at the replica", act(t, nodes[0], leaky.Peek, slot(t, p, 2, 2)), "+2 degraded")
			})
		})
	}
}

func TestRefusedRequestKeepsNoSlot(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, p := w.together(both, "n1", "n2")[0], owned(t, both, "n2")
		for mode, request := range map[string]txn.Txn{"in order": {}, "each": {Each: true}, "all": {Action: leaky.TakeAll}} {
			for _, other := range []uint32{p, p + 1} {
				twice := check(other, rand.Uint64(), rule(t, 1, time.Hour)) // passes a peek
				request.Checks = []leaky.Check{slot(t, p, 1, 7), twice, twice}
				txn.NewExecutor(n.NewStore()).Run(t.Context(), []*txn.Txn{&request}, txn.Options{OnUnreachable: txn.Allow})
				same(t, mode+": refusal", request.Outcomes[2].Exhausted(), true)
				same(t, mode+": shown as free", request.Outcomes[0].Remaining, 1)
				same(t, mode+": free", act(t, n, leaky.Peek, slot(t, p, 1, 8)), "+1")
			}
		}
	})
}

func TestSlotsTakenAloneStayApart(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes, p := w.together(three, "n1", "n2", "n3"), owned(t, three, "n2 n3")
		late, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		same(t, "alone", show(nodes[0].Decide(late, [][]leaky.Check{{slot(t, p, 1, 1)}, {slot(t, p, 1, 2)}}, takeAlone)), "+0 degraded; -0 degraded")
		same(t, "release", act(t, nodes[2], leaky.Release, slot(t, p, 1, 1)), "+1")
		w.settle(nodes...)
		same(t, "after the merge", act(t, nodes[0], leaky.Take, slot(t, p, 1, 3)), "+0")
	})
}

func TestCallersNeverExceedSlotsInRollingRestart(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		const callers, limit = 500, 20
		w.skew()
		c := &churn{world: w, boots: map[string]uint64{}}
		for range 3 {
			c.join()
		}
		c.rest()
		ask := func(random *rand.Rand, action leaky.Action, ticket uint64) bool {
			c.mu.Lock()
			n := c.nodes[random.IntN(len(c.nodes))]
			c.mu.Unlock()
			out := n.Decide(t.Context(), one(slot(t, 7, limit, ticket)), atHolder(action))[0]
			same(t, "unreached", out.Unreached, false)
			return !out.Unreached && out.Results[0].Allowed
		}
		var inside, timesFull atomic.Int64
		var done atomic.Bool
		var running, stopping sync.WaitGroup
		for i := range uint64(callers) {
			running.Go(func() {
				for random := rand.New(rand.NewPCG(i, 1)); !done.Load(); time.Sleep(time.Duration(random.IntN(500)) * time.Millisecond) {
					ticket := random.Uint64()
					if !ask(random, leaky.Take, ticket) {
						continue
					}
					if n := inside.Add(1); n > limit {
						t.Errorf("%d requests in progress", n)
					} else if n == limit {
						timesFull.Add(1)
					}
					time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
					inside.Add(-1)
					ask(random, leaky.Release, ticket)
					ask(random, leaky.Release, ticket)
				}
			})
		}
		for i := range 3 {
			n := c.nodes[i]
			c.drain(n)
			c.hide(n)
			w.mustSoon("leave", n.ring.Leave)
			stopping.Go(n.stop)
			time.Sleep(100 * time.Millisecond)
			c.join()
			c.rest()
		}
		done.Store(true)
		running.Wait()
		same(t, "the limit was reached often", timesFull.Load() > 100, true)
		same(t, "at the end", act(t, c.nodes[0].Cluster, leaky.Peek, slot(t, 7, limit, 0)), "+20")
		stopping.Wait()
	})
}
