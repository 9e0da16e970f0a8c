package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
)

// slowFleet is a cluster with gossip and disks on a network whose delay can change. Unlike those of a fleet, its
// nodes start and stop in the background, as processes do.
type slowFleet struct {
	*world
	dir   string
	end   time.Time // of the month
	boots uint64
	lag   atomic.Pointer[lag]

	mu    sync.Mutex
	nodes map[string]*process // those that run

	background sync.WaitGroup
}

// lag is the round trip to one node, or between all if node is "".
type lag struct {
	trip time.Duration
	node string
}

// process is a node of a slowFleet.
type process struct {
	*gossipNode
	abort    context.CancelFunc
	starting sync.WaitGroup
}

func withSlowFleet(t *testing.T, test func(*testing.T, *slowFleet)) {
	if raceDetector {
		t.Skip("takes too long with the race detector")
	}
	dir := t.TempDir()
	virtually(t, func(t *testing.T, w *world) {
		f := &slowFleet{world: w, dir: dir, end: time.Now().Add(20 * 24 * time.Hour), nodes: map[string]*process{}}
		f.lag.Store(&lag{trip: 2 * hop})
		w.net.Delay = f.delay
		w.skew()
		w.beforeOpen = func(c *Cluster) {
			if _, err := c.Disk().Load(filepath.Join(dir, c.Self())); err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Error(err)
			}
		}
		defer f.background.Wait()
		defer func() { f.kill(f.names()...) }()
		test(t, f)
	})
}

func (f *slowFleet) delay(from, to string) time.Duration {
	l := f.lag.Load()
	if l.node == "" || from == hostOf(l.node) || to == hostOf(l.node) {
		return l.trip / 2
	}
	return hop
}

func namesOf(size int) (names []string) {
	for i := range size {
		names = append(names, fmt.Sprint("n", i+1))
	}
	return names
}

func (f *slowFleet) names() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(maps.Keys(f.nodes))
}

// running returns the nodes in the order of their names.
func (f *slowFleet) running() (nodes []*process) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.nodes)) {
		nodes = append(nodes, f.nodes[name])
	}
	return nodes
}

func (f *slowFleet) process(name string) *process {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.nodes[name]
}

// launch starts nodes at the same time, in the steps of package node. Their seeds are all nodes.
func (f *slowFleet) launch(names ...string) {
	seeds := append(f.names(), names...)
	for _, name := range names {
		f.boots++
		ctx, abort := context.WithCancel(f.t.Context())
		p := &process{gossipNode: f.newGossipNode(name, f.boots, slices.Clone(seeds)...), abort: abort}
		listener := f.net.Listen(rpcOf(name))
		p.starting.Go(func() {
			if p.ring.Join(ctx) != nil {
				return
			}
			p.Open(listener)
			if p.AwaitExpected(ctx) == nil {
				p.ring.SetState(ring.Active)
			}
		})
		f.mu.Lock()
		f.nodes[name] = p
		f.mu.Unlock()
	}
}

// kill kills nodes at the same time.
func (f *slowFleet) kill(names ...string) {
	var killed []*process
	f.mu.Lock()
	for _, name := range names {
		if p := f.nodes[name]; p != nil {
			killed = append(killed, p)
			delete(f.nodes, name)
		}
	}
	f.mu.Unlock()
	for _, p := range killed {
		p.abort()
		f.net.Crash(hostOf(p.Self()))
	}
	for _, p := range killed {
		p.starting.Wait()
		p.close()
	}
}

// leave stops a node in good order, and cuts its handover short after a time.
func (f *slowFleet) leave(name string, within time.Duration) {
	p := f.process(name)
	f.background.Go(func() {
		p.ring.SetState(ring.Leaving)
		ctx, cancel := context.WithTimeout(f.t.Context(), within)
		defer cancel()
		_ = p.AwaitEmpty(ctx)
		time.Sleep(500 * time.Millisecond)
		_ = p.ring.Leave(f.t.Context())
		f.kill(name)
	})
}

func (f *slowFleet) save(names ...string) {
	for _, name := range names {
		if _, err := f.process(name).Disk().Save(filepath.Join(f.dir, name), ""); err != nil {
			f.t.Fatal(err)
		}
	}
}

// unfinished describes work that is left, or returns "" if all nodes agree, and every partition has one holder and
// one replica. The holder need not be the owner, because a slow node gets no partitions.
func (f *slowFleet) unfinished() string {
	nodes := f.running()
	for _, n := range nodes {
		active := 0
		for _, m := range n.View().Members() {
			if m.State == ring.Active {
				active++
			}
		}
		if active != len(nodes) || n.View().Digest() != nodes[0].View().Digest() {
			return fmt.Sprintf("%s sees %d of %d active, or others", n.Self(), active, len(nodes))
		}
	}
	for p := range ring.Partitions {
		holders, replicas := 0, 0
		for _, n := range nodes {
			switch s := n.partitions[p].status(n.now()); {
			case s.Moving:
				return fmt.Sprintf("%s copies partition %d", n.Self(), p)
			case s.Holds:
				holders++
			case s.Replica:
				replicas++
			case !s.Empty:
				return fmt.Sprintf("%s has a spare copy of partition %d", n.Self(), p)
			}
		}
		if holders != 1 || replicas != min(1, len(nodes)-1) {
			return fmt.Sprintf("partition %d has %d holders and %d replicas", p, holders, replicas)
		}
	}
	return ""
}

// poll calls a function until it returns "" or the time is over, and returns its last result.
func poll(limit time.Duration, unfinished func() string) string {
	deadline := time.Now().Add(limit)
	for {
		why := unfinished()
		if why == "" || !time.Now().Before(deadline) {
			return why
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func (f *slowFleet) finish(what string) {
	f.t.Helper()
	if why := poll(20*time.Second, f.unfinished); why != "" {
		f.t.Fatalf("%s does not finish: %s", what, why)
	}
}

// fault returns something that weir status would name at the first node, or "".
func (f *slowFleet) fault() string {
	n := f.running()[0]
	reported := n.StatusOfAll(f.t.Context())
	for _, m := range n.View().Members() {
		status, answered := reported[m.Name]
		switch {
		case m.State == ring.Failed:
			return "failed"
		case m.State == ring.Active && !answered, len(status.Unreachable) > 0, len(reported[n.Self()].Slow) > 0:
			return "slow"
		}
	}
	for _, n := range f.running() {
		switch {
		case n.Alone():
			return "alone"
		case n.Replication().Unheld > 0:
			return "unheld"
		}
	}
	return ""
}

// lost returns the number of partitions whose counts are reported as lost.
func (f *slowFleet) lost() (partitions int) {
	for _, n := range f.running() {
		partitions += n.Loss().Partitions
	}
	return partitions
}

// traffic returns how many messages the running nodes send in five seconds, and how many new Views they get.
func (f *slowFleet) traffic() (sent, views uint64) {
	nodes := f.running()
	seen := make([]*ring.View, len(nodes))
	for i, n := range nodes {
		sent -= n.RPC().MessagesSent.Load()
		seen[i] = n.View()
	}
	for range 50 {
		time.Sleep(100 * time.Millisecond)
		for i, n := range nodes {
			if v := n.View(); v != seen[i] {
				seen[i] = v
				views++
			}
		}
	}
	for _, n := range nodes {
		sent += n.RPC().MessagesSent.Load()
	}
	return sent, views
}

// quotas returns a monthly quota of each of n customers, spread over the partitions. Another series has other customers.
func (f *slowFleet) quotas(series uint64, n int, limit int64) (checks []leaky.Check) {
	for i := range uint64(n) {
		checks = append(checks, leaky.Check{
			Partition: uint32((series + i*3) % ring.Partitions), Fingerprint: leaky.Derive(i<<8|series, 1),
			Rule: ruleOf(f.t, leaky.Period, limit, leaky.MaxWindow).EndingIn(time.Until(f.end)),
		})
	}
	return checks
}

// apply has a node apply an action to each count.
func (f *slowFleet) apply(n *process, round txn.Round, checks []leaky.Check, cost int64) []txn.Reply {
	var groups [][]leaky.Check
	for _, c := range checks {
		c.Cost = cost
		groups = append(groups, []leaky.Check{c})
	}
	return n.Decide(f.t.Context(), groups, round)
}

// used says how many counts have how many units. Those without an answer have -1.
func (f *slowFleet) used(checks []leaky.Check) map[int64]int {
	used := map[int64]int{}
	for i, out := range f.apply(f.running()[0], atHolder(leaky.Peek), checks, 0) {
		if len(out.Results) == 1 {
			used[checks[i].Rule.Used(out.Results[0])]++
		} else {
			used[-1]++
		}
	}
	return used
}

// regular is a customer that asks every 5 ms, at the active nodes in turn.
type regular struct {
	quota           []leaky.Check
	exact, degraded atomic.Int64 // its answers
	stop            func()
}

func (f *slowFleet) startRegular() *regular {
	ctx, cancel := context.WithCancel(f.t.Context())
	var asking sync.WaitGroup
	r := &regular{quota: f.quotas(200, 1, 1_000_000)}
	r.stop = func() {
		cancel()
		asking.Wait()
	}
	ask := func(n *process) {
		if f.apply(n, atHolder(leaky.Take), r.quota, 1)[0].Degraded {
			r.degraded.Add(1)
		} else {
			r.exact.Add(1)
		}
	}
	asking.Go(func() {
		for turn := 0; ctx.Err() == nil; turn++ {
			active := slices.DeleteFunc(f.running(), func(n *process) bool { return n.ring.Self().State != ring.Active })
			if len(active) > 0 {
				asking.Go(func() { ask(active[turn%len(active)]) })
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	return r
}
