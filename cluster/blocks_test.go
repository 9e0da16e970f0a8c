package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/internal/membership"
)

// blocking returns the blocked callers with their remaining durations in steps of 10 ms, as in
// "7:1h0m0s 8:59m0s".
func blocking(c *Cluster) string {
	var all []string
	for _, b := range c.Blocks() {
		if rest := c.Blocked(b.Caller); rest != b.Rest {
			return fmt.Sprintf("%d is listed with %s and refused for %s", b.Caller, b.Rest, rest)
		}
		all = append(all, fmt.Sprintf("%d:%s", b.Caller, b.Rest.Truncate(10*time.Millisecond)))
	}
	return strings.Join(all, " ")
}

func block(t *testing.T, c *Cluster, caller uint64, lasts time.Duration, unreached int) {
	t.Helper()
	got, err := c.Block(t.Context(), Block{Caller: caller, Rest: lasts})
	if err != nil {
		t.Fatal(err)
	}
	same(t, "unreached members", got, unreached)
}

func unblock(t *testing.T, c *Cluster, caller uint64, was bool, unreached int) {
	t.Helper()
	gotWas, got := c.Unblock(t.Context(), caller)
	same(t, "was blocked", gotWas, was)
	same(t, "unreached members", got, unreached)
}

func TestAllNodesEnforceAndEndBlocks(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		all := func(what, want string) {
			t.Helper()
			for _, n := range nodes {
				same(t, what+", on "+n.Self(), blocking(n), want)
			}
		}
		all("none", "")
		same(t, "without a block", nodes[0].Blocked(7), 0)
		began := time.Now()
		block(t, nodes[0], 7, time.Hour, 0)
		block(t, nodes[1], 8, time.Minute, 0)
		time.Sleep(100*time.Millisecond - time.Since(began))
		all("two", "7:59m59.9s 8:59.9s")
		block(t, nodes[2], 7, time.Second, 0)
		unblock(t, nodes[2], 8, true, 0)
		unblock(t, nodes[0], 8, false, 0)
		unblock(t, nodes[0], 9, false, 0)
		time.Sleep(200*time.Millisecond - time.Since(began))
		all("one shortened, and one lifted", "7:900ms")
		time.Sleep(890 * time.Millisecond)
		all("its last moment", "7:10ms")
		time.Sleep(10*time.Millisecond + 2*hop)
		all("over", "")
	})
}

// alike checks that two nodes block the same callers. The ends may differ by the time of a few
// messages.
func alike(t *testing.T, a, b *Cluster) {
	t.Helper()
	ofA, ofB := a.Blocks(), b.Blocks()
	same(t, "blocks of "+a.Self()+" and "+b.Self(), len(ofA), len(ofB))
	for i := range min(len(ofA), len(ofB)) {
		same(t, "caller", ofA[i].Caller, ofB[i].Caller)
		within(t, fmt.Sprint("difference for caller ", ofA[i].Caller), (ofA[i].Rest - ofB[i].Rest).Abs(), 0, 10*hop)
	}
}

// awaitBlocks waits until all nodes block exactly these callers.
func (w *world) awaitBlocks(within time.Duration, callers string, nodes ...*Cluster) {
	w.t.Helper()
	began := time.Now()
	for _, n := range nodes {
		for {
			var got []string
			for _, b := range n.Blocks() {
				got = append(got, fmt.Sprint(b.Caller))
			}
			if strings.Join(got, " ") == callers {
				break
			}
			if time.Since(began) > within {
				w.t.Fatalf("after %s %s blocks %v, want %s", within, n.Self(), got, callers)
			}
			time.Sleep(exchangeBlocksEvery / 4)
		}
	}
}

// While a cluster is split, each side enforces its own changes. Afterwards all nodes enforce the
// latest change of each caller.
func TestLatestBlockWinsAfterSplit(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		n1, n2, n3 := w.start("n1", 1), w.start("n2", 2, "n1"), w.start("n3", 3, "n1")
		w.awaitAll(3, n1, n2, n3)
		for caller := range uint64(4) {
			block(t, n1.Cluster, caller+1, time.Hour, 0)
		}
		for _, other := range []string{"n1", "n2"} {
			w.net.Cut(hostOf("n3"), hostOf(other))
		}
		unblock(t, n3.Cluster, 1, true, 2) // the others are not marked as failed yet
		time.Sleep(3 * time.Second)
		block(t, n1.Cluster, 5, time.Hour, 1)
		block(t, n3.Cluster, 6, time.Hour, 2)
		unblock(t, n1.Cluster, 2, true, 1)
		block(t, n3.Cluster, 2, time.Hour, 2)
		block(t, n3.Cluster, 3, 2*time.Hour, 2)
		time.Sleep(time.Second)
		unblock(t, n1.Cluster, 3, true, 1)
		unblock(t, n3.Cluster, 5, false, 2) // only the other side knows this block
		alike(t, n2.Cluster, n1.Cluster)
		w.awaitBlocks(0, "1 4 5", n1.Cluster, n2.Cluster)
		w.awaitBlocks(0, "2 3 4 6", n3.Cluster)
		for _, other := range []string{"n1", "n2"} {
			w.net.Heal(hostOf("n3"), hostOf(other))
		}
		w.awaitAll(3, n1, n2, n3)
		w.awaitBlocks(10*time.Second, "2 4 6", n1.Cluster, n2.Cluster, n3.Cluster)
		alike(t, n2.Cluster, n1.Cluster)
		alike(t, n3.Cluster, n1.Cluster)
	})
}

// The node that set the block is gone when another node joins.
func TestJoiningNodeGetsBlocks(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.start("n1", 1), w.start("n2", 2, "n1")
		w.awaitAll(2, n1, n2)
		if err := n1.AwaitBlocks(t.Context()); err != nil {
			t.Error(err)
		}
		block(t, n1.Cluster, 7, time.Hour, 0)
		want := n1.Blocked(7)
		at := time.Now()
		w.crash(n1)
		n3 := w.start("n3", 3, "n2")
		if err := n3.AwaitBlocks(t.Context()); err != nil {
			t.Fatal(err)
		}
		within(t, "later than on n1", n3.Blocked(7)-(want-time.Since(at)), 0, 4*hop)
	})
}

// A single node need not wait. If another member does not answer, AwaitBlocks waits until the
// context ends.
func TestAwaitBlocksNeedsAnAnswer(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		a, seen := w.node("n1", "n1:active")
		if err := a.AwaitBlocks(t.Context()); err != nil {
			t.Error(err)
		}
		seen.set(view(both))
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err := a.AwaitBlocks(ctx); err == nil {
			t.Error("AwaitBlocks returned without an answer")
		}
	})
}

// The clocks of the nodes differ by minutes, and a message is late. A block may end later by the
// time that the message took, but repeated exchanges must not add up.
func TestBlockEndsInTimeOnOtherClocks(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		ahead := func(by time.Duration) func(*Config) {
			return func(c *Config) { c.RPC.Clock = func() int64 { return time.Now().Add(by).UnixNano() } }
		}
		a, _ := w.node("n1", three)
		b, _ := w.node("n2", three, ahead(7*time.Minute))
		c, _ := w.node("n3", three, ahead(-11*time.Minute))
		nodes := []*Cluster{a, b, c}
		w.settle(nodes...)
		w.net.Isolate(hostOf("n2"))
		late := time.AfterFunc(800*time.Millisecond, func() { w.net.Reconnect(hostOf("n2")) })
		defer late.Stop()
		ends := time.Now().Add(time.Hour)
		block(t, a, 7, time.Hour, 0)
		inTime := func(what string) {
			t.Helper()
			for _, n := range nodes {
				most := hop
				if n == b {
					most = 800*time.Millisecond + 2*hop
				}
				within(t, what+": late on "+n.Self(), n.Blocked(7)-time.Until(ends), 0, most)
			}
		}
		inTime("after a late message")
		for i := range 500 { // in a circle
			from, to := nodes[i%3], nodes[(i+1)%3]
			peer := memberPeer{from, from.members.Load().byName[to.Self()]}
			if err := from.exchangeBlocksWith(t.Context(), membership.Patiently(peer), from.blocks.Entries()); err != nil {
				t.Fatal(err)
			}
		}
		inTime("after many exchanges")
	})
}

func TestSnapshotRestoresBlocks(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together("n1:active", "n1")[0]
		file := filepath.Join(t.TempDir(), "snapshot")
		for caller, lasts := range []time.Duration{time.Minute, time.Hour, time.Hour} {
			if _, err := a.Block(t.Context(), Block{uint64(caller + 1), lasts, "spam", "anna"}); err != nil {
				t.Fatal(err)
			}
		}
		a.Unblock(t.Context(), 3)
		if _, err := a.Disk().Save(file, ""); err != nil {
			t.Fatal(err)
		}
		d := &testMembers{changed: make(chan struct{}, 1)}
		d.view.Store(view(""))
		config := w.config("n2", d)
		config.RPC.Clock = func() int64 { return time.Now().Add(-99 * time.Hour).UnixNano() } // the clock begins elsewhere
		config.Wall = func() time.Time { return time.Now().Add(10 * time.Minute) }
		restored := New(config)
		if _, err := restored.Disk().Load(file); err != nil {
			t.Fatal(err)
		}
		same(t, "ten minutes later", fmt.Sprint(restored.Blocks()), "[{2 50m0s spam anna}]")
	})
}

// saved writes a node's snapshot, and closes the node.
func saved(t *testing.T, c *Cluster) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "snapshot")
	if _, err := c.Disk().Save(file, ""); err != nil {
		t.Fatal(err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	return file
}

// restarted starts a node from a snapshot on a machine whose clock is ahead.
func (w *world) restarted(name, file string, ahead time.Duration) *Cluster {
	w.t.Helper()
	clock := func() time.Time { return time.Now().Add(ahead) }
	d := &testMembers{changed: make(chan struct{}, 1)}
	d.view.Store(view(three))
	config := w.config(name, d)
	config.Wall, config.RPC.Clock = clock, func() int64 { return clock().UnixNano() }
	c := New(config)
	if _, err := c.Disk().Load(file); err != nil {
		w.t.Fatal(err)
	}
	c.Open(w.net.Listen(rpcOf(name)))
	w.t.Cleanup(func() { c.Close() })
	return c
}

// A node restarts from its snapshot while the machine's clock is wrong, and again when it is right.
// All nodes must still end the block in time.
func TestWrongClockAtRestartMovesNoBlock(t *testing.T) {
	for _, ahead := range []time.Duration{10 * time.Minute, -10 * time.Minute, 60 * 24 * time.Hour} {
		t.Run(ahead.String(), func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes := w.together(three, "n1", "n2", "n3")
				ends := time.Now().Add(20 * time.Second)
				block(t, nodes[1], 7, 20*time.Second, 0)
				inTime := func(what string) {
					t.Helper()
					for _, n := range nodes {
						within(t, what+": late on "+n.Self(), n.Blocked(7)-time.Until(ends), 0, 4*hop)
					}
				}
				file := saved(t, nodes[0])
				for _, wrong := range []time.Duration{ahead, 0} {
					time.Sleep(2 * time.Second)
					nodes[0] = w.restarted("n1", file, wrong)
					if err := nodes[0].AwaitBlocks(t.Context()); err != nil {
						t.Fatal(err)
					}
					inTime(fmt.Sprintf("after a restart, %s ahead", wrong))
					time.Sleep(4 * exchangeBlocksEvery)
					inTime("a while later")
					if wrong != 0 {
						file = saved(t, nodes[0])
					}
				}
				time.Sleep(time.Until(ends) + 4*hop)
				w.awaitBlocks(0, "", nodes...)
			})
		})
	}
}

// All nodes were down, and the clock of the first to start is wrong. If it is ahead, the block ends
// in time. If it is behind, the time that the node was down does not count.
func TestBlocksSurviveStopOfAllNodes(t *testing.T) {
	for _, tt := range []struct{ ahead, late time.Duration }{{10 * time.Minute, 0}, {0, 0}, {-10 * time.Minute, 2 * time.Second}} {
		t.Run(tt.ahead.String(), func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes := w.together(three, "n1", "n2", "n3")
				ends := time.Now().Add(15*time.Second + tt.late)
				block(t, nodes[0], 7, 15*time.Second, 0)
				var files []string
				for _, n := range nodes {
					files = append(files, saved(t, n))
				}
				time.Sleep(2 * time.Second)
				for i, wrong := range []time.Duration{tt.ahead, 0, 0} {
					nodes[i] = w.restarted(nodes[i].Self(), files[i], wrong)
					time.Sleep(time.Second)
				}
				w.awaitBlocks(5*time.Second, "7", nodes...)
				time.Sleep(time.Until(ends) - time.Second)
				w.awaitBlocks(0, "7", nodes[0])
				time.Sleep(time.Second + 10*hop)
				w.awaitBlocks(0, "", nodes...)
			})
		})
	}
}
