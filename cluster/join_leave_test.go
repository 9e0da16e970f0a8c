package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
)

// Two nodes crash together and restart at once under the same names. The partitions that only they
// held must open without waiting for the old runs.
func TestTwoNodesRestartAtOnce(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		nodes := []*gossipNode{w.start("n1", 1)}
		for i := 2; i <= 5; i++ {
			nodes = append(nodes, w.start(fmt.Sprintf("n%d", i), 1, "n1"))
		}
		w.awaitAll(5, nodes...)
		clusters := make([]*Cluster, len(nodes))
		for i, n := range nodes {
			clusters[i] = n.Cluster
		}
		w.settle(clusters...)
		w.crash(nodes[1])
		w.crash(nodes[3])
		began := time.Now()
		var starting sync.WaitGroup
		for _, name := range []string{"n2", "n4"} {
			starting.Go(func() { w.start(name, 2, "n1", "n3", "n5") })
		}
		starting.Wait()
		within(t, "both hold their partitions", time.Since(began), 0, time.Second)
	})
}

// A node joins three others, and another one leaves, while callers take units all the time. Ten
// thousand half used counts must keep their units exactly, and no result may be degraded.
func TestWordsSurviveJoinAndLeave(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		n1, n2, n3 := w.start("n1", 1), w.start("n2", 1, "n1"), w.start("n3", 1, "n1")
		w.awaitAll(3, n1, n2, n3)
		w.settle(n1.Cluster, n2.Cluster, n3.Cluster)
		all := halfUsed(t, 10_000)
		all.are(t, "taken", n1.Decide(t.Context(), all, take))

		// There is a caller at every node, with its own counts in all partitions.
		const limit = 100_000
		r := rule(t, limit, 8000*time.Hour)
		peeks := all.peeks()
		var callers sync.WaitGroup
		var admitted [3][ring.Partitions]int64
		ofCaller := func(c int) uint64 { return uint64(1_000_000 + c) }
		done := make(chan struct{})
		var asked atomic.Int64
		call := func(c int, n *gossipNode) {
			for i := c; ; i++ {
				select {
				case <-done:
					return
				default:
				}
				p := i * 7 % ring.Partitions
				b := i * 13 % len(peeks)
				out := n.Decide(t.Context(), [][]leaky.Check{{check(uint32(p), ofCaller(c), r)}, peeks[b]}, take)
				admitted[c][p]++
				asked.Add(1)
				if got, want := show(out), fmt.Sprintf("+%d; +%d", limit-admitted[c][p], b%50+1); got != want {
					t.Errorf("call %d at n%d, partition %d and %d: %q, want %q", i, c+1, p, peeks[b][0].Partition, got, want)
				}
				time.Sleep(time.Millisecond)
			}
		}
		for c, n := range []*gossipNode{n1, n2, n3} {
			callers.Go(func() { call(c, n) })
		}
		time.Sleep(100 * time.Millisecond)

		before, given := n1.View(), handedOver(n1, n2, n3)
		n4 := w.start("n4", 1, "n1")
		w.awaitAll(4, n1, n2, n3, n4)
		w.placed(n1.Cluster, n2.Cluster, n3.Cluster, n4.Cluster)
		same(t, "handed over to the new node", handedOver(n1, n2, n3, n4)-given, moved(before, n1.View()))
		for _, n := range []*gossipNode{n1, n2, n3, n4} {
			all.are(t, "after the join, through "+n.self.Name, n.Decide(t.Context(), peeks, peek))
		}

		n3.ring.SetState(ring.Leaving)
		w.awaitAll(3, n1, n2, n3, n4)
		began := time.Now()
		if err := n3.AwaitEmpty(t.Context()); err != nil {
			t.Error(err)
		}
		within(t, "leaving", time.Since(began), 0, 5*time.Second)
		same(t, "buckets of the leaving node", n3.LiveCounts(), 0)
		for p := range n3.partitions {
			same(t, "words of the leaving node", n3.partitions[p].Table().Len(), 0)
		}
		all.are(t, "through the leaving node", n3.Decide(t.Context(), peeks, peek))
		time.Sleep(100 * time.Millisecond)
		close(done)
		callers.Wait()
		w.goodbye(n3)
		w.settle(n1.Cluster, n2.Cluster, n4.Cluster)
		for _, n := range []*gossipNode{n1, n2, n4} {
			all.are(t, "after the leave, through "+n.self.Name, n.Decide(t.Context(), peeks, peek))
			same(t, "taken over by "+n.self.Name, n.Stats().TakenOver.Load(), 0)
		}
		for c := range admitted {
			for p, want := range admitted[c] {
				asked := check(uint32(p), ofCaller(c), r)
				asked.Cost = 0
				same(t, fmt.Sprintf("caller %d, partition %d", c, p), n4.Decide(t.Context(), one(asked), peek)[0].Results[0].Remaining, limit-want)
			}
		}
		if asked.Load() < 1000 {
			t.Errorf("only %d calls meanwhile", asked.Load())
		}
		for _, n := range []*gossipNode{n1, n2, n3, n4} {
			same(t, "degraded at "+n.self.Name, degraded(n.Cluster), "")
		}
	})
}

// counts are half used. Count i has a limit of 2(i%50+1).
type counts [][]leaky.Check

func halfUsed(t *testing.T, n int) counts {
	all := make(counts, n)
	for i := range all {
		half := int64(i%50 + 1)
		c := check(uint32(i*7%ring.Partitions), uint64(i+1), rule(t, 2*half, 3000*time.Hour))
		c.Cost = half
		all[i] = []leaky.Check{c}
	}
	return all
}

// are checks that half of each count remains.
func (b counts) are(t *testing.T, what string, results []txn.Reply) {
	t.Helper()
	wrong := 0
	for i, out := range results {
		half := int64(i%50 + 1)
		if out.Degraded || len(out.Results) != 1 || !out.Results[0].Allowed || out.Results[0].Remaining != half {
			if wrong++; wrong < 4 {
				t.Errorf("%s: bucket %d of partition %d: %+v, want %d", what, i, b[i][0].Partition, out, half)
			}
		}
	}
	if wrong > 0 {
		t.Fatalf("%s: %d of %d are wrong", what, wrong, len(results))
	}
}

// peeks returns the same checks without a cost.
func (b counts) peeks() [][]leaky.Check {
	all := make([][]leaky.Check, len(b))
	for i := range b {
		all[i] = []leaky.Check{b[i][0]}
		all[i][0].Cost = 0
	}
	return all
}

// moved returns the number of partitions that have another owner in the second view.
func moved(from, to *ring.View) int {
	n := 0
	for p := range uint32(ring.Partitions) {
		before, _ := from.Owner(p)
		after, _ := to.Owner(p)
		if from.Members()[before].Name != to.Members()[after].Name {
			n++
		}
	}
	return n
}

func handedOver(nodes ...*gossipNode) (n int) {
	for _, node := range nodes {
		n += int(node.Stats().HandedOver.Load())
	}
	return n
}
