package holder

import (
	"container/heap"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"weir/internal/storage/roster"
	"weir/rpc"
	"weir/shard"
)

const (
	partitions = 7
	ms         = int64(time.Millisecond)
	forward    = 100 * ms // forward timeout
	firstTime  = int64(1_000_000) * int64(time.Second)
)

type event struct {
	at, order int64
	do        func()
}

type queue []event

func (q queue) Len() int { return len(q) }

func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].order < q[j].order
}

func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }

func (q *queue) Push(x any) { *q = append(*q, x.(event)) }

func (q *queue) Pop() any {
	e := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return e
}

// node is a node of the simulation.
type node struct {
	roster *roster.Roster // only with a ledger

	w     *world
	id    rpc.Node
	peers *Peers
	parts [partitions]*Partition
	known map[string]news

	up       bool
	started  bool // it has joined
	ready    bool // it has held all its partitions, so callers may use it
	leaving  bool
	paused   bool
	held     []func() // what to do after the pause
	side     int      // of a network split
	slow     bool     // each message takes 20 to 120 ms
	resumed  int64    // when the last pause ended
	lastTick int64
	was      [partitions]bool  // it was the holder after the last step
	took     [partitions]int64 // when it took the partition from another node
	decided  [partitions]bool  // it could decide after the last step
	followed [partitions]rpc.Node
	epochs   [partitions]uint64
}

// world is a simulated cluster. Time, network, gossip and callers are events in one queue, and
// nothing runs concurrently, so that a seed always gives the same run.
type world struct {
	seed    uint64
	rests   bool   // in spite of calls, so that failures meet nodes at rest
	primary string // owns every partition while it is active
	rand    *rand.Rand
	now     int64
	order   int64
	queue   queue
	nodes   []*node // including those that have stopped
	version int
	boots   uint64
	split   bool
	apart   [][2]*node // pairs that cannot reach each other, except by gossip
	loss    float64    // share of messages and calls that are lost
	hold    float64    // share of messages that are delayed by up to 3 s
	surveys int64      // messages of surveys are delayed by up to this time
	faults  []string
	log     []string
	logging bool

	graceful  bool // no node fails
	oneSide   bool // no message is lost, so all nodes see the same nodes fail
	oneHolder bool // no two nodes may decide a partition at the same time
	keeps     bool // holder and replica do not fail together, so no partition may be lost

	admitted  map[key]int64
	allowance map[key]int64 // units that failures may admit above the limit
	calls     int
	failed    int
	early     int // failed calls to nodes that were not ready
	degraded  int
	slowest   int64
	calm      bool // no more changes happen
	moves     int  // joins, leaves and restarts since nothing last moved
	returning int  // members that are restarting
	stop      bool // no more calls
	sides     int  // number of network splits
	openings  []opening
	limits    map[key]int64
	ledger    *ledger // if set, it decides the calls, and nodes have disks
}

// opening records that a node became the holder of a partition.
type opening struct {
	at        int64
	node      *node
	partition uint32
	epoch     uint64
}

type key struct {
	partition   uint32
	fingerprint uint64
}

func newWorld(seed uint64) *world {
	return &world{
		seed: seed, rand: rand.New(rand.NewPCG(seed, 1)), now: firstTime,
		admitted: map[key]int64{}, allowance: map[key]int64{}, limits: map[key]int64{},
	}
}

// after schedules an event.
func (w *world) after(d int64, do func()) {
	w.order++
	heap.Push(&w.queue, event{w.now + d, w.order, do})
}

// run handles events until a time, or until there is a fault.
func (w *world) run(until int64) {
	for len(w.queue) > 0 && w.queue[0].at <= until && len(w.faults) == 0 {
		e := heap.Pop(&w.queue).(event)
		w.now = e.at
		e.do()
	}
	w.now = max(w.now, until)
}

// fault records that an invariant does not hold.
func (w *world) fault(format string, args ...any) {
	if len(w.faults) < 5 {
		w.faults = append(w.faults, fmt.Sprintf("%6.1f ms: ", float64(w.now-firstTime)/float64(ms))+fmt.Sprintf(format, args...))
	}
}

// note writes to the log.
func (w *world) note(format string, args ...any) {
	if w.logging {
		w.log = append(w.log, fmt.Sprintf("%6.1f ms: ", float64(w.now-firstTime)/float64(ms))+fmt.Sprintf(format, args...))
	}
}

// delay returns how long a message takes.
func (w *world) delay(a, b *node) int64 {
	if a == b {
		return 0
	}
	d := 200_000 + w.rand.Int64N(12*ms-200_000)
	if a.slow || b.slow {
		d = 20*ms + w.rand.Int64N(100*ms)
	}
	return d
}

// reach reports whether messages between two nodes arrive.
func (w *world) reach(a, b *node) bool {
	for _, pair := range w.apart {
		if pair == [2]*node{a, b} || pair == [2]*node{b, a} {
			return false
		}
	}
	return a == b || b.up && (!w.split || a.side == b.side)
}

// hasRoute reports whether the node can send to another, by the same rule as package cluster.
func (n *node) hasRoute(to rpc.Node) bool {
	return to == n.id || n.peers.hasRoute(to)
}

// deliver does something at a node, if necessary after its pause.
func (n *node) deliver(do func()) {
	switch {
	case !n.up:
	case n.paused:
		n.held = append(n.held, func() { n.deliver(do) })
	default:
		do()
	}
}

func (w *world) find(id rpc.Node) *node {
	for _, n := range w.nodes {
		if n.id.Name == id.Name && n.id.Boot == id.Boot {
			return n
		}
	}
	return nil
}

// start starts a node, which gets its first news from another one.
func (w *world) start(name string) *node {
	w.boots++
	id := rpc.Node{Name: name, Boot: w.boots}
	n := &node{w: w, id: id, peers: NewPeers(id, 1, SilenceLimit, w.now), known: map[string]news{}, up: true, lastTick: w.now}
	for p := range n.parts {
		n.parts[p] = New(uint32(p), n.peers, func() int64 { return w.now }, shard.NewRoom(0))
	}
	for _, other := range w.nodes {
		if other.up && !other.paused && other.started && !other.leaving && (!w.split || other.side == 0) {
			maps.Copy(n.known, other.known)
			break
		}
	}
	if w.ledger != nil {
		w.ledger.boot(n)
	}
	w.nodes = append(w.nodes, n)
	n.started = true
	w.note("%s starts as run %d", name, id.Boot)
	w.announce(n, Active)
	n.tick()
	w.after(250*ms, func() { w.exchange(n) })
	return n
}

// step runs one step of a node, and does everything that its Out asks for.
func (n *node) step(f func(*Out)) {
	var out Out
	f(&out)
	takeTurns(n.w.now, n.peers, &out, n.parts[:]...)
	for _, m := range out.Messages {
		n.w.send(n, m)
	}
	for i, p := range n.parts {
		if p.role == roleHolder && !n.was[i] {
			n.w.note("%s opens partition %d with epoch %d", n.id.Name, p.id, p.epoch)
			n.took[i] = n.w.now
			if out.Opened > 0 { // holder and replica were lost
				n.took[i] = math.MaxInt64
				n.w.checkOpening(n, p)
				if l := n.w.ledger; l != nil && len(l.entries) > 0 {
					l.reopened[i] = true
				}
			}
			n.w.openings = append(n.w.openings, opening{n.w.now, n, p.id, p.epoch})
		}
		decides := p.Decides(n.w.now)
		if decides && !n.decided[i] {
			n.w.allowLoss(n, p, out.Opened > 0)
		}
		n.was[i], n.decided[i], n.followed[i] = p.role == roleHolder, decides, p.holder
	}
	for _, r := range out.Ready {
		r.Call.Tag.(*visit).goOn(r.Route)
	}
	n.w.check(n)
}

// allowLoss allows for the units that a node does not know when it starts to decide a partition. It
// may have taken over from a silent node, or go on after a pause.
func (w *world) allowLoss(n *node, p *Partition, lost bool) {
	if lost && w.keeps && w.now > firstTime+100*ms {
		w.fault("%s recovers partition %d", n.id.Name, p.id)
	}
	for k := range w.limits {
		if k.partition != p.id {
			continue
		}
		most := int64(0)
		if lost && w.now > firstTime+100*ms { // the count starts empty
			w.allowance[k] += w.limits[k]
		}
		mine := w.spent(k, p.table.Get(k.fingerprint))
		for _, other := range w.nodes {
			q := other.parts[p.id]
			if other == n || !other.up {
				continue
			}
			spent := w.spent(k, q.table.Get(k.fingerprint))
			most = max(most, spent)
			dirty := q.lease.replica.dirty.has(k.fingerprint)
			acknowledged := w.oneSide && q.role == roleHolder && q.lease.replica.to == n.id && !dirty && n.followed[p.id] == other.id
			if spent > mine && (w.graceful || acknowledged) {
				w.fault("%s opens partition %d: it knows %d units of key %d, but %s knows %d", n.id.Name, p.id, mine, k.fingerprint, other.id.Name, spent)
			}
		}
		if most > mine {
			w.allowance[k] += most - mine
		}
	}
}

// messageNames are the names of the messages.
var messageNames = []string{"?", "ping", "pong", "update", "revokeReplica", "dropCopy", "offerLease", "grantLease", "askStillHolder",
	"updateReceived", "copyMissing", "replicaRevoked", "copyDropped", "offerAccepted", "grantAccepted", "grantRefused", "stillHolder",
	"askCopyNeeded", "notHolder", "currentHolder", "mergeCounts", "mergeReceived", "askStatus", "statusReply", "askCounts",
	"suggestTakeover"}

func (w *world) send(from *node, m Outgoing) {
	to := w.find(m.To)
	w.checkStamp(from, &m.Message)
	if w.logging && AboutPartition(&m.Message) {
		w.note("%s -> %s p%d %s e%d #%d f%d %v %d words", from.id.Name, m.To.Name, m.Partition, messageNames[m.Kind], m.Epoch, m.Number, m.Flags, m.Node, len(m.Words))
	}
	if to == nil || !from.hasRoute(m.To) || !w.reach(from, to) || w.loss > 0 && w.rand.Float64() < w.loss {
		return
	}
	d := w.delay(from, to)
	if w.hold > 0 && w.rand.Float64() < w.hold {
		d += w.rand.Int64N(3000 * ms)
	}
	if w.surveys > 0 && (m.Kind == askStatus || m.Kind == statusReply) {
		d += w.rand.Int64N(w.surveys)
	}
	words := slices.Clone(m.Words)
	msg := m.Message
	msg.Words = words
	w.after(d, func() {
		if !w.reach(from, to) {
			return
		}
		to.deliver(func() {
			if !AboutPartition(&msg) {
				to.step(func(out *Out) { to.peers.Receive(w.now, from.id, &msg, out) })
				return
			}
			to.step(func(out *Out) {
				to.peers.NoteAlive(w.now, from.id)
				to.parts[msg.Partition].Receive(w.now, from.id, &msg, out)
			})
		})
	})
}

func (n *node) tick() {
	w := n.w
	if !n.up {
		return
	}
	n.deliver(func() {
		beat := w.now-n.lastTick >= 50*ms || n.lastTick == w.now
		n.step(func(out *Out) {
			if beat {
				n.lastTick = w.now
				n.peers.tick(w.now, w.rests, out)
			}
			for _, p := range n.parts {
				if beat || p.Busy() {
					idle := w.now < p.IdleUntil()
					before := stateOf(p, out)
					if p.Tick(w.now, out); idle && stateOf(p, out) != before {
						w.fault("%s should be idle: partition %d was %+v, and is %+v", n.id.Name, p.id, before, stateOf(p, out))
					}
				}
			}
		})
		w.after(10*ms, n.tick)
	})
}

// partitionState is everything that a tick of an idle partition must not change.
type partitionState struct {
	role                                  role
	epoch, number, confirmed, asked, sent uint64
	checkedAt                             int64
	holder, replica, next, merging        rpc.Node
	revoked                               bool
	obsolete, messages, ready             int
}

func stateOf(p *Partition, out *Out) partitionState {
	return partitionState{
		p.role, p.epoch, p.number, p.confirmedAtPause, p.inquiry.number, p.lease.replica.inFlight, p.copy.checkedAt, p.holder, p.lease.replica.to, p.lease.next.to, p.copy.merging.to,
		p.lease.replica.revoked, len(p.lease.obsolete), len(out.Messages), len(out.Ready),
	}
}
