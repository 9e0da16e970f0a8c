package cluster

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/internal/holder"
	"weir/leaky"
	"weir/tests/kit/leakytest"
)

// stallingNode is a single node on a stopped clock, whose calls can stall just after they have read it.
type stallingNode struct {
	*Cluster
	t         *testing.T
	at        atomic.Int64
	meanwhile atomic.Pointer[func()]
	partition uint32 // the last one that compare has used
}

func newStallingNode(w *world) *stallingNode {
	n := startStallingNode(w, "n1", "n1:active")
	w.settle(n.Cluster)
	return n
}

func startStallingNode(w *world, name, sees string) *stallingNode {
	n := &stallingNode{t: w.t}
	n.at.Store(time.Now().UnixNano())
	w.configure = func(c *Config) { c.RPC.Clock = n.read }
	n.Cluster, _ = w.node(name, sees)
	return n
}

func (n *stallingNode) read() int64 {
	at := n.at.Load()
	if f := n.meanwhile.Swap(nil); f != nil {
		(*f)()
	}
	return at
}

func (n *stallingNode) do(action leaky.Action, c leaky.Check) leaky.Result {
	return n.Decide(n.t.Context(), one(c), atHolder(action))[0].Results[0]
}

// checksOfEveryKind returns checks for two units a minute, or for one if the kind allows no more.
func checksOfEveryKind(t *testing.T) map[string]leaky.Check {
	checks := make(map[string]leaky.Check)
	for _, kind := range leakytest.AllKinds() {
		r, err := leaky.NewRule(kind.Kind, min(2, kind.MaxLimit), time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		checks[kind.Name] = check(0, 2, r)
	}
	waits, blocks, changed := checks["bucket"], checks["bucket"], checks["bucket"]
	changed.Former = leaky.Former{Fingerprint: 6, Window: 4 * time.Hour}
	waits.Wait = time.Second
	blocks.Penalty = &leaky.Penalty{Fingerprint: 4, For: []time.Duration{time.Hour}}
	checks["wait"], checks["block_for"], checks["changed window"] = waits, blocks, changed
	return checks
}

// overtaken applies an action, and runs f just after the call has read the clock.
func (n *stallingNode) overtaken(action leaky.Action, c leaky.Check, f func()) leaky.Result {
	synctest.Wait() // No other goroutine may read the clock.
	n.meanwhile.Store(&f)
	if action.GivesBack() { // such a call reads it again on its way to the lock
		n.meanwhile.Store(new(func() { n.meanwhile.Store(&f) }))
	}
	return n.do(action, c)
}

// A call reads the clock, and a later take or sweep overtakes it. It must get the result, and leave the count, of a
// call that has come after these.
func TestOvertakenCallDecidesLikeALaterOne(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := newStallingNode(w)
		overtakers := map[string]func(leaky.Check){
			"take":  func(c leaky.Check) { n.do(leaky.Take, c) },
			"sweep": func(c leaky.Check) { n.sweepPartition(int(c.Partition)) },
		}
		for kind, c := range checksOfEveryKind(t) {
			for action := range leaky.Renew + 1 {
				for name, f := range overtakers {
					n.compare(fmt.Sprintf("%s, action %d, overtaken by a %s", kind, action, name), action, c, f)
				}
			}
		}
	})
}

// Whatever goes through a table may store words, or drop them as it ends a rebuild.
func TestCallThatWorkOnTheTableOvertakesDecidesLikeALaterOne(t *testing.T) {
	file := filepath.Join(t.TempDir(), "snapshot")
	virtually(t, func(t *testing.T, w *world) {
		n := newStallingNode(w)
		for name, f := range map[string]func(leaky.Check){
			"a purge":           func(leaky.Check) { n.Purge(t.Context(), 1, false) },
			"a search for junk": func(leaky.Check) { n.chooseDisposable() },
			"a later end":       func(leaky.Check) { n.Prolong(time.Now(), time.Now()) },
			"a snapshot": func(leaky.Check) {
				_, err := n.Disk().Save(file, "")
				same(t, "saving", err, nil)
			},
			"a step that brings a word": func(c leaky.Check) {
				word, _ := c.Rule.Take(0, n.at.Load(), 1)
				n.step(c.Partition, new(holder.Out), func(p *holder.Partition) { p.Table().Merge(c.Fingerprint, word, n.at.Load()) })
			},
		} {
			n.compare(name, leaky.Take, check(0, 2, rule(t, 2, time.Minute)), f)
		}
	})
}

// compare applies an action to two counts with one unit each. An hour passes and f runs: during the first call, and
// before the second.
func (n *stallingNode) compare(what string, action leaky.Action, c leaky.Check, f func(leaky.Check)) {
	later := func() {
		n.at.Add(int64(time.Hour))
		f(c)
	}
	run := func(call func() leaky.Result) string {
		n.partition++
		c.Partition = n.partition
		first := c
		if c.Former.Window != 0 {
			first = check(c.Partition, c.Former.Fingerprint, rule(n.t, 2, c.Former.Window))
		}
		n.do(leaky.Take, first)
		return fmt.Sprintf("%+v, then %+v", call(), n.do(leaky.Peek, c))
	}
	got := run(func() leaky.Result { return n.overtaken(action, c, later) })
	want := run(func() leaky.Result {
		later()
		return n.do(action, c)
	})
	same(n.t, what, got, want)
}

func TestOvertakenRefundFreesOnlyItsUnits(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, c := newStallingNode(w), check(7, 2, rule(t, 1000, time.Second))
		n.overtaken(leaky.Refund, c, func() {
			n.at.Add(int64(10 * time.Millisecond))
			all := c
			all.Cost = 1000
			n.do(leaky.Take, all)
		})
		same(t, "free units", n.do(leaky.Peek, c).Remaining, 1)
	})
}

func TestTakeThatASweepOvertakesGetsNoExtraUnit(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, c := newStallingNode(w), check(7, 2, rule(t, 1, time.Second))
		same(t, "the first", n.do(leaky.Take, c).Allowed, true)
		n.at.Add(int64(900 * time.Millisecond))
		second := n.overtaken(leaky.Take, c, func() {
			n.at.Add(int64(100 * time.Millisecond))
			n.sweepPartition(7)
		})
		same(t, "the second", second.Allowed, true)
		n.at.Add(int64(900 * time.Millisecond))
		same(t, "the wait after 1.9 s", n.do(leaky.Take, c).RetryAfter, 100*time.Millisecond)
	})
}

// The second take overtakes the first unless that has the lock by the time it reads the clock.
func TestNodeThatDecidesAloneAdmitsBothOfTwoRacingTakes(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		for name, sees := range map[string]string{"n1": "n1:active", "n2": "n2:joining n3:active"} { // a holder, and a local table
			n, c := startStallingNode(w, name, sees), check(7, 2, rule(t, 2, time.Hour))
			var allowed []bool
			decide := func() {
				g := &group{checks: []leaky.Check{c}, round: take}
				n.decideAlone(g)
				allowed = append(allowed, g.results[0].Allowed)
			}
			synctest.Wait()
			n.meanwhile.Store(new(func() {
				n.at.Add(int64(time.Second))
				if p := &n.partitions[7]; p.mu.TryLock() {
					p.mu.Unlock()
					decide()
				}
			}))
			for len(allowed) < 3 {
				decide()
			}
			same(t, sees, fmt.Sprint(allowed), "[true true false]")
		}
	})
}

func TestBucketsDrainAfterTheClockWasSetBack(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, r := newStallingNode(w), rule(t, 1, time.Second)
		first := n.do(leaky.Take, check(7, 2, r))
		n.at.Add(-int64(time.Hour))
		for range 2 {
			same(t, "another key", n.do(leaky.Take, check(7, 4, r)), first)
			n.at.Add(int64(time.Second))
		}
	})
}
