package model

import (
	"slices"
	"time"
)

// block is the latest block that block_for has given a count.
type block struct {
	ends      time.Time
	repeats   int       // how many blocks there have been,
	forgotten time.Time // until then
}

type blockKey struct {
	bucket, identity string
	key              key
}

// blockOf finds the block of a count. It lasts as long as the count does, and also through an edit between a period
// and a rolling span of the same length.
func (w *Weir) blockOf(b *Bucket, k key) *block {
	alike := *b
	if b.Kind == Period {
		alike.Kind = Rolling
		alike.Span = b.usualLength()
	}
	id := blockKey{b.Name, identity(&alike), k}
	if w.blocks[id] == nil {
		w.blocks[id] = new(block)
	}
	return w.blocks[id]
}

// blockedFor returns the rest of the key's block. It applies only while the bucket has block_for, and to no unlimited plan.
func (c *check) blockedFor() time.Duration {
	if c.BlockFor == nil || c.limit.unlimited {
		return 0
	}
	return max(c.count.block.ends.Sub(c.now), 0)
}

// startBlock blocks the key for the next of the bucket's durations. Nothing lengthens a running block.
func (c *check) startBlock() {
	if c.BlockFor == nil || c.blockedFor() > 0 {
		return
	}
	b := c.count.block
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

// liftBlock ends the key's block, and forgets its repeats.
func (c *check) liftBlock() {
	if c.BlockFor != nil {
		*c.count.block = block{}
	}
}

// underBlock returns a result as the key's block makes it: nothing remains until the caller may come back.
func (c *check) underBlock(r Result) Result {
	if c.BlockFor == nil || r.Never {
		return r
	}
	r.RetryAfter = max(r.RetryAfter, roundUp(c.blockedFor()))
	if r.RetryAfter > 0 {
		r.Allowed = false
		r.Remaining = 0
		r.ResetAfter = max(r.ResetAfter, r.RetryAfter)
	}
	return r
}
