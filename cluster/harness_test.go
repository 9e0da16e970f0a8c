package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"weir/cluster/internal/holder"
	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
	"weir/rpc"
	"weir/tests/kit/effort"
	"weir/tests/kit/fabric"
	"weir/tests/kit/heap"
)

func TestMain(m *testing.M) {
	heap.CollectSeldom()
	goleak.VerifyTestMain(m)
}

// hop is the time that a message takes between two nodes.
const hop = time.Millisecond

// lastProbe is how long a probe of gossip may outlast its node.
const lastProbe = 10 * time.Second

// world is a simulated network with a few nodes, in virtual time. All nodes use the same clock.
type world struct {
	t   *testing.T
	net *fabric.Network

	primary string // primary is the --primary of the nodes that start from now on, or "" for the ring.

	// Called for each node, if set.
	configure  func(*Config)
	beforeOpen func(*Cluster)
}

// parallelTests has the tests that have called Parallel. A test may run several worlds, and a second call would panic.
var parallelTests sync.Map

// virtually runs a test in virtual time, in parallel with other tests.
func virtually(t *testing.T, test func(*testing.T, *world)) {
	if _, isParallel := parallelTests.LoadOrStore(t, true); !isParallel {
		t.Parallel()
	}
	serially(t, test)
}

// serially runs a test in virtual time while no other test runs. It is for tests that measure the whole process.
func serially(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(lastProbe) }) // after all nodes have closed
		n := fabric.New()
		n.Delay = func(string, string) time.Duration { return hop }
		test(t, &world{t: t, net: n})
	})
}

// raceDetector is set in race_test.go.
var raceDetector bool

// long is virtually for tests that take many virtual seconds. The race detector makes them fifty
// times as slow, and finds the same races in short tests.
func long(t *testing.T, test func(*testing.T, *world)) {
	effort.Long(t)
	if raceDetector {
		t.Skip("takes too long with the race detector")
	}
	virtually(t, test)
}

func hostOf(name string) string { return "10.0.0." + name[1:] }
func rpcOf(name string) string  { return hostOf(name) + ":7947" }

// member returns a member for a View.
func member(name string, state ring.State) ring.Member {
	return ring.Member{Name: name, Boot: 1, State: state, Gossip: hostOf(name) + ":7946", RPC: rpcOf(name)}
}

// knownViews has the results of view, because a placement takes milliseconds.
var knownViews sync.Map

// view returns the View that a text like "n1:active n2:leaving" describes.
func view(text string) *ring.View {
	if v, ok := knownViews.Load(text); ok {
		return v.(*ring.View)
	}
	states := map[string]ring.State{}
	for _, s := range []ring.State{ring.Joining, ring.Active, ring.Leaving, ring.Failed} {
		states[s.String()] = s
	}
	var members []ring.Member
	for field := range strings.FieldsSeq(text) {
		name, state, _ := strings.Cut(field, ":")
		members = append(members, member(name, states[state]))
	}
	v := ring.NewView(members)
	knownViews.Store(text, v)
	return v
}

// testMembers is a Membership whose View the test sets, so that nodes can disagree.
type testMembers struct {
	view      atomic.Pointer[ring.View]
	changed   chan struct{}
	refreshed atomic.Pointer[string]
	alone     atomic.Bool
}

func (d *testMembers) View() *ring.View         { return d.view.Load() }
func (d *testMembers) Changed() <-chan struct{} { return d.changed }

func (d *testMembers) Refresh(name string) { d.refreshed.Store(&name) }

func (d *testMembers) Alone() bool                 { return d.alone.Load() }
func (*testMembers) JoinErrors() []*ring.JoinError { return nil }
func (*testMembers) Forget(string) bool            { return false }

func (d *testMembers) set(v *ring.View) {
	d.view.Store(v)
	d.changed <- struct{}{}
}

// config returns the configuration of a node.
func (w *world) config(name string, members Membership) Config {
	return Config{
		RPC: rpc.Config{
			Self:  rpc.Node{Name: name, Boot: 1},
			Clock: func() int64 { return time.Now().UnixNano() },
			Dial:  w.net.Dialer(hostOf(name)),
		},
		Members:  members,
		Replicas: 1,
	}
}

func (w *world) newCluster(config Config) *Cluster {
	if w.configure != nil {
		w.configure(&config)
	}
	c := New(config)
	wantPrimary(c, w.primary)
	if w.beforeOpen != nil {
		w.beforeOpen(c)
	}
	return c
}

// node starts a node with the View that the text describes.
func (w *world) node(name, sees string, change ...func(*Config)) (*Cluster, *testMembers) {
	w.t.Helper()
	d := &testMembers{changed: make(chan struct{}, 1)}
	config := w.config(name, d)
	for _, f := range change {
		f(&config)
	}
	d.view.Store(view(""))
	c := w.newCluster(config)
	c.Open(w.net.Listen(rpcOf(name)))
	w.t.Cleanup(func() {
		if err := c.Close(); err != nil {
			w.t.Error(err)
		}
	})
	d.set(view(sees))
	synctest.Wait()
	return c, d
}

// together starts nodes with the same View, and lets them settle.
func (w *world) together(sees string, names ...string) []*Cluster {
	w.t.Helper()
	nodes, _ := w.nodes(sees, names...)
	w.settle(nodes...)
	return nodes
}

// nodes starts nodes with the same View.
func (w *world) nodes(sees string, names ...string) (nodes []*Cluster, views []*testMembers) {
	w.t.Helper()
	for _, name := range names {
		n, d := w.node(name, sees)
		nodes, views = append(nodes, n), append(views, d)
	}
	return nodes, views
}

// settle waits until every partition is at its owner, and has one complete copy if there are two
// nodes. The Views must agree. For nodes that were started together it returns 15 ms after a beat, so
// that no timer disturbs the next steps.
func (w *world) settle(nodes ...*Cluster) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
	defer cancel()
	for _, n := range nodes {
		if err := n.AwaitOwn(ctx); err != nil {
			w.t.Fatalf("%s does not get its partitions: %v", n.self.Name, err)
		}
	}
	var opening sync.WaitGroup
	for _, n := range nodes {
		for name, p := range n.members.Load().byName { // open the connection
			opening.Go(func() {
				if _, err := p.calls.Query(ctx, subjectStatus, clockOnly); err != nil {
					w.t.Logf("%s cannot call %s: %v", n.self.Name, name, err)
				}
			})
		}
	}
	opening.Wait()
	time.Sleep(time.Until(afterBeat(nodes[0])))
	for why := unsettled(nodes); why != ""; why = unsettled(nodes) {
		if ctx.Err() != nil {
			w.t.Fatalf("not settled: %s", why)
		}
		time.Sleep(holder.Beat)
	}
}

// afterBeat returns the instant 15 ms after the node's next beat. The first beat comes with the
// first tick.
func afterBeat(n *Cluster) time.Time {
	since := time.Since(n.started.Add(time.Hour)) // New takes an hour off
	return time.Now().Add(holder.Beat - (since-shortBeat-15*time.Millisecond)%holder.Beat)
}

// unsettled returns why the nodes are not settled, or "".
func unsettled(nodes []*Cluster) string {
	now := make([]int64, len(nodes))
	for i, n := range nodes {
		now[i] = n.now()
	}
	for p := range uint32(ring.Partitions) {
		holders, copies := 0, 0
		for i, n := range nodes {
			s := n.partitions[p].status(now[i])
			switch {
			case s.Moving || s.Lag > 0:
				return fmt.Sprintf("partition %d is being copied by %s", p, n.self.Name)
			case s.Holds:
				holders++
			case !s.Empty:
				copies++
			}
		}
		want := 0
		if _, ok := nodes[0].View().Replica(p); ok {
			want = nodes[0].config.Replicas
		}
		if holders != 1 || copies != want {
			return fmt.Sprintf("partition %d has %d holders and %d copies", p, holders, copies)
		}
	}
	return ""
}

// awaitHolder waits until the node holds the partition.
func (w *world) awaitHolder(n *Cluster, p uint32) {
	w.t.Helper()
	for range 200 {
		if n.partitions[p].status(n.now()).Holds {
			return
		}
		time.Sleep(shortBeat + hop)
	}
	w.t.Fatalf("%s does not get partition %d", n.self.Name, p)
}

// owned returns a partition for pairs of a View and its owner. "n1 n2" means the owner n1 with the
// replica n2.
func owned(t *testing.T, pairs ...string) uint32 {
	t.Helper()
	views := make([]*ring.View, 0, len(pairs)/2)
	for i := 0; i < len(pairs); i += 2 {
		views = append(views, view(pairs[i]))
	}
	for p := range uint32(ring.Partitions) {
		fits := true
		for i, v := range views {
			owner, replica, named := strings.Cut(pairs[2*i+1], " ")
			o, ok := v.Owner(p)
			fits = fits && ok && v.Members()[o].Name == owner
			if named {
				b, ok := v.Replica(p)
				fits = fits && ok && v.Members()[b].Name == replica
			}
		}
		if fits {
			return p
		}
	}
	t.Fatalf("no partition is owned as in %q", pairs)
	return 0
}

func rule(t *testing.T, limit int64, window time.Duration) leaky.Rule {
	t.Helper()
	r, err := leaky.NewRule(leaky.Bucket, limit, window)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// check returns a check for one unit. A kind that counts is billed, so that no false approximate count enters its count.
func check(partition uint32, fingerprint uint64, r leaky.Rule) leaky.Check {
	return leaky.Check{Partition: partition, Fingerprint: fingerprint, Rule: r, Cost: 1, Billed: r.Traits().Counts}
}

// one returns a single group.
func one(checks ...leaky.Check) [][]leaky.Check { return [][]leaky.Check{checks} }

// show formats results as in "+9 +4 -0; degraded". The sign shows whether the check is allowed, the
// number how many units remain.
func show(results []txn.Reply) string {
	var all []string
	for _, out := range results {
		var b strings.Builder
		for _, r := range out.Results {
			sign := "-"
			if r.Allowed {
				sign = "+"
			}
			fmt.Fprintf(&b, "%s%d ", sign, r.Remaining)
		}
		if out.Degraded {
			b.WriteString("degraded")
		}
		all = append(all, strings.TrimSpace(b.String()))
	}
	return strings.Join(all, "; ")
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// answered returns the number of calls of the node that others answer while f runs.
func answered(c *Cluster, f func()) uint64 {
	before := c.RPC().Answered.Load()
	f()
	return c.RPC().Answered.Load() - before
}

// degraded returns the counts of all reasons, as in "timeout=2".
func degraded(c *Cluster) string {
	var out []string
	for _, r := range Reasons() {
		if n := c.Stats().Degraded[r].Load(); n > 0 {
			out = append(out, fmt.Sprintf("%s=%d", r, n))
		}
	}
	return strings.Join(out, " ")
}

// gossipNode is a node with real gossip.
type gossipNode struct {
	*Cluster
	ring *ring.Ring
	once sync.Once
}

// newGossipNode returns a node with real gossip that has neither joined nor opened.
func (w *world) newGossipNode(name string, boot uint64, seeds ...string) *gossipNode {
	w.t.Helper()
	for i, s := range seeds {
		seeds[i] = hostOf(s) + ":7946"
	}
	gossip := hostOf(name) + ":7946"
	r, err := ring.New(ring.Config{
		Self:        ring.Member{Name: name, Boot: boot, RPC: rpcOf(name)},
		Label:       "test",
		Seeds:       seeds,
		Bind:        gossip,
		JoinTimeout: time.Second,
		Transport:   w.net.Transport(gossip),
	})
	if err != nil {
		w.t.Fatal(err)
	}
	config := w.config(name, r)
	config.RPC.Self.Boot = boot
	n := &gossipNode{Cluster: w.newCluster(config), ring: r}
	w.t.Cleanup(n.close)
	return n
}

// start starts a node with real gossip, and waits until it holds its partitions.
func (w *world) start(name string, boot uint64, seeds ...string) *gossipNode {
	w.t.Helper()
	n := w.newGossipNode(name, boot, seeds...)
	r := n.ring
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	if err := r.Join(ctx); err != nil {
		w.t.Fatal(err)
	}
	n.Open(w.net.Listen(rpcOf(name)))
	r.SetState(ring.Active)
	w.await(fmt.Sprintf("%s is active", name), n, func(v *ring.View) bool {
		m, _ := v.Member(name)
		return m.State == ring.Active
	})
	if err := n.AwaitOwn(ctx); err != nil {
		w.t.Fatal(err)
	}
	return n
}

// close takes no virtual time. So at the end of a test, the remaining nodes take nothing over.
func (n *gossipNode) close() {
	n.once.Do(func() {
		n.Close()
		n.ring.Close()
	})
}

func (n *gossipNode) stop() {
	n.close()
	time.Sleep(lastProbe)
}

// drain is the first half of a regular stop: the node hands over its partitions.
func (w *world) drain(n *gossipNode) {
	w.t.Helper()
	n.ring.SetState(ring.Leaving)
	w.mustSoon(n.self.Name+" has handed over all", n.AwaitEmpty)
	time.Sleep(500 * time.Millisecond)
}

// goodbye is the second half of a regular stop: the node leaves the membership.
func (w *world) goodbye(n *gossipNode) {
	w.t.Helper()
	w.mustSoon(n.self.Name+" has left", n.ring.Leave)
	n.stop()
}

func (w *world) mustSoon(what string, f func(context.Context) error) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Second)
	defer cancel()
	if err := f(ctx); err != nil {
		w.t.Errorf("%s: %v", what, err)
	}
}

// crash stops a node without a message to others.
func (w *world) crash(n *gossipNode) {
	w.net.Crash(hostOf(n.config.RPC.Self.Name))
	n.close()
}

func (w *world) await(what string, n *gossipNode, condition func(*ring.View) bool) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
	defer cancel()
	if err := n.Await(ctx, condition); err != nil {
		w.t.Fatalf("%s: %v", what, err)
	}
}

// awaitAll waits until all nodes have the same View, with that many active members.
func (w *world) awaitAll(active int, nodes ...*gossipNode) {
	w.t.Helper()
	for _, n := range nodes {
		w.await(fmt.Sprintf("%d are active", active), n, func(v *ring.View) bool {
			count := 0
			for _, m := range v.Members() {
				if m.State == ring.Active {
					count++
				}
			}
			return count == active
		})
	}
	for _, n := range nodes {
		if n.View().Digest() != nodes[0].View().Digest() {
			w.t.Fatalf("%s and %s differ in their views", n.config.RPC.Self.Name, nodes[0].config.RPC.Self.Name)
		}
	}
}
