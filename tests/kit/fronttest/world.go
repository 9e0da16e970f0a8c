package fronttest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster"
	"weir/internal/timing"
	"weir/ring"
	"weir/tests/kit/fabric"
	"weir/tests/kit/testclock"
)

// Hop is the delay between two nodes. Clients have none.
const Hop = time.Millisecond

const Caller = "caller" // the host of the clients

// World has a few nodes on a network in memory, in virtual time. The clock for decisions stands
// still.
type World struct {
	T     *testing.T
	Net   *fabric.Network
	Clock *testclock.Clock
	began time.Time
}

// Virtually runs a test in virtual time.
func Virtually(t *testing.T, test func(*testing.T, *World)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &World{T: t, Net: fabric.New(), Clock: testclock.New(), began: time.Now()}
		w.Net.Delay = func(from, to string) time.Duration {
			if from == Caller || to == Caller {
				return 0
			}
			return Hop
		}
		t.Cleanup(func() { time.Sleep(time.Second) }) // until fasthttp's cleanup ends
		test(t, w)
	})
}

// Start starts a node of this world.
func (w *World) Start(s Setup) *Node {
	w.T.Helper()
	n := w.NewFront(s)
	n.Join()
	n.Serve()
	synctest.Wait()
	return n
}

// NewFront returns a front of this world that does not serve yet.
func (w *World) NewFront(s Setup) *Node {
	w.T.Helper()
	change := s.Change
	s.network = w.Net
	s.Change = func(c *cluster.Config) {
		c.RPC.Clock = w.Clock.Nanoseconds
		if change != nil {
			change(c)
		}
	}
	return NewFront(w.T, s)
}

// Serving starts a node without its cluster. Then hours of virtual time pass quickly.
func (w *World) Serving(s Setup) *Node {
	w.T.Helper()
	n := w.NewFront(s)
	n.Serve()
	return n
}

// Sees changes the members in the node's view.
func (n *Node) Sees(members ...ring.Member) {
	n.View.view.Store(ring.NewView(members))
	n.View.changed <- struct{}{}
	synctest.Wait()
}

// Together starts the nodes of a cluster, and waits until they settle.
func (w *World) Together(s Setup, names ...string) (nodes []*Node) {
	w.T.Helper()
	for _, name := range names {
		s.Members = append(s.Members, Member(name, ring.Active))
	}
	for _, name := range names {
		s.Name = name
		nodes = append(nodes, w.Start(s))
	}
	w.Settle(nodes...)
	return nodes
}

// Replicated configures a node with a replica for each partition.
func Replicated(rules string) Setup {
	return Setup{Rules: rules, Change: func(c *cluster.Config) { c.Replicas = 1 }}
}

// Pair starts n1 and n2, each the replica of the other.
func (w *World) Pair(rules string) (n1, n2 *Node) {
	w.T.Helper()
	nodes := w.Together(Replicated(rules), "n1", "n2")
	return nodes[0], nodes[1]
}

// WithoutReplica starts n1 and n2, which own about half of the partitions each, without replicas.
func (w *World) WithoutReplica(rules string) (n1, n2 *Node) {
	w.T.Helper()
	nodes := w.Together(Setup{Rules: rules}, "n1", "n2")
	return nodes[0], nodes[1]
}

// Widowed returns n1 of two nodes without replicas, after n2 has died.
func (w *World) Widowed(rules string) *Node {
	w.T.Helper()
	n1, _ := w.WithoutReplica(rules)
	w.Net.Crash("n2")
	return n1
}

// Settle waits until the nodes hold their partitions and all copies are up to date, and then
// until 15 ms after a beat.
func (w *World) Settle(nodes ...*Node) {
	w.T.Helper()
	for _, n := range nodes {
		n.awaitOwn()
	}
	ctx, cancel := context.WithTimeout(w.T.Context(), 10*time.Second)
	defer cancel()
	for _, n := range nodes {
		for r := n.Cluster.Replication(); r.Moving > 0 || r.Lag > 0; r = n.Cluster.Replication() {
			if ctx.Err() != nil {
				w.T.Fatalf("not settled: %+v", r)
			}
			time.Sleep(timing.Beat)
		}
	}
	w.AfterBeat()
}

// AfterBeat returns 15 ms after a beat. All nodes have the first beat 10 ms after the start.
func (w *World) AfterBeat() {
	const first = 10 * time.Millisecond
	time.Sleep(timing.Beat - (time.Since(w.began)-first-15*time.Millisecond)%timing.Beat)
	synctest.Wait()
}
