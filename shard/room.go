package shard

import (
	"sync/atomic"

	"weir/leaky"
)

// Room limits the number of buckets in all tables of a node, so that a caller cannot fill
// its memory with new keys. Buckets of callers without account may use half of the
// capacity, so they never displace callers with an account. An expired bucket counts until
// a sweep drops it.
//
// Only decisions are subject to the limit. Copies from other nodes are always stored, and
// count.
type Room struct {
	capacity int64       // 0: no limit
	refuse   atomic.Bool // whether to refuse new buckets when the room is full

	held      atomic.Int64
	anonymous atomic.Int64 // part of held: buckets of callers without account

	admitted atomic.Int64 // decisions without room, by result
	refused  atomic.Int64
	full     chan struct{}

	tallies atomic.Int64 // the latest expiry of any tally that a table has stored
}

// NewRoom returns room for that many buckets; 0 means no limit.
func NewRoom(capacity int64) *Room { return &Room{capacity: capacity, full: make(chan struct{}, 1)} }

// SetRefuse sets what happens when there is no room for a new bucket. The table refuses it,
// or decides as if it were empty. In both cases it does not store the bucket.
func (r *Room) SetRefuse(refuse bool) { r.refuse.Store(refuse) }

// Capacity returns the greatest number of buckets, or 0 if there is no limit.
func (r *Room) Capacity() int64 { return r.capacity }

// Held returns the number of buckets, including expired ones that no sweep has dropped.
func (r *Room) Held() int64 { return r.held.Load() }

// Anonymous returns how many of the buckets belong to callers without account.
func (r *Room) Anonymous() int64 { return r.anonymous.Load() }

// TurnedAway returns the number of decisions about buckets that found no room.
func (r *Room) TurnedAway() (admitted, refused int64) { return r.admitted.Load(), r.refused.Load() }

// Full receives a value after a decision has found no room. The owner of the tables should
// then sweep them.
func (r *Room) Full() <-chan struct{} { return r.full }

// HoldsExtended reports whether the tables may hold live words of periods or slots.
func (r *Room) HoldsExtended(now int64) bool { return r.tallies.Load() > now }

func (r *Room) noteTally(expiry int64) {
	for latest := r.tallies.Load(); expiry > latest && !r.tallies.CompareAndSwap(latest, expiry); {
		latest = r.tallies.Load()
	}
}

// reserve takes room for one bucket, if there is any.
func (r *Room) reserve(fingerprint uint64) bool {
	held := r.held.Add(1)
	var anonymous int64
	if leaky.Anonymous(fingerprint) {
		anonymous = r.anonymous.Add(1)
	}
	if r.capacity == 0 || held <= r.capacity && anonymous <= r.capacity/2 {
		return true
	}
	r.release(fingerprint)
	return false
}

// add counts a bucket, whether there is room or not.
func (r *Room) add(fingerprint uint64) {
	r.held.Add(1)
	if leaky.Anonymous(fingerprint) {
		r.anonymous.Add(1)
	}
}

func (r *Room) release(fingerprint uint64) {
	r.held.Add(-1)
	if leaky.Anonymous(fingerprint) {
		r.anonymous.Add(-1)
	}
}

// lacks reports whether there is no room for the bucket now.
func (r *Room) lacks(fingerprint uint64) bool {
	return r.capacity != 0 && (r.held.Load() >= r.capacity ||
		leaky.Anonymous(fingerprint) && r.anonymous.Load() >= r.capacity/2)
}

// peek returns the result of a peek at a bucket that has no room, given the result for an
// empty bucket.
func (r *Room) peek(empty leaky.Result) leaky.Result {
	empty.NoRoom = true
	empty.Allowed = !r.refuse.Load()
	return empty
}

// turnAway returns the result of a take from a bucket that has no room, given the results
// of a take from an empty bucket and of a peek at it.
func (r *Room) turnAway(taken, peeked leaky.Result) leaky.Result {
	res := r.peek(peeked)
	if res.Allowed {
		return r.admitUncounted(taken)
	}
	r.refused.Add(1)
	r.signalFull()
	return res
}

// admitUncounted returns the result for units that a table had no room to store.
func (r *Room) admitUncounted(res leaky.Result) leaky.Result {
	r.admitted.Add(1)
	r.signalFull()
	res.NoRoom = true
	return res
}

func (r *Room) signalFull() {
	select {
	case r.full <- struct{}{}:
	default: // the last value has not been received yet
	}
}

// leastGrowth returns the fewest words for which a full table grows. If its buckets expire within
// milliseconds, it would otherwise be rebuilt after every few insertions. Expired buckets take room until
// then, so a thousand such tables together get at most a twentieth of it.
func (r *Room) leastGrowth() int {
	const most = 28 // a step of ordinary growth, so that the later steps stay the same
	if capacity := r.Capacity(); capacity > 0 {
		return int(min(most, capacity>>15))
	}
	return most
}
