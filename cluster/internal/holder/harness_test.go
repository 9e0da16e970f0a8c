package holder

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

func id(name string) rpc.Node { return rpc.Node{Name: name, Boot: 1} }

// harness is a few nodes with one partition. The test moves the clock, and may lose or delay any
// message.
type harness struct {
	t     *testing.T
	now   int64
	nodes map[string]*member
	order []string
	queue []packet
	lose  func(packet) bool // selects messages to lose
	hold  func(packet) bool // selects messages to delay until deliverHeld
	held  []packet
	sent  map[rpc.MessageKind]int
	ready map[*Call]Route // calls that have waited
	sum   Out             // the counts of all steps
}

type member struct {
	id    rpc.Node
	peers *Peers
	p     *Partition
	down  bool // it neither runs nor receives messages
}

type packet struct {
	from, to string
	rpc.Message
}

func newHarness(t *testing.T, names ...string) *harness {
	h := &harness{t: t, now: firstTime, nodes: map[string]*member{}, sent: map[rpc.MessageKind]int{}, ready: map[*Call]Route{}}
	for _, name := range names {
		h.add(name)
	}
	return h
}

// newCluster returns a harness in which A is the holder, the first other node is the replica, and
// the view wants it that way.
func newCluster(t *testing.T, others ...string) *harness {
	h := newHarness(t, "A")
	h.views("A", "")
	h.run(50 * time.Millisecond)
	for _, name := range others {
		h.add(name)
	}
	h.views("A", others[0], others[1:]...)
	h.run(500 * time.Millisecond)
	h.expectRoles("at the start", "A", 1, others[0])
	return h
}

func (h *harness) add(name string) *member {
	id := rpc.Node{Name: name, Boot: 1}
	n := &member{id: id, peers: NewPeers(id, 1, SilenceLimit, h.now)}
	n.p = New(0, n.peers, func() int64 { return h.now }, shard.NewRoom(0))
	h.nodes[name] = n
	h.order = append(h.order, name)
	return n
}

// view gives one node a new view. All nodes in it are active.
func (h *harness) view(at string, owner, replica string, others ...string) {
	n := h.nodes[at]
	pl := &Placement{}
	node := func(name string) rpc.Node {
		if name == "" {
			return rpc.Node{}
		}
		return rpc.Node{Name: name, Boot: 1}
	}
	seen := map[string]bool{at: true}
	for _, name := range append([]string{owner, replica}, others...) {
		if name != "" && !seen[name] {
			seen[name] = true
			pl.Others = append(pl.Others, Member{node(name), Active})
		}
	}
	pl.Owners, pl.Replicas = []rpc.Node{node(owner)}, []rpc.Node{node(replica)}
	n.peers.SetPlacement(h.now, pl)
}

// views gives all nodes the same view.
func (h *harness) views(owner, replica string, others ...string) {
	for _, name := range h.order {
		h.view(name, owner, replica, others...)
	}
}

// leave makes a node learn that it leaves.
func (h *harness) leave(at string) {
	pl := *h.nodes[at].peers.Placement()
	pl.Leaving = true
	h.nodes[at].peers.SetPlacement(h.now, &pl)
}

// step runs one step of a node, and queues its messages.
func (h *harness) step(name string, f func(n *member, out *Out)) {
	var out Out
	f(h.nodes[name], &out)
	takeTurns(h.now, h.nodes[name].peers, &out, h.nodes[name].p)
	for _, m := range out.Messages {
		if AboutPartition(&m.Message) {
			h.sent[m.Kind]++
		}
		h.queue = append(h.queue, packet{name, m.To.Name, m.Message})
	}
	h.sum.TakenFrom = append(h.sum.TakenFrom, out.TakenFrom...)
	h.sum.HandedOver += out.HandedOver
	h.sum.Opened += out.Opened
	for _, r := range out.Ready {
		h.ready[r.Call] = r.Route
	}
}

// deliver delivers all messages in the queue, and those sent in response.
func (h *harness) deliver() {
	for len(h.queue) > 0 {
		m := h.queue[0]
		h.queue = h.queue[1:]
		switch {
		case h.nodes[m.to] == nil || h.nodes[m.to].down || h.nodes[m.from].down || h.lose != nil && h.lose(m):
		case h.hold != nil && h.hold(m):
			h.held = append(h.held, m)
		default:
			h.receive(m)
		}
	}
}

func (h *harness) receive(m packet) {
	h.step(m.to, func(n *member, out *Out) {
		from := h.nodes[m.from].id
		if !AboutPartition(&m.Message) {
			n.peers.Receive(h.now, from, &m.Message, out)
			return
		}
		n.peers.NoteAlive(h.now, from)
		n.p.Receive(h.now, from, &m.Message, out)
	})
}

// deliverHeld delivers the delayed messages, and delays no more.
func (h *harness) deliverHeld() {
	held := h.held
	h.held, h.hold = nil, nil
	for _, m := range held {
		h.receive(m)
	}
	h.deliver()
}

// run lets time pass.
func (h *harness) run(d time.Duration) {
	for end := h.now + int64(d); h.now < end; {
		h.now += 10 * ms
		for _, name := range h.order {
			if h.nodes[name].down {
				continue
			}
			h.step(name, func(n *member, out *Out) {
				if h.now%int64(Beat) == 0 {
					n.peers.Tick(h.now, out)
				}
				n.p.Tick(h.now, out)
			})
		}
		h.deliver()
	}
}

// waitFor lets time pass until the condition is true.
func (h *harness) waitFor(what string, condition func() bool) {
	h.t.Helper()
	for end := h.now + 10_000*ms; !condition(); {
		if h.now >= end {
			h.t.Fatalf("%s: not after ten seconds", what)
		}
		h.run(10 * time.Millisecond)
	}
}

// route returns where a node sends a call at first, before any message is delivered.
func (h *harness) route(at string, c *Call) (r Route) {
	h.step(at, func(n *member, out *Out) { r = n.p.Route(h.now, c, out) })
	return r
}

// call returns where a node sends a call, after it has waited if necessary.
func (h *harness) call(at string, c Call) Route {
	first := h.route(at, &c)
	h.deliver()
	for range 400 {
		if first.Action != Wait {
			return first
		}
		if r, ok := h.ready[&c]; ok {
			return r
		}
		h.run(10 * time.Millisecond)
	}
	h.t.Fatal("the call still waits after four seconds")
	return first
}

// failOver stops the holder and lets its replica take over, for a call that the holder has failed.
func (h *harness) failOver(holder, replica string) {
	h.t.Helper()
	h.nodes[holder].down = true
	h.run(150 * time.Millisecond)
	expect(h.t, "call at "+replica+" after its holder failed", h.call(replica, Call{Hop: 1, Failed: id(holder)}).Action, Decide)
}

// take takes units of a key at the holder.
func (h *harness) take(at string, fingerprint uint64, units int64) {
	h.t.Helper()
	if !h.holds(at) {
		h.t.Fatalf("%s does not hold the partition", at)
	}
	h.nodes[at].p.Apply(leaky.Take, checkOf(fingerprint, units), h.now)
}

func checkOf(fingerprint uint64, units int64) *leaky.Check {
	rule, err := leaky.NewRule(leaky.Bucket, 100, 100*time.Hour)
	if err != nil {
		panic(err)
	}
	return &leaky.Check{Fingerprint: fingerprint, Rule: rule, Cost: units}
}

// units returns how many used units of a key a node knows.
func (h *harness) units(at string, fingerprint uint64) int64 {
	left := int64(h.nodes[at].p.table.Get(fingerprint)) - h.now
	return (max(0, left) + int64(time.Hour) - 1) / int64(time.Hour)
}

func (h *harness) holds(at string) bool { return h.nodes[at].p.role == roleHolder }

// expectRoles checks that these nodes are the only holder and the only replica.
func (h *harness) expectRoles(what, holder string, epoch uint64, replica string) {
	h.t.Helper()
	for _, name := range h.order {
		n := h.nodes[name]
		if n.down {
			continue
		}
		if h.holds(name) != (name == holder) {
			h.t.Errorf("%s: %s is the holder: %v, want only %s", what, name, h.holds(name), holder)
		}
		if name == holder && n.p.epoch != epoch {
			h.t.Errorf("%s: epoch %d, want %d", what, n.p.epoch, epoch)
		}
		if isReplica := n.p.role == roleReplica; isReplica != (name == replica) {
			h.t.Errorf("%s: %s is the replica: %v, want only %s", what, name, isReplica, replica)
		}
	}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// takeTurns ticks the partitions that have waited for a window, as package cluster does.
func takeTurns(now int64, peers *Peers, out *Out, parts ...*Partition) {
	for i, ok := peers.NextTurn(now); ok; i, ok = peers.NextTurn(now) {
		parts[i].Tick(now, out)
	}
}
