package httpfront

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

// hop is the delay between two nodes. Clients have none.
const hop = time.Millisecond

const caller = "caller" // the host of the clients

// world has a few nodes on a network in memory, in virtual time. The clock for decisions stands
// still.
type world struct {
	t     *testing.T
	net   *fabric.Network
	clock *testclock.Clock
	began time.Time
}

// virtually runs a test in virtual time.
func virtually(t *testing.T, test func(*testing.T, *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, net: fabric.New(), clock: testclock.New(), began: time.Now()}
		w.net.Delay = func(from, to string) time.Duration {
			if from == caller || to == caller {
				return 0
			}
			return hop
		}
		t.Cleanup(func() { time.Sleep(time.Second) }) // until fasthttp's cleanup ends
		test(t, w)
	})
}

// start starts a node of this world.
func (w *world) start(s setup) *node {
	w.t.Helper()
	n := w.newFront(s)
	n.join()
	n.serve()
	synctest.Wait()
	return n
}

// newFront returns a front of this world that does not serve yet.
func (w *world) newFront(s setup) *node {
	w.t.Helper()
	change := s.change
	s.network = w.net
	s.change = func(c *cluster.Config) {
		c.RPC.Clock = w.clock.Nanoseconds
		if change != nil {
			change(c)
		}
	}
	return newFront(w.t, s)
}

// serving starts a node without its cluster. Then hours of virtual time pass quickly.
func (w *world) serving(s setup) *node {
	w.t.Helper()
	n := w.newFront(s)
	n.serve()
	return n
}

// sees changes the members in the node's view.
func (n *node) sees(members ...ring.Member) {
	n.view.view.Store(ring.NewView(members))
	n.view.changed <- struct{}{}
	synctest.Wait()
}

// together starts the nodes of a cluster, and waits until they settle.
func (w *world) together(s setup, names ...string) (nodes []*node) {
	w.t.Helper()
	for _, name := range names {
		s.members = append(s.members, member(name, ring.Active))
	}
	for _, name := range names {
		s.name = name
		nodes = append(nodes, w.start(s))
	}
	w.settle(nodes...)
	return nodes
}

// backedUp configures a node with a backup for each partition.
func backedUp(rules string) setup {
	return setup{rules: rules, change: func(c *cluster.Config) { c.Replicas = 1 }}
}

// pair starts n1 and n2, each the backup of the other.
func (w *world) pair(rules string) (n1, n2 *node) {
	w.t.Helper()
	nodes := w.together(backedUp(rules), "n1", "n2")
	return nodes[0], nodes[1]
}

// withoutBackup starts n1 and n2, which own about half of the partitions each, without backups.
func (w *world) withoutBackup(rules string) (n1, n2 *node) {
	w.t.Helper()
	nodes := w.together(setup{rules: rules}, "n1", "n2")
	return nodes[0], nodes[1]
}

// widowed returns n1 of two nodes without backups, after n2 has died.
func (w *world) widowed(rules string) *node {
	w.t.Helper()
	n1, _ := w.withoutBackup(rules)
	w.net.Crash("n2")
	return n1
}

// settle waits until the nodes hold their partitions and all copies are up to date, and then
// until 15 ms after a beat.
func (w *world) settle(nodes ...*node) {
	w.t.Helper()
	for _, n := range nodes {
		n.awaitOwn()
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
	defer cancel()
	for _, n := range nodes {
		for r := n.cluster.Replication(); r.Moving > 0 || r.Lag > 0; r = n.cluster.Replication() {
			if ctx.Err() != nil {
				w.t.Fatalf("not settled: %+v", r)
			}
			time.Sleep(timing.Beat)
		}
	}
	w.afterBeat()
}

// afterBeat returns 15 ms after a beat. All nodes have the first beat 10 ms after the start.
func (w *world) afterBeat() {
	const first = 10 * time.Millisecond
	time.Sleep(timing.Beat - (time.Since(w.began)-first-15*time.Millisecond)%timing.Beat)
	synctest.Wait()
}
