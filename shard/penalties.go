package shard

import (
	"sync"
	"time"

	"weir/leaky"
)

// penaltyCapacityRule is the rule under which a penalty asks for capacity. A penalty competes with the long-lived counts, however
// soon it ends.
var penaltyCapacityRule, _ = leaky.NewRule(leaky.Bucket, 1, longWindow)

// applyWithPenalty applies an action to a count with block_for. While a penalty lasts, it refuses takes and peeks without
// spending. Otherwise a take or a charge that exceeds the limit starts the next penalty.
func (t *Table) applyWithPenalty(action leaky.Action, c *leaky.Check, now int64, changed changeFunc) leaky.Result {
	if action == leaky.Reset {
		t.put(c.Penalty.End(), 0, now, changed)
		t.put(c.Penalty.Repeats(), 0, now, changed)
	}
	rest := time.Duration(max(int64(t.Get(c.Penalty.End()))-now, 0))
	switch {
	case action == leaky.Release || action == leaky.Renew:
		return t.ownResult(action, c, now, changed)
	case action.Adjusts():
		if action == leaky.Charge && rest == 0 && t.overcharges(c, now) {
			rest = t.startPenalty(c, now, changed)
		}
		res := t.ownResult(action, c, now, changed)
		res.RetryAfter = max(res.RetryAfter, rest)
		return res
	case rest > 0:
		return penalized(t.ownResult(leaky.Peek, c, now, changed), rest)
	case c.Cost == 0 && !c.PeekOnly:
		if res, lacks := t.lacksCapacityForCharge(action, c, now); lacks {
			return res
		}
	}
	res := t.room.notePeek(action, t.flagIfInherited(c, t.ownResult(action, c, now, changed), now))
	if attempted := action.Takes() || c.Attempt; attempted && exhausted(c, res) {
		return penalized(res, t.startPenalty(c, now, changed))
	}
	return res
}

// ownResult applies an action to the count alone, as if it had no penalty.
func (t *Table) ownResult(action leaky.Action, c *leaky.Check, now int64, changed changeFunc) leaky.Result {
	res := t.applyToCount(action, c, now, changed)
	if left := c.Penalty.PeriodLeft; left > 0 {
		res.RetryAfter = min(res.RetryAfter, left)
		res.ResetAfter = min(res.ResetAfter, left)
	}
	return res
}

// penalized turns the count's own result into the refusal of a penalty that lasts for rest.
func penalized(res leaky.Result, rest time.Duration) leaky.Result {
	if res.Never {
		return res
	}
	if res.Allowed {
		res.RetryAfter = 0 // This was the delay of a turn, which the request no longer gets.
	}
	res.Flags = leaky.Flags{}
	res.RetryAfter = max(res.RetryAfter, rest)
	return res
}

// exhausted reports whether the count refuses because its units are spent.
func exhausted(c *leaky.Check, res leaky.Result) bool {
	return !res.Allowed && !res.Never && !res.NoCapacity && !c.Rule.Bans()
}

// flagIfInherited sets NoCapacity in a refusal if the count may still hold units of the approximate count with which it began.
// Such a refusal may be false, and the flag keeps it from starting a penalty.
func (t *Table) flagIfInherited(c *leaky.Check, res leaky.Result, now int64) leaky.Result {
	if exhausted(c, res) && t.mayHoldInherited(c, now) {
		res.NoCapacity = true
	}
	return res
}

// overcharges reports whether a charge would exceed the limit.
func (t *Table) overcharges(c *leaky.Check, now int64) bool {
	res := t.flagIfInherited(c, t.applyToCount(leaky.Peek, c, now, ignoreChange), now)
	return exhausted(c, res) || res.Never && c.Cost > 0
}

// lacksCapacityForCharge decides a check of cost 0 on a full node. Such a check usually precedes a charge, as for a failed login,
// and only a penalty refuses it. So the key would have no limit if the node could not store that charge, or the penalty that it
// would start. The function then reports true, and returns the result of a peek at one unit.
func (t *Table) lacksCapacityForCharge(action leaky.Action, c *leaky.Check, now int64) (_ leaky.Result, lacks bool) {
	unit := *c
	unit.Cost = 1
	res := t.flagIfInherited(c, t.ownResult(leaky.Peek, &unit, now, ignoreChange), now)
	if exhausted(c, res) && t.lacksCapacityForPenalty(c.Penalty) {
		if action.Takes() || c.Attempt { // An operator's peek must not make the node seem full.
			t.room.countEarlyRefusal()
		}
		res.RetryAfter = min(res.RetryAfter, c.Penalty.For[0]) // Capacity may return long before a period ends.
		return res, true
	}
	return t.room.notePeek(leaky.Peek, res), res.NoCapacity
}

func (t *Table) lacksCapacityForPenalty(p *leaky.Penalty) bool {
	return len(p.For) > 0 && t.Get(p.End()) == 0 && t.room.lacks(p.End(), &penaltyCapacityRule)
}

// startPenalty starts the next penalty, and returns its duration. That is 0 if the node has no capacity for it.
func (t *Table) startPenalty(c *leaky.Check, now int64, changed changeFunc) time.Duration {
	p := c.Penalty
	if len(p.For) == 0 {
		return 0
	}
	if t.lacksCapacityForPenalty(p) {
		t.room.countRefusal()
		return 0
	}
	var earlier int64
	if w := int64(t.Get(p.Repeats())); w-w%tick > now {
		earlier = min(w%tick, int64(len(p.For)-1))
	}
	length := p.For[earlier]
	end := now + int64(length)
	t.put(p.End(), leaky.Word(end), now, changed)
	if len(p.For) > 1 {
		t.put(p.Repeats(), leaky.Word(ceilTick(end+int64(p.Longest()))+earlier+1), now, changed)
	}
	t.room.penalties().add(p.Bucket)
	return length
}

// penaltyCounts counts the penalties that the tables of a node have started.
type penaltyCounts struct {
	mu sync.Mutex
	// byBucket has the number of penalties by [leaky.Penalty].Bucket. mu protects it.
	byBucket map[uint64]uint64
}

func (r *Room) penalties() *penaltyCounts {
	if r.penaltiesStarted.Load() == nil {
		r.penaltiesStarted.CompareAndSwap(nil, &penaltyCounts{byBucket: make(map[uint64]uint64)})
	}
	return r.penaltiesStarted.Load()
}

func (c *penaltyCounts) add(bucket uint64) {
	const maxBuckets = 10_000 // Other nodes choose the hashes, so the map needs a bound.
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byBucket[bucket] > 0 || len(c.byBucket) < maxBuckets {
		c.byBucket[bucket]++
	}
}

// PenaltiesStarted returns how many penalties of a bucket's block_for the tables have started. The name "" stands for penalties
// without a bucket.
func (r *Room) PenaltiesStarted(bucket string) uint64 {
	var hash uint64
	if bucket != "" {
		hash = leaky.BucketHash(bucket)
	}
	c := r.penalties()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byBucket[hash]
}
