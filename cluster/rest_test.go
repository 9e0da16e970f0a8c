package cluster

import (
	"sync"
	"testing"
	"time"

	"weir/cluster/internal/holder"
)

// rested starts three nodes, and returns 15 ms after a beat in which they rest.
func (w *world) rested() []*Cluster {
	nodes := w.together(three, "n1", "n2", "n3")
	time.Sleep(2 * time.Second)
	return nodes
}

// sentIn returns how many messages all nodes send while f runs.
func sentIn(nodes []*Cluster, f func()) uint64 {
	sent := func() (sum uint64) {
		for _, n := range nodes {
			sum += n.RPC().MessagesSent.Load()
		}
		return sum
	}
	before := sent()
	f()
	return sent() - before
}

// stayAwake makes a node count a request in every beat, until the test ends.
func stayAwake(t *testing.T, n *Cluster) {
	var counting sync.WaitGroup
	t.Cleanup(counting.Wait)
	counting.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(holder.Beat / 2) {
			n.Stats().Local.Add(1)
		}
	})
}

// keepAsking has a node peek at one of its own counts with every beat, which needs no message.
func keepAsking(t *testing.T, n *Cluster, beats int) {
	own := check(owned(t, three, n.Self()), 1, rule(t, 9, time.Hour))
	own.PeekOnly = true
	for range beats {
		same(t, "peek", show(n.Decide(t.Context(), one(own), take)), "+9")
		time.Sleep(holder.Beat)
	}
}

func TestIdleNodesRestUntilOneIsAsked(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		nodes := w.rested()
		calls := answered(nodes[0], func() {
			same(t, "in a second of rest", sentIn(nodes, func() { time.Sleep(time.Second) }), 24)
		})
		same(t, "few calls compare clocks", calls < 5, true)

		for owner, took := range map[string]time.Duration{"n1": 0, "n2": 2 * hop} {
			began := time.Now()
			same(t, "a first request", show(nodes[0].Decide(t.Context(), one(check(owned(t, three, owner), 2, rule(t, 9, time.Hour))), take)), "+8")
			same(t, "time of it", time.Since(began), took)
		}
		keepAsking(t, nodes[0], 3)
		same(t, "in a second with requests", sentIn(nodes, func() { keepAsking(t, nodes[0], 20) }), 240)

		w.net.Isolate(hostOf("n2"))
		keepAsking(t, nodes[0], 4)
		same(t, "the asked node has noticed a failure", nodes[0].Circuit("n2"), true)
		same(t, "the idle one has", nodes[2].Circuit("n2"), true)
	})
}

func TestFirstRequestFindsOutThatARestingNodeHangs(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		nodes := w.rested()
		far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 9, time.Hour)))
		w.net.Isolate(hostOf("n2"))
		began := time.Now()
		same(t, "result", show(nodes[0].Decide(t.Context(), far, take)), "+8 degraded")
		within(t, "time of it", time.Since(began), holder.SilenceLimit, holder.SilenceLimit+holder.Beat)
		same(t, "why", degraded(nodes[0]), "failover=1")
	})
}

func TestRestingNodeNoticesItsPauseAfterOneRequest(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		others, pause := paused()
		a, _ := w.node("n1", three)
		b, _ := w.node("n2", three, others)
		c, _ := w.node("n3", three, others)
		w.settle(a, b, c)
		for range 3 { // at several distances from the last heartbeat
			time.Sleep(2*time.Second + 3*holder.Beat)
			before := a.peers.CountPauses(a.now())
			pause(time.Minute)
			keepAsking(t, a, 1)
			time.Sleep(measureEvery - holder.Beat + 5*hop)
			same(t, "a pause is noticed", a.peers.CountPauses(a.now()) > before, true)
		}
	})
}
