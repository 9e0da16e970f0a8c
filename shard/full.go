package shard

import "weir/leaky"

// OnFull says what happens to a key if its node has no capacity for a new count.
type OnFull uint8

const (
	// Approximate counts the key in the sketch, whose memory it shares with other keys. Its count may then be too high, so a
	// check with [leaky.Check].Billed is admitted instead.
	Approximate OnFull = iota
	// Refuse refuses the key's requests.
	Refuse
	// Admit decides as if the key's count were empty. A charge is lost.
	Admit
)

// String returns the value as the policy file spells it.
func (f OnFull) String() string { return []string{"estimate", "refuse", "admit"}[f] }

// SetOnFull sets what happens when there is no capacity for a new count.
func (r *Room) SetOnFull(f OnFull) { r.onFull.Store(uint32(f)) }

// OnFull returns what SetOnFull has set.
func (r *Room) OnFull() OnFull { return OnFull(r.onFull.Load()) }

// Approximated returns the number of takes and charges that found no capacity, and were decided by an approximate count.
func (r *Room) Approximated() int64 { return r.approximated.Load() }

// TurnedAway returns the number of other decisions that found no capacity. Refused peeks count, too.
func (r *Room) TurnedAway() (admitted, refused int64) {
	return r.admitted.Load(), r.refused.Load() + r.refusedEarly.Load()
}

// Full returns a channel that receives a value after a decision has found no capacity. The owner of the tables should then sweep
// them.
func (r *Room) Full() <-chan struct{} { return r.full }

// peek returns the result of a peek at a count that has no capacity, given the result for an empty count.
func (r *Room) peek(empty leaky.Result) leaky.Result {
	empty.NoCapacity = true
	empty.Allowed = r.OnFull() != Refuse
	return empty
}

// turnAway returns the result of a take from a count that has no capacity, given the results
// of a take from an empty count and of a peek at it.
func (r *Room) turnAway(taken, peeked leaky.Result) leaky.Result {
	if res := r.peek(peeked); !res.Allowed {
		return res
	}
	return unstored(taken)
}

// unstored flags a result whose units the table had no capacity to store.
func unstored(res leaky.Result) leaky.Result {
	res.NoCapacity = true
	return res
}

// countUnstored counts an action that has found no capacity, and is not approximated.
func (r *Room) countUnstored(action leaky.Action, c *leaky.Check, res leaky.Result) {
	switch {
	case action == leaky.Peek, c.Cost <= 0:
	case res.Allowed:
		r.admitted.Add(1)
		signal(r.full)
	default:
		r.countRefusal()
	}
}

func (r *Room) countApproximated() {
	r.approximated.Add(1)
	signal(r.full)
}

// countRefusal counts a refusal for lack of capacity.
func (r *Room) countRefusal() {
	r.refused.Add(1)
	signal(r.full)
}

// countEarlyRefusal counts the refusal of a check that would store nothing itself, but asks whether a later one would find
// capacity.
func (r *Room) countEarlyRefusal() {
	r.refusedEarly.Add(1)
	signal(r.full)
}

// notePeek returns its result, and counts it if it refuses a peek under [Refuse]. A refused take of several counts ends with such
// a peek, which the holder cannot distinguish from other peeks.
func (r *Room) notePeek(action leaky.Action, res leaky.Result) leaky.Result {
	if res.NoCapacity && !res.Allowed && action == leaky.Peek && r.OnFull() == Refuse {
		r.countEarlyRefusal()
	}
	return res
}
