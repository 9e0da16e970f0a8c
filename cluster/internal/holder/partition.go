package holder

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

// claim is a node's claim to a partition.
type claim struct {
	epoch uint64
	node  rpc.Node
}

// beats reports whether a prevails over b. The higher epoch does, then the higher name.
func (a claim) beats(b claim) bool {
	if a.epoch != b.epoch {
		return a.epoch > b.epoch
	}
	if a.node.Name != b.node.Name {
		return a.node.Name > b.node.Name
	}
	return a.node.Boot > b.node.Boot
}

// Partition is one node's part in one partition. It is not safe for concurrent use, except that
// Decides, NeedsFormer, NeedsPace, NeedsZone, Lost, Table and Apply may run at the same time as each other, as under a
// read lock. [Partition.Apply] names the actions and checks that need more. No method waits for I/O or a peer.
//
// There are two clocks. now is a reading of a steady clock, for timeouts. at is a reading of the
// clock that counts are decided by.
type Partition struct {
	// Every decision reads these, so they are close together.
	role             role
	retired          bool       // this node decides nothing more
	degradeNext      bool       // no other node confirmed that this one is the holder: the next decision is degraded
	contested        bool       // the node that this one took over from may still decide, see reviewContest
	logged           bool       // see KeepChangeLog
	changing         sync.Mutex // held by concurrent decisions that call change
	confirmedAtPause uint64     // CountPauses when the role was last known to be in force, or 0
	lostAt           int64      // when this node opened the partition without its counts, see Lost; 0 if it has them
	peers            *Peers
	table            *shard.Table
	lineage          merge.Lineage // of the table

	id    uint32
	clock func() int64 // returns at
	room  *shard.Room

	holder    rpc.Node // the last known; the new one while granting
	epoch     uint64   // of the holder; the highest known
	learnedAt int64    // when this node last learned who the holder is
	received  uint64   // the highest number received from the holder
	number    uint64   // the last number sent; it never decreases

	lease    lease     // as the holder, and while granting
	grant    grant     // while granting
	recovery recovery  // while recovering
	copy     copyState // as a copy or replica

	ableSince int64    // when this node became able to take over; earlier failures are no evidence
	takeover  takeover // the last one by this node
	accepted  claim    // epoch and sender of the last grant that this node accepted

	inquiry     inquiry
	survey      survey
	searching   backOff  // the surveys that the owner starts by itself, since the situation has changed
	suggested   rpc.Node // according to the last survey, this node can probably decide
	suggestedAt int64
	doubt       uint64 // number of the question to a holder that may have failed; 0: no question
	doubting    backOff
	unheldSince int64 // see reviewUnheld

	usedOnce map[uint64]usedOnce // see Disposable

	unsaved    unsaved
	noting     sync.Mutex // held by a decision that the journal may need, before changing
	journaling journaling
	lineages   uint64 // begun by this node
	calmSince  int64  // when the situation, the lineage or the place of a copy last changed

	local        *shard.Table          // decisions made while no holder could be reached; nil if there are none
	localBase    map[uint64]leaky.Word // the words that it has got from table
	localLineage merge.Lineage         // its head and its journal
	localStream  offer                 // of these, to the holder
	localAfter   int64                 // see DelayLocal

	situation Situation // without pauses, at the last call of maintain
	waiting   []*Call
	reroute   bool // waiting calls may have somewhere to go now

	now     int64 // of the present step
	out     Out   // of the present step
	ticking bool  // the present step is a tick, see [Peers.NextTurn]
}

// takeover is what a node remembers about a partition that it took from a failed holder.
type takeover struct {
	from  rpc.Node
	until int64 // when the failed node may get the partition back
}

// holdOff is how long a failed node must wait for its partitions.
const holdOff = 500 * time.Millisecond

// New returns a partition of which this node knows nothing yet. Its counts follow the clock and
// share the room with those of other partitions.
func New(id uint32, peers *Peers, clock func() int64, room *shard.Room) *Partition {
	return &Partition{id: id, peers: peers, clock: clock, room: room, table: shard.NewTable(room)}
}

// Decides reports whether this node holds the partition and has not been paused since that was
// confirmed.
func (p *Partition) Decides(now int64) bool {
	return p.role == roleHolder && !p.retired && !p.degradeNext && p.confirmedAtPause == p.peers.CountPauses(now)
}

// isOwner reports whether this node's view assigns the partition to it.
func (p *Partition) isOwner() bool {
	view := p.peers.Placement()
	return view.Owns(p.id, p.peers.self) && !view.Leaving
}

// gone reports whether that run of a node is certainly dead.
func (p *Partition) gone(n rpc.Node) bool { return p.peers.gone(p.now, n) }

// isPeer reports whether n is another node that may be alive.
func (p *Partition) isPeer(n rpc.Node) bool {
	return !n.IsZero() && n != p.peers.self && !p.gone(n)
}

// claim returns the claim of the known holder.
func (p *Partition) claim() claim { return claim{p.epoch, p.holder} }

// setHolder notes who the holder is. A copy of another holder's counts must not take over.
func (p *Partition) setHolder(c claim) {
	if c.node != p.holder {
		p.received = 0
		p.demote()
	}
	p.epoch, p.holder, p.learnedAt = c.epoch, c.node, p.now
}

// learnHolder is setHolder for hearsay, which is ignored if this node knows better.
func (p *Partition) learnHolder(c claim) {
	if c.node.IsZero() || c.epoch < p.epoch || p.hasLease() {
		return
	}
	if p.role == roleReplica && c.node != p.holder && !c.beats(p.claim()) {
		return
	}
	p.setHolder(c)
}

// open makes this node the holder of the counts that it has, if any.
func (p *Partition) open(epoch uint64) {
	if p.role != roleRecovering {
		p.fork()
	}
	p.becomeHolder(epoch)
	p.out.Opened++
	p.lostAt = p.clock() // until maintain finds no failed member
	p.begin()
}

// takeOver makes the replica the holder, and reports whether it did. If this node was paused,
// another one may be the replica or the holder by now, so takeOver first starts a survey.
func (p *Partition) takeOver() bool {
	if p.confirmedAtPause != p.peers.CountPauses(p.now) {
		p.startSurvey()
		return p.role == roleHolder
	}
	failed := p.holder
	p.fork()
	p.becomeHolder(p.epoch + 2) // a grant adds 1, and one may be under way
	p.inheritLoss()
	p.takeover = takeover{failed, p.now + int64(holdOff)}
	p.out.TakenFrom = append(p.out.TakenFrom, failed)
	p.begin()
	return true
}

// reviewContest stops marking decisions as degraded if the former holder's counts are not likely to arrive. A slow
// holder decides until it learns of the takeover, and then offers its counts, see onMergeCounts.
func (p *Partition) reviewContest() {
	if !p.contested {
		return
	}
	from := p.takeover.from
	isOverdue := p.now >= p.takeover.until && !p.lease.isOfferedBy(from)
	if isOverdue || p.gone(from) || p.peers.Silent(p.now, from) {
		p.contested = false
	}
}

// begin starts the work of a new holder that need not ask whether it is one.
func (p *Partition) begin() {
	p.mergeLocal()
	p.confirmedAtPause = p.peers.CountPauses(p.now)
	p.maintain()
	p.reroute = true
}

// stepDown gives way to a better claim. It offers the new holder its copy.
func (p *Partition) stepDown(to claim) {
	p.markUnsent()
	p.outdateCopies()
	merging := offer{stream: newStream(to.node), head: p.lineage.Head}
	for _, s := range []*stream{&p.lease.replica, &p.lease.next} {
		if s.exists() && s.to != to.node {
			p.sendMessage(s.to, rpc.Message{Kind: currentHolder, Epoch: to.epoch, Node: to.node})
		}
	}
	p.become(roleCopy)
	p.survey = survey{}
	p.epoch, p.holder, p.learnedAt, p.received = to.epoch, to.node, p.now, 0
	p.copy = copyState{checkedAt: p.now, merging: merging}
	p.sendMerge()
	p.reroute = true
}

// sendMessage sends a message about this partition.
func (p *Partition) sendMessage(to rpc.Node, m rpc.Message) {
	m.Partition = p.id
	p.out.send(to, m)
}

// send sends a message that needs nothing but a number.
func (p *Partition) send(to rpc.Node, kind rpc.MessageKind, number uint64) {
	p.sendMessage(to, rpc.Message{Kind: kind, Epoch: p.epoch, Number: number})
}

// nextNumber returns a number for a message to a copy.
func (p *Partition) nextNumber() uint64 {
	p.number++
	return p.number
}

// sameNode reports whether two names mean the same run of a node. A boot of zero is any run.
func sameNode(a, b rpc.Node) bool {
	return a.Name == b.Name && (a.Boot == b.Boot || a.Boot == 0 || b.Boot == 0)
}

// inOrder returns the keys of a map in a fixed order, so that simulations can be repeated.
func inOrder[V any](nodes map[rpc.Node]V) []rpc.Node {
	return slices.SortedFunc(maps.Keys(nodes), func(a, b rpc.Node) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Boot, b.Boot))
	})
}
