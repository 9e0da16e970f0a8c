package model

import (
	"slices"
	"time"
)

// penalty is the latest penalty that block_for has given a count.
type penalty struct {
	ends      time.Time
	repeats   int       // how many penalties there have been,
	forgotten time.Time // until then
}

type penaltyKey struct {
	bucket, identity string
	key              key
}

// penaltyOf finds the penalty of a count. It lasts as long as the count does, and also through an edit between a period
// and a rolling span of the same length.
func (w *Weir) penaltyOf(b *Bucket, k key) *penalty {
	alike := *b
	if b.Kind == Period {
		alike.Kind = Rolling
		alike.Span = b.usualLength()
	}
	id := penaltyKey{b.Name, identity(&alike), k}
	if w.penalties[id] == nil {
		w.penalties[id] = new(penalty)
	}
	return w.penalties[id]
}

// penaltyLeft returns the rest of the key's penalty. It applies only while the bucket has block_for, and to no unlimited plan.
func (c *check) penaltyLeft() time.Duration {
	if c.BlockFor == nil || c.limit.unlimited {
		return 0
	}
	return max(c.count.penalty.ends.Sub(c.now), 0)
}

// startPenalty shuts out the key for the next of the bucket's durations. Nothing lengthens a running penalty.
func (c *check) startPenalty() {
	if c.BlockFor == nil || c.penaltyLeft() > 0 {
		return
	}
	b := c.count.penalty
	if !b.forgotten.After(c.now) {
		b.repeats = 0
	}
	next := min(b.repeats, len(c.BlockFor)-1)
	b.ends = c.now.Add(c.BlockFor[next])
	if len(c.BlockFor) > 1 {
		b.repeats = next + 1
		b.forgotten = b.ends.Add(slices.Max(c.BlockFor) + time.Microsecond - 1).Truncate(time.Microsecond)
	}
}

// liftPenalty ends the key's penalty, and forgets its repeats.
func (c *check) liftPenalty() {
	if c.BlockFor != nil {
		*c.count.penalty = penalty{}
	}
}

// underPenalty returns a result as the key's penalty makes it: nothing remains until the caller may come back.
func (c *check) underPenalty(r Result) Result {
	if c.BlockFor == nil || r.Never {
		return r
	}
	r.RetryAfter = max(r.RetryAfter, roundUp(c.penaltyLeft()))
	if r.RetryAfter > 0 {
		r.Allowed = false
		r.Remaining = 0
		r.ResetAfter = max(r.ResetAfter, r.RetryAfter)
	}
	return r
}
