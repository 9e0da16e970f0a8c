package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
)

// delay holds back everything that n3 sends, calls and heartbeats too, while the event happens.
type delay struct {
	event string
	by    time.Duration
	to    string // one node, or "all"
}

const nothing = "nothing"

// The counts of rate limits do not add up in a merge, so they show each takeover from a node that still decides.
func TestDelaysBelowTheTimeoutChangeNoCount(t *testing.T) {
	effort.Long(t)
	for _, d := range []delay{
		{nothing, 95 * time.Millisecond, "all"},
		{joining, 60 * time.Millisecond, "all"},
		{joining, 95 * time.Millisecond, "n2"},
		{leaving, 95 * time.Millisecond, "all"},
	} {
		t.Run(fmt.Sprint(d), func(t *testing.T) { withSlowFleet(t, d.run) })
	}
}

func (d delay) run(t *testing.T, f *slowFleet) {
	const keys, limit = 20, 1000
	var isLate atomic.Bool
	f.net.Delay = func(from, to string) time.Duration {
		concerned := d.to == "all" || to == hostOf(d.to)
		if concerned && from == hostOf("n3") && isLate.Load() {
			return d.by
		}
		return hop
	}
	f.launch("n1", "n2")
	if d.event != joining {
		f.launch("n3")
	}
	f.finish("the start")
	var checks []leaky.Check
	for i := range uint32(keys) {
		checks = append(checks, check(50*i, 2, rule(t, limit, leaky.MaxWindow)))
	}

	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	var rounds, degraded atomic.Int64
	asking.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			round, nodes := int(rounds.Add(1)), f.active()
			for i, c := range checks {
				asking.Go(func() {
					if nodes[(round+i)%len(nodes)].Decide(t.Context(), one(c), take)[0].Degraded {
						degraded.Add(1)
					}
				})
			}
		}
	})
	time.Sleep(100 * time.Millisecond)
	isLate.Store(true)
	switch d.event {
	case joining:
		f.launch("n3")
	case leaving:
		f.leave("n3", time.Minute)
	}
	time.Sleep(3 * time.Second)
	stop()
	asking.Wait()
	if d.event == nothing {
		same(t, "the fault", f.fault(), "slow")
	}
	isLate.Store(false)
	f.finish("the event")
	same(t, "degraded answers", degraded.Load(), 0)
	same(t, "keys by their counts", fmt.Sprint(f.used(checks)), fmt.Sprint(map[int64]int{rounds.Load(): keys}))
}

// active returns the nodes that a load balancer would ask.
func (f *slowFleet) active() (nodes []*process) {
	for _, n := range f.running() {
		if self, _ := n.ring.View().Member(n.Self()); self.State == ring.Active {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
