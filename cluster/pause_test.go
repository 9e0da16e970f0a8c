package cluster

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

// paused simulates a pause of one node's machine. The others, which must be started
// with the returned change, have clocks that jump ahead when pause is called.
func paused() (others func(*Config), pause func(time.Duration)) {
	var ahead atomic.Int64
	others = func(c *Config) {
		c.RPC.Clock = func() int64 { return time.Now().UnixNano() + ahead.Load() }
	}
	return others, func(d time.Duration) { ahead.Add(int64(d)) }
}

// A node's machine was paused. What the node admits afterwards stays spent if it then
// crashes or leaves, before and after the next comparison of clocks.
func TestPausedNodeKeepsReplicasExhausted(t *testing.T) {
	for _, tt := range []struct {
		name string
		rest time.Duration // between the pause and the calls
		end  func(w *world, views []*testMembers)
		want string
	}{
		{"crash at once", 0, crashFirst, "-0 degraded"},
		{"crash later", 20 * time.Second, crashFirst, "-0 degraded"},
		{"leave at once", 0, leaveFirst, "-0"},
		{"leave later", 20 * time.Second, leaveFirst, "-0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				others, pause := paused()
				var slower atomic.Int64
				w.net.Delay = func(string, string) time.Duration { return hop + time.Duration(slower.Load()) }
				a, seenByA := w.node("n1", both)
				b, seenByB := w.node("n2", both, others)
				w.settle(a, b)
				pause(time.Minute)
				slower.Store(int64(hop)) // all exchanges are slower than before
				time.Sleep(tt.rest)
				c := check(owned(t, both, "n1"), 1, rule(t, 3, time.Minute))
				same(t, "the whole limit", show(a.Decide(t.Context(), one(c, c, c), take)), "+2 +1 +0")
				time.Sleep(100 * time.Millisecond)
				tt.end(w, []*testMembers{seenByA, seenByB})
				same(t, "one more", show(b.Decide(t.Context(), one(c), takeAlone)), tt.want)
			})
		})
	}
}

func crashFirst(w *world, _ []*testMembers) { w.net.Crash(hostOf("n1")) }

func leaveFirst(_ *world, views []*testMembers) {
	for _, v := range views {
		v.set(view("n1:leaving n2:active"))
	}
	time.Sleep(time.Second)
}

// Only the paused node may notice the pause. It then asks the others before it decides.
func TestNodeNoticesItsPause(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		others, pause := paused()
		a, _ := w.node("n1", three)
		b, _ := w.node("n2", three, others)
		c, _ := w.node("n3", three, others)
		nodes := []*Cluster{a, b, c}
		w.settle(nodes...)
		stayAwake(t, a)
		time.Sleep(2 * sendTimeout) // the first comparisons of clocks failed, because nodes started one by one
		var before [3]uint64
		for i, n := range nodes {
			before[i] = n.peers.CountPauses(n.now())
		}
		pause(time.Minute)
		time.Sleep(measureEvery + 5*hop) // until the end of the next exchange
		for i, n := range nodes {
			same(t, n.Self()+" has noticed a pause", n.peers.CountPauses(n.now()) != before[i], i == 0)
		}
	})
}

func TestPongsReplaceMostComparisonsOfClocks(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		others, pause := paused()
		a, _ := w.node("n1", both)
		b, _ := w.node("n2", both, others)
		w.settle(a, b)
		stayAwake(t, a)
		time.Sleep(2 * sendTimeout)
		p := a.members.Load().byName["n2"]
		var intervals []time.Duration
		for last := p.measuredAt.Load(); len(intervals) < 3; time.Sleep(hop) {
			if at := p.measuredAt.Load(); at > last {
				intervals, last = append(intervals, time.Duration(at-last)), at
			}
		}
		same(t, "between comparisons", fmt.Sprint(intervals), "[950ms 950ms 950ms]")
		same(t, "a pong with another clock confirms a comparison", p.messages.ClockAgrees(0), false)

		for range 25 { // at every distance from the last comparison
			before := a.peers.CountPauses(a.now())
			pause(time.Second)
			time.Sleep(measureEvery + 5*hop)
			same(t, "pauses noticed", a.peers.CountPauses(a.now())-before, 1)
			time.Sleep(time.Second + 41*time.Millisecond)
		}
	})
}

// A node loads its snapshot and joins between New and Open. If it took that for a pause, it would journal every charge.
func TestSlowStartIsNoPause(t *testing.T) {
	for _, start := range []time.Duration{0, 250 * time.Millisecond, time.Minute} {
		virtually(t, func(t *testing.T, w *world) {
			w.start("n1", 1)
			w.beforeOpen = func(*Cluster) { time.Sleep(start) }
			n := w.start("n2", 2, "n1")
			same(t, fmt.Sprint("pauses after a start of ", start), n.peers.CountPauses(n.now())-1, 0)
		})
	}
}
