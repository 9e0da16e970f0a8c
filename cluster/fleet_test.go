package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weir/cluster/internal/holder"
	"weir/leaky"
	"weir/ring"
)

// fleet is a cluster whose nodes have gossip, disks, and clocks that differ.
type fleet struct {
	*world
	dir   string
	nodes map[string]*gossipNode // those that run
	boots uint64
	end   time.Time // of the month
}

// withFleet runs a test with that many nodes, from n1 on.
func withFleet(t *testing.T, size int, test func(*testing.T, *fleet)) {
	dir := t.TempDir()
	long(t, func(t *testing.T, w *world) {
		f := &fleet{world: w, dir: dir, nodes: map[string]*gossipNode{}, end: time.Now().Add(20 * 24 * time.Hour)}
		w.skew()
		w.beforeOpen = func(c *Cluster) {
			if _, err := c.Disk().Load(f.path(c.Self())); err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			c.Disk().KeepChangeLog(f.path(c.Self()))
			t.Cleanup(func() { _ = c.Disk().CloseChangeLog() })
		}
		for i := range size {
			f.up(fmt.Sprint("n", i+1))
		}
		test(t, f)
	})
}

func (f *fleet) path(name string) string { return filepath.Join(f.dir, name) }

func (f *fleet) names() []string { return slices.Sorted(maps.Keys(f.nodes)) }

// up starts nodes one after another.
func (f *fleet) up(names ...string) {
	f.t.Helper()
	for _, name := range names {
		f.boots++
		f.nodes[name] = f.start(name, f.boots, f.names()...)
		f.rest()
	}
}

// rest waits until the running nodes agree, and every copy is merged and where it belongs.
func (f *fleet) rest() {
	f.t.Helper()
	f.awaitAll(len(f.nodes), slices.Collect(maps.Values(f.nodes))...)
	var nodes []*Cluster
	for _, name := range f.names() {
		nodes = append(nodes, f.nodes[name].Cluster)
	}
	f.settle(nodes...)
}

func (f *fleet) save(name string) {
	f.t.Helper()
	if _, err := f.nodes[name].Disk().Save(f.path(name), ""); err != nil {
		f.t.Fatal(err)
	}
}

// saveChanges lets the replicas catch up, and has all nodes write their changes.
func (f *fleet) saveChanges() {
	f.t.Helper()
	time.Sleep(2 * holder.Beat)
	for _, n := range f.nodes {
		same(f.t, "saving changes", n.Disk().SaveChanges(), nil)
	}
}

// down stops nodes in good order, one after another.
func (f *fleet) down(names ...string) {
	f.t.Helper()
	for _, name := range names {
		f.save(name)
		f.drain(f.nodes[name])
		f.mustSoon(name+" has left", f.nodes[name].ring.Leave)
		f.kill(name)
	}
}

// kill kills nodes at the same time.
func (f *fleet) kill(names ...string) {
	f.t.Helper()
	time.Sleep(2 * holder.Beat)
	for _, name := range names {
		f.crash(f.nodes[name])
		delete(f.nodes, name)
	}
	if len(f.nodes) > 0 {
		f.rest()
	}
}

// orgs returns a count of each of 300 organisations, spread over the partitions. Like the results of check, they are billed.
func (f *fleet) orgs(kind leaky.Kind, limit int64) (checks []leaky.Check) {
	for org := range uint64(300) {
		checks = append(checks, leaky.Check{
			Partition: uint32(org * 3 % ring.Partitions), Fingerprint: leaky.Derive(org<<8|1, uint64(kind)),
			Rule: ruleOf(f.t, kind, limit, leaky.MaxWindow).EndingIn(time.Until(f.end)), Billed: kind.Traits().Counts,
		})
	}
	return checks
}

// ask has a node apply an action to each count, and says how many counts have how many units afterwards.
func (f *fleet) ask(name string, action leaky.Action, checks []leaky.Check, cost int64) string {
	var groups [][]leaky.Check
	for _, c := range checks {
		c.Cost = cost
		groups = append(groups, []leaky.Check{c})
	}
	used := map[int64]int{}
	for i, out := range f.nodes[name].Decide(f.t.Context(), groups, atHolder(action)) {
		if len(out.Results) == 1 {
			used[checks[i].Rule.Used(out.Results[0])]++
		}
	}
	return fmt.Sprint(used)
}

// expect checks through every node that each count has that many units.
func (f *fleet) expect(what string, checks []leaky.Check, used int64) {
	f.t.Helper()
	for _, name := range f.names() {
		same(f.t, what+", at "+name, f.ask(name, leaky.Peek, checks, 0), fmt.Sprint(map[int64]int{used: len(checks)}))
	}
}

// split cuts a node off, runs the function when both sides decide on their own, and heals the network.
func (f *fleet) split(name string, meanwhile func()) {
	f.t.Helper()
	time.Sleep(2 * holder.Beat)
	f.net.Isolate(hostOf(name))
	time.Sleep(5 * time.Second)
	meanwhile()
	f.net.Reconnect(hostOf(name))
	time.Sleep(agreeing)
	f.rest()
}
