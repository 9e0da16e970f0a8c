package shard

import (
	"sync"
	"sync/atomic"
)

// This file distinguishes the new keys of a node from the copies that it receives.
//
// A hand-over, a merge or a snapshot can fill a node just as a flood of invented keys does, but only a flood continues. So both
// defences against floods look at the growth beyond the counts that the node has inherited:
//
//   - The node drops disposable counters only after new keys have asked for 1/16 of the capacity, see [Inflow.Overrun].
//   - Invented keys may exceed their shares by an allowance of up to 2/16, see [Inflow.Allows].
//
// Neither a hand-over nor a restart renews the allowance, or each would give a flood more memory. A node earns it only
// with free capacity in its own partitions, see [Inflow.Review].

// measured is the part of a [Room] that an [Inflow] reads.
type measured interface {
	Capacity() int64
	Held() int64
	Invented() int64
	Counters() int64
	Crowded() bool
	TurnedAway() (admitted, refused int64)
}

// Inflow measures by how many new keys a [Room] has grown, without the copies from other nodes and files. It is safe for
// concurrent use.
//
// Copies can use up the share of the capacity that the room gives to invented keys. New invented keys may then exceed that share
// by a number of counts, the allowance.
type Inflow struct {
	// room supplies the numbers of counts, and of decisions without capacity, from which growth is computed.
	room measured
	// capacity is a copy of the room's capacity, so that the compiler inlines Allows.
	capacity int64

	// mu serializes the writers of the fields below. Decisions only read them, and take no lock.
	mu sync.Mutex
	// inherited is the number of counts in the room, by [Room.Held], from which growth counts. It rises with each copy that
	// arrives, so that copies do not look like a flood.
	inherited atomic.Int64
	// ceiling is the number of counts in the room, by [Room.Held], at which the allowance is spent.
	ceiling atomic.Int64
	// forgiven is the number of decisions that had found no capacity before growth began to count. Only later ones count as
	// demand of new keys.
	forgiven atomic.Int64
	// wasUncrowded becomes true when a review finds that the room is not crowded, and that the invented counters of the node's
	// own partitions take less than half of the capacity. Until then, the node may have started with the counters of an earlier
	// flood, so a drop may hit any counter with a single unit.
	wasUncrowded atomic.Bool
}

// newInflow returns the Inflow of an empty room. It has no allowance yet.
func newInflow(room measured) *Inflow { return &Inflow{room: room, capacity: room.Capacity()} }

// Expect announces that copies are about to arrive. It restarts the measurement of growth, unless the room is crowded already: a
// flood could otherwise hide behind a series of hand-overs.
func (in *Inflow) Expect() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.room.Crowded() {
		in.inherited.Store(in.room.Held())
		in.forgiven.Store(in.turnedAway())
	}
}

// Move excludes that many copies from the growth. Call it after they have arrived, or with a negative number before they leave.
// In that order, concurrent calls cannot mistake them for lasting growth.
func (in *Inflow) Move(counts int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.inherited.Add(counts)
	in.ceiling.Add(counts)
}

// Review accounts for expired counts, and renews the allowance. own is the number of counts in the partitions and replicas that
// the membership assigns to this node. The allowance lets the invented keys among those reach the shares that [Room] gives to
// windows under a day, and no more.
func (in *Inflow) Review(own int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	c, held := in.capacity, in.room.Held()
	in.inherited.Store(min(in.inherited.Load(), held))

	scale := float64(own) / float64(max(held, 1))
	counters := int64(scale * float64(in.room.Counters()))
	others := int64(scale*float64(in.room.Invented())) - counters
	free := min(c/2+c/8-counters, c/2-others)
	unspent := min(in.ceiling.Load()-held, c/8)
	in.ceiling.Store(held + max(unspent, free))

	if counters < c/2 && !in.room.Crowded() {
		in.wasUncrowded.Store(true)
	}
}

// Allows reports whether an invented key may exceed its share of the capacity. held is the number of counts, including the new
// one.
func (in *Inflow) Allows(held int64) bool {
	return held <= in.ceiling.Load() && held-in.inherited.Load() <= in.capacity/8
}

// Overrun reports whether new keys have asked for a sixteenth of the capacity beyond what the room has inherited.
func (in *Inflow) Overrun() bool {
	grown := in.room.Held() - in.inherited.Load()
	return grown+in.turnedAway()-in.forgiven.Load() >= in.capacity/16
}

// StartedCrowded reports whether every review since the node's start has found the room crowded, or the invented counters of the
// node's own partitions at half of the capacity or more.
func (in *Inflow) StartedCrowded() bool { return !in.wasUncrowded.Load() }

func (in *Inflow) turnedAway() int64 {
	admitted, refused := in.room.TurnedAway()
	return admitted + refused
}
