package cluster

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
)

var growthNodes = flag.Int("growth.nodes", 6, "nodes in TestGrowth, 4 to 200")

// growthKeys is the number of counts in each partition.
const growthKeys = 40

// growth is a cluster that counts the messages of its nodes.
type growth struct {
	*world
	nodes []*gossipNode // alive
	gone  []*gossipNode
	sent  struct{ pieces, bytes atomic.Int64 }
	units int // admitted by each count
}

// A node joins, leaves and crashes in a cluster of any size. No count may lose a unit. The test
// logs how long it takes until all nodes agree and all partitions are in place, and how much the
// nodes send. Virtual time does not include the time for calculations.
func TestGrowth(t *testing.T) {
	effort.Repetition(t)
	size := *growthNodes
	long(t, func(t *testing.T, w *world) {
		g := &growth{world: w, nodes: make([]*gossipNode, size)}
		w.net.Sent = func(_, _ string, bytes int) {
			g.sent.pieces.Add(1)
			g.sent.bytes.Add(int64(bytes))
		}
		g.event("all start", size, func() {
			g.nodes[0] = w.start("n1", 1)
			var starting sync.WaitGroup
			for i := range g.nodes[1:] {
				starting.Go(func() { g.nodes[i+1] = w.start(fmt.Sprintf("n%d", i+2), 1, "n1") })
			}
			starting.Wait()
		})
		for range 3 {
			g.take()
		}
		if size > 10 { // quiet only measures
			g.quiet()
		}
		g.event("one joins", size+1, func() {
			g.nodes = append(g.nodes, w.start(fmt.Sprintf("n%d", size+1), 1, "n1", "n2"))
		})
		g.take()
		g.event("one leaves", size, func() { g.leave(size / 2) })
		g.take()
		dead, before, given := g.nodes[size/3], g.nodes[0].View(), g.handedOver()
		g.event("one crashes", size-1, func() { w.crash(g.remove(size / 3)) })
		g.take()
		// The replicas become the owners of the dead node's partitions, and already have all words.
		// Only partitions that move between living nodes are handed over: 8 with 7 nodes.
		lost := before.Owned(dead.self.Name)
		taken := 0
		for _, n := range g.nodes {
			taken += int(n.Stats().TakenOver.Load())
		}
		same(t, "taken over", taken, lost)
		same(t, "handed over", g.handedOver()-given, moved(before, g.nodes[0].View())-lost)
		for _, n := range g.nodes {
			same(t, "degraded at "+n.self.Name, degraded(n.Cluster), "")
		}
	})
}

// take takes a unit from every count, through different nodes.
func (g *growth) take() {
	g.t.Helper()
	r := rule(g.t, 100, 24*time.Hour)
	for key := range uint64(growthKeys) {
		groups := make([][]leaky.Check, ring.Partitions)
		for p := range groups {
			groups[p] = []leaky.Check{check(uint32(p), key+1, r)}
		}
		n := g.nodes[int(key)%len(g.nodes)]
		for p, out := range n.Decide(g.t.Context(), groups, take) {
			if len(out.Results) != 1 || !out.Results[0].Allowed || out.Degraded || out.Results[0].Remaining != int64(100-1-g.units) {
				g.t.Fatalf("bucket %d of partition %d: %+v after %d units", key, p, out, g.units)
			}
		}
	}
	g.units++
	time.Sleep(100 * time.Millisecond) // the replicas get the words
}

// remove moves a node from nodes to gone.
func (g *growth) remove(at int) *gossipNode {
	n := g.nodes[at]
	g.nodes = slices.Delete(g.nodes, at, at+1)
	g.gone = append(g.gone, n)
	return n
}

// leave stops a node in the regular way.
func (g *growth) leave(at int) {
	n := g.remove(at)
	g.drain(n)
	g.mustSoon(n.self.Name+" has left", n.ring.Leave)
	g.crash(n) // stop would add its ten seconds of waiting to the measurement
}

// event runs happen, and logs the effects.
func (g *growth) event(what string, active int, happen func()) {
	g.t.Helper()
	moved := g.moved()
	began := time.Now()
	pieces, bytes := g.sent.pieces.Load(), g.sent.bytes.Load()
	happen()
	happened := time.Since(began)
	g.awaitAll(active, g.nodes...)
	agreed := time.Since(began)
	clusters := make([]*Cluster, len(g.nodes))
	for i, n := range g.nodes {
		clusters[i] = n.Cluster
	}
	g.settle(clusters...)
	took := time.Since(began)
	pieces, bytes = g.sent.pieces.Load()-pieces, g.sent.bytes.Load()-bytes
	g.t.Logf("%d nodes, %s: done after %.2f s, all agree after %.2f s, all in its place after %.2f s; %d buckets moved; sent %.0f times and %.1f kB a second by each node, %.1f MB in all",
		len(g.nodes), what, happened.Seconds(), agreed.Seconds(), took.Seconds(), g.moved()-moved,
		float64(pieces)/took.Seconds()/float64(active), float64(bytes)/1e3/took.Seconds()/float64(active), float64(bytes)/1e6)
}

// moved returns the number of counts that were copied to other nodes.
func (g *growth) moved() (counts int64) {
	for _, n := range slices.Concat(g.nodes, g.gone) {
		if n != nil {
			counts += n.Stats().CountsCopied.Load()
		}
	}
	return counts
}

// handedOver returns the number of partitions that were given to their owners.
func (g *growth) handedOver() int { return handedOver(slices.Concat(g.nodes, g.gone)...) }

// quiet logs how much the nodes send while nothing happens.
func (g *growth) quiet() {
	const long = 30 * time.Second
	pieces, bytes := g.sent.pieces.Load(), g.sent.bytes.Load()
	time.Sleep(long)
	each := long.Seconds() * float64(len(g.nodes))
	g.t.Logf("%d nodes, nothing happens: sent %.0f times and %.1f kB a second by each node",
		len(g.nodes), float64(g.sent.pieces.Load()-pieces)/each, float64(g.sent.bytes.Load()-bytes)/1e3/each)
}
