package cluster

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/fabric"
)

const threeActive = "n1:active n2:active n3:active"

// tenant is new users whose counts lie in some partitions of one holder.
type tenant struct {
	t          *testing.T
	holder     *Cluster
	partitions []uint32
	rule       leaky.Rule
	users      [][]leaky.Check
	worstLag   time.Duration
}

// grow lets so many new users a second take a unit each.
func (o *tenant) grow(perSecond int, d time.Duration) {
	for range d / (10 * time.Millisecond) {
		first := len(o.users)
		for i := first; i < first+perSecond/100; i++ {
			o.users = append(o.users, []leaky.Check{check(o.partitions[i%len(o.partitions)], leaky.Derive(uint64(i), 1), o.rule)})
		}
		o.holder.Decide(o.t.Context(), o.users[first:], atHolder(leaky.Take))
		time.Sleep(10 * time.Millisecond)
		for _, p := range o.partitions {
			o.worstLag = max(o.worstLag, o.holder.partitions[p].status(o.holder.now()).Lag)
		}
	}
}

// forgotten returns the number of users whose unit a node does not find.
func (o *tenant) forgotten(asked *Cluster) (users int) {
	for _, out := range asked.Decide(o.t.Context(), o.users, atHolder(leaky.Peek)) {
		if out.Results[0].Remaining == o.rule.Limit() {
			users++
		}
	}
	return users
}

// everywhere returns a tenant in all partitions of a node.
func everywhere(t *testing.T, n *Cluster) *tenant {
	o := &tenant{t: t, holder: n, rule: rule(t, 100, 24*time.Hour)}
	for p := range uint32(ring.Partitions) {
		if n.peers.Placement().Owns(p, n.self) {
			o.partitions = append(o.partitions, p)
		}
	}
	return o
}

func TestCrashForgetsAtMostATenthOfASecondOfALargeTenant(t *testing.T) {
	const perSecond = 50_000
	for _, kind := range []leaky.Kind{leaky.Bucket, leaky.Fixed, leaky.Rolling} {
		long(t, func(t *testing.T, w *world) {
			w.net.Capacity = 4 << 20
			nodes, views := w.nodes(threeActive, "n1", "n2", "n3")
			w.settle(nodes...)
			o := &tenant{t: t, holder: nodes[0], partitions: []uint32{owned(t, threeActive, "n1 n2")}, rule: ruleOf(t, kind, 100, 24*time.Hour)}
			o.grow(perSecond, time.Duration(effort.Size(630, 6030))*time.Millisecond)
			w.net.Crash(hostOf("n1"))
			views[1].set(view("n1:failed n2:active n3:active"))
			w.awaitHolder(nodes[1], o.partitions[0])
			if lost := o.forgotten(nodes[1]); lost > perSecond/10 || o.worstLag > 100*time.Millisecond {
				t.Errorf("%v: %d of %d units are lost, and the replica was up to %s behind", kind, lost, len(o.users), o.worstLag)
			}
		})
	}
}

func TestTenantThatOutrunsTheLinkIsAFault(t *testing.T) {
	for _, partitions := range []int{1, 20} { // twenty have both other nodes as replicas, whose changes share the link
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			long(t, func(t *testing.T, w *world) { outrunLink(t, w, partitions) })
		})
	}
}

func outrunLink(t *testing.T, w *world, partitions int) {
	nodes := w.together(threeActive, "n1", "n2", "n3")
	w.net.Narrow(hostOf("n1"), fabric.Port{Out: 2e6})
	o := everywhere(t, nodes[0])
	o.partitions = o.partitions[:partitions]
	o.grow(25_000, 5*time.Second)
	same(t, "faults at first", len(nodes[0].Status().Faults), 0)
	o.grow(25_000, 3*time.Second)
	same(t, "partitions that were taken over", nodes[1].stats.TakenOver.Load()+nodes[2].stats.TakenOver.Load(), 0)
	status := nodes[1].StatusOfAll(t.Context())
	text := fmt.Sprint(status["n1"].Faults)
	same(t, text, strings.Contains(text, "faster than its replicas get them, so a crash would now lose up to 1"), true)
	same(t, "nodes that seem slow", len(status["n2"].Slow), 0)
	time.Sleep(15 * time.Second)
	same(t, "faults at the end", len(nodes[0].Status().Faults), 0)
	same(t, "units that the replicas lack", nodes[0].Replication().Admitted, 0)
}

// While busy peers answer nothing, a token bucket fills. The next batches then pass as if the link were quick.
func TestBurstOfATokenBucketDoesNotPassForAQuickLink(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		w.net.Capacity = 4 << 20
		w.net.Delay = func(_, to string) time.Duration {
			pause := 45*time.Millisecond - time.Duration(time.Now().UnixNano())%(230*time.Millisecond)
			if to == hostOf("n1") && pause > hop {
				return pause
			}
			return hop
		}
		nodes := w.together(threeActive, "n1", "n2", "n3")
		w.net.Narrow(hostOf("n1"), fabric.Port{Out: 5e6, Burst: 16 << 10, Queue: 75 * time.Millisecond})
		o := everywhere(t, nodes[0])
		o.grow(45_000, 2*time.Second)
		same(t, "writes that overflowed the queue", w.net.Lost(hostOf("n1")), 0)
		same(t, "partitions that were taken over", nodes[1].stats.TakenOver.Load()+nodes[2].stats.TakenOver.Load(), 0)
	})
}

// A smaller window does not make a busy or distant peer answer sooner. The times are milliseconds, and delays are one way.
func TestDelayWithoutANarrowLinkDoesNotHoldChangesBack(t *testing.T) {
	effort.Repetition(t)
	for _, c := range []struct{ least, jitter, lag time.Duration }{{8, 1, 100}, {15, 1, 200}, {45, 1, 500}, {1, 20, 300}, {10, 60, 1500}} {
		long(t, func(t *testing.T, w *world) {
			var isBusy atomic.Bool
			w.net.Capacity = 4 << 20
			w.net.Delay = func(string, string) time.Duration {
				if !isBusy.Load() {
					return hop
				}
				random := rand.New(rand.NewPCG(uint64(time.Now().UnixMilli()), 0))
				return (c.least + time.Duration(random.Int64N(int64(c.jitter)))) * time.Millisecond
			}
			o := everywhere(t, w.together(threeActive, "n1", "n2", "n3")[0])
			o.grow(20_000, time.Second)
			isBusy.Store(true)
			o.grow(20_000, 3*time.Second)
			o.worstLag = 0
			o.grow(20_000, 3*time.Second)
			if o.worstLag > c.lag*time.Millisecond {
				t.Errorf("delays of %d+%d ms: the replicas were up to %s behind", c.least, c.jitter, o.worstLag)
			}
		})
	}
}

func TestStalledPeerHoldsNoOtherBack(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(threeActive, "n1", "n2", "n3")
		w.net.Cut(hostOf("n1"), hostOf("n3"))
		o := everywhere(t, nodes[0])
		o.grow(10_000, 200*time.Millisecond)
		o.partitions, o.worstLag = []uint32{owned(t, threeActive, "n1 n2")}, 0
		o.grow(10_000, 500*time.Millisecond)
		same(t, "n2 is at most two beats behind", o.worstLag <= 100*time.Millisecond, true)
		w.net.Heal(hostOf("n1"), hostOf("n3"))
		w.settle(nodes...)
	})
}

// Both sides of a split have counted in every partition. Broken connections lose batches and answers of the merges.
func TestMergesInBothDirectionsSurviveLostAnswers(t *testing.T) {
	effort.Repetition(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		f.launch(namesOf(3)...)
		f.finish("the start")
		f.net.Isolate(hostOf("n3"))
		time.Sleep(10 * time.Second)
		counts := f.quotas(1, 60_000, 1000)
		f.charge(f.process("n1"), counts, 2)
		f.charge(f.process("n3"), counts, 3)
		f.narrow(5e6)
		f.net.Reconnect(hostOf("n3"))
		for range 12 {
			time.Sleep(437 * time.Millisecond)
			f.net.Reset()
		}
		f.finishSlowly()
		f.narrow(0)
		same(t, "counts", fmt.Sprint(f.usedOfMany(counts)), "map[5:60000]")
	})
}

func TestLongMergeAfterATakeoverIsAFault(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		nodes := w.together(threeActive, "n1", "n2", "n3")
		w.net.Narrow(hostOf("n1"), fabric.Port{Out: 1e6})
		o := &tenant{t: t, holder: nodes[0], partitions: []uint32{owned(t, threeActive, "n1 n2")}, rule: rule(t, 100, 24*time.Hour)}
		o.grow(400_000, 200*time.Millisecond)
		w.net.Isolate(hostOf("n1"))
		time.Sleep(400 * time.Millisecond)
		nodes[1].Decide(t.Context(), o.users[:1], atHolder(leaky.Peek))
		w.net.Reconnect(hostOf("n1"))
		time.Sleep(8 * time.Second)
		status := nodes[0].Status()
		same(t, "unmerged partitions", status.Unmerged, 1)
		same(t, "the fault", strings.Contains(fmt.Sprint(status.Faults), "is still sending counts of 1 partition"), true)
	})
}
