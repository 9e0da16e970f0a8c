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

// claim says that a node holds a partition in an epoch. When two claims conflict, the worse one steps down.
type claim struct {
	// epoch is the generation of the partition's lease, which rises with each new holder. The higher epoch wins a conflict.
	epoch uint64
	node  rpc.Node
}

// beats reports whether a prevails over b. The higher epoch wins, then the higher name, then the higher boot number.
func (a claim) beats(b claim) bool {
	if a.epoch != b.epoch {
		return a.epoch > b.epoch
	}
	if a.node.Name != b.node.Name {
		return a.node.Name > b.node.Name
	}
	return a.node.Boot > b.node.Boot
}

// Partition is one node's part in one partition. It is not safe for concurrent use, except that Decides, NeedsFormer, NeedsPace,
// NeedsZone, Lost, Table and Apply may run at the same time as each other, as under a read lock. [Partition.Apply] names the
// actions and checks that need more. No method waits for I/O or a peer.
//
// The holder is the node that has the partition's lease and decides. The owner is the node that should hold it, and the replica
// has the copy that may take over. A survey asks all nodes for the holder.
//
// There are two clocks. A parameter called now is a reading of the steady clock, which is never set, and measures timeouts. A
// parameter called at is a reading of the deciding clock, to which the instants in words refer.
type Partition struct {
	// Every decision reads the first fields, so they are close together in memory.
	//
	// role says what this node does for the partition: it holds it, is granting or recovering it, is the replica, has another
	// copy, or has nothing.
	role role
	// retired is true once this node is about to stop, and decides nothing more.
	retired bool
	// degradeNext makes the next decision degraded, because no other node has confirmed that this one is the holder.
	degradeNext bool
	// contested is true while the node that this one took over from may still decide. All decisions are degraded meanwhile.
	contested bool
	// logged is true if the partition notes its changes in unsaved, for the disk. KeepChangeLog sets it.
	logged bool
	// changing serializes the calls of change by decisions that run at the same time.
	changing sync.Mutex
	// confirmedAtPause is what CountPauses returned when the role of holder or replica was last confirmed. Once CountPauses has
	// grown, this node must ask others before it decides or takes over. 0 means that the role is not confirmed.
	confirmedAtPause uint64
	// lostAt is when the partition was opened without its counts, on the deciding clock. Answers are degraded for one window
	// from then on, see Lost. It is 0 if they need not be.
	lostAt int64
	// peers has what all partitions of the node share: the view, the failure detector and the pacing of batches.
	peers *Peers
	// table has the partition's counts, as the holder or as a copy.
	table *shard.Table
	// lineage says from which holders the counts in table come, so that a merge counts no unit twice.
	lineage merge.Lineage

	// id is the number of the partition.
	id    uint32
	clock func() int64 // clock reads the deciding clock.
	// room is the capacity for counts that all partitions of the node share.
	room *shard.Room

	holder rpc.Node // holder is the last known holder, or zero if none is known. While this node is granting, it is the new holder.
	// epoch is the highest generation of the lease that this node knows, which reveals outdated holders. It never falls.
	epoch uint64
	// learnedAt is when this node last learned which node is the holder, on the steady clock. After newsLifetime, an owner that
	// is not the replica searches again.
	learnedAt int64
	// received is the highest message number accepted from the holder. It restarts at 0 with each new holder. It reveals late and
	// duplicate messages.
	received uint64
	number   uint64 // number is the last message number that this node has used. It never decreases.

	// lease has the streams to the replica and to other copies. It is in use while this node is the holder, or is granting or
	// recovering.
	lease lease
	// grant is the unanswered message that passes the lease to the owner. It is in use only while this node is granting.
	grant grant
	// recovery tracks the copies that this node collects after the loss of holder and replica. It is in use only while this node
	// is recovering.
	recovery recovery
	// copy tracks how this node's copy follows the holder, or is offered to it. It is in use only while this node has a copy or
	// is the replica.
	copy copyState

	// canTakeOverSince is when this node last entered a role that may take over, on the steady clock. The failure of a call that was
	// sent before then does not show that the holder is dead now.
	canTakeOverSince int64
	// takeover is this node's last takeover of the partition, or zero. It keeps the failed holder from getting the partition back
	// at once.
	takeover takeover
	// accepted has the epoch and sender of the last grant that this node accepted, so that it recognizes a repetition.
	accepted claim

	// inquiry is the open question whether this node still is the holder or the replica, as after a pause.
	inquiry inquiry
	// survey is the search for the holder that is under way, or else has the time at which the last one ended.
	survey survey
	// searching paces the surveys that the owner starts without a call. A new situation resets it.
	searching backOff
	// suggested is a node that can probably decide, according to a survey. It is zero if no survey has found one. Calls go there
	// if neither the holder nor the owner is worth asking.
	suggested rpc.Node
	// suggestedAt is when the survey found that node, on the steady clock. The suggestion counts for newsLifetime.
	suggestedAt int64
	// leaseQuery is the number of the message in which this replica asks its holder whether it really has the lease. It is 0 if
	// no such question is open. askHolder asks, and onLeaseQueryReply handles the answer.
	leaseQuery uint64
	// leaseQuerying paces the repetitions of that question.
	leaseQuerying backOff
	// unheldSince is when this node found that no node decides the partition, on the steady clock. It is 0 if one does, or if
	// this node is neither the owner nor the holder. The status reports it, and it bounds the owner's wait for joining members.
	unheldSince int64

	// usedOnce has, by fingerprint, the counters that began while the node was filling up and have counted only one request. A
	// flood leaves such counters, see Disposable. Concurrent decisions hold changing to add an entry.
	usedOnce map[uint64]usedOnce

	// unsaved has what the disk lacks of the partition, for the next write of the change log.
	unsaved unsaved
	// noting serializes the decisions that the journal may need, because each reads its count before and after. A decision locks
	// it before changing.
	noting sync.Mutex
	// journaling paces the sending of the journal, which logs the changes of counters so that a merge can put them in order.
	journaling journaling
	// lineages is the number of lineages that this node has begun for the partition. It goes into the ID of the next one.
	lineages uint64
	// stableSince is when the situation, the lineage or the place of a copy last changed, on the steady clock. The holder folds
	// the lineage, which frees its record of earlier holders, only foldAfter later. If it keeps a change log, it drops obsolete
	// copies only KeepCleared later.
	stableSince int64

	// local has the counts that this node decided while it could reach no holder. It is nil if there are none.
	local *shard.Table
	// localBase has the words that local has copied from table. Only the difference is this node's own.
	localBase map[uint64]leaky.Word
	// localLineage has the version and the journal of local. With them, the holder merges these decisions only once.
	localLineage merge.Lineage
	// localStream offers local to the holder. It is zero until the offer begins.
	localStream offer
	// localAfter holds that offer back until the holder has read all calls sent before this time, on the steady clock. A take
	// that also waits at the holder would otherwise count twice.
	localAfter int64

	// situation has the view and the reachable members as of the last call of maintain. It is the Situation without its pauses.
	// When it is outdated, the partition needs a tick, which resets searching and the timeouts of the streams.
	situation Situation
	waiting   []*Call // waiting has the calls that wait for a route, at most maxWaiting.
	reroute   bool    // reroute makes endStep route the waiting calls again, because they may have somewhere to go now.

	now     int64 // now is the time of the present step, on the steady clock.
	out     Out   // out collects the output of the present step.
	ticking bool  // ticking is true during a tick, whose batches need not queue behind other partitions, see [Peers.NextTurn].
}

// takeover is what a node remembers about a partition that it took from a failed holder.
type takeover struct {
	from  rpc.Node // from is the failed holder.
	until int64    // until is the earliest time at which that node may get the partition back, on the steady clock.
}

// holdOff is how long after a takeover the failed holder must wait to get its partition back.
const holdOff = 500 * time.Millisecond

// New returns a partition of which this node knows nothing yet. clock reads the deciding clock, and room is the capacity that all
// partitions of the node share.
func New(id uint32, peers *Peers, clock func() int64, room *shard.Room) *Partition {
	return &Partition{id: id, peers: peers, clock: clock, room: room, table: shard.NewTable(room)}
}

// Decides reports whether this node may decide a call without calling Route: it holds the partition, and has not been paused
// since that was confirmed.
func (p *Partition) Decides(now int64) bool {
	return p.role == roleHolder && !p.retired && !p.degradeNext && p.confirmedAtPause == p.peers.CountPauses(now)
}

// isOwner reports whether this node's view assigns the partition to this node, and this node is not leaving.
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

// setHolder notes the holder and its epoch. If the holder changes, this node stops being the replica, because its copy is the
// previous holder's.
func (p *Partition) setHolder(c claim) {
	if c.node != p.holder {
		p.received = 0
		p.demote()
	}
	p.epoch, p.holder, p.learnedAt = c.epoch, c.node, p.now
}

// learnHolder is setHolder for a claim that a third node has reported. It ignores the claim if this node has the lease, or knows
// a better claim.
func (p *Partition) learnHolder(c claim) {
	if c.node.IsZero() || c.epoch < p.epoch || p.hasLease() {
		return
	}
	if p.role == roleReplica && c.node != p.holder && !c.beats(p.claim()) {
		return
	}
	p.setHolder(c)
}

// open makes this node the holder of a partition that has none. The partition starts with the counts that this node has, if any.
func (p *Partition) open(epoch uint64) {
	if p.role != roleRecovering {
		p.fork()
	}
	p.becomeHolder(epoch)
	p.out.Opened++
	p.lostAt = p.clock() // Answers are degraded unless reviewLost finds that no counts are missing.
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
	p.becomeHolder(p.epoch + 2) // A grant adds 1 to the epoch, and one may be under way.
	p.inheritLoss()
	p.takeover = takeover{failed, p.now + int64(holdOff)}
	p.out.TakenFrom = append(p.out.TakenFrom, failed)
	p.begin()
	return true
}

// reviewContest stops marking decisions as degraded if the former holder's counts are not likely to arrive. A slow holder
// decides until it learns of the takeover, and then offers its counts. onMergeCounts ends the marking when they arrive.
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

// begin starts the work of a new holder that need not ask other nodes to confirm its lease.
func (p *Partition) begin() {
	p.mergeLocal()
	p.confirmedAtPause = p.peers.CountPauses(p.now)
	p.maintain()
	p.reroute = true
}

// stepDown gives the lease up to a better claim. It names the new holder to this node's copies, and offers it this node's counts.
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

// nextNumber returns a new message number, which is higher than all earlier ones of this partition.
func (p *Partition) nextNumber() uint64 {
	p.number++
	return p.number
}

// sameNode reports whether a and b are the same run of a node. A boot number of 0 matches any run.
func sameNode(a, b rpc.Node) bool {
	return a.Name == b.Name && (a.Boot == b.Boot || a.Boot == 0 || b.Boot == 0)
}

// inOrder returns the keys of a map in a fixed order, so that simulations can be repeated.
func inOrder[V any](nodes map[rpc.Node]V) []rpc.Node {
	return slices.SortedFunc(maps.Keys(nodes), func(a, b rpc.Node) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Boot, b.Boot))
	})
}
