package effect

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/overview"
	"weir/policy"
)

// Status is asked for during outages, and the page asks again and again. So a census is short, and a large one is reused.
const (
	censusTime   = time.Second
	largeCensus  = 10_000 // counters
	censusReused = 30 * time.Second
)

type censusCache struct {
	mu    sync.Mutex
	last  *overview.Exhausted // nil unless it was large
	taken time.Time
}

func (c *censusCache) recent() *overview.Exhausted {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.taken) > censusReused {
		return nil
	}
	return c.last
}

func (c *censusCache) keep(e *overview.Exhausted) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = e
	c.taken = time.Now()
}

// Exhausted counts the customers whom a reported bucket refuses now. It returns nil if the policy reports none.
// The caller must not change the result.
func (n *Node) Exhausted(ctx context.Context) *overview.Exhausted {
	if !slices.ContainsFunc(n.Policy().Buckets, func(b *policy.Bucket) bool { return b.Report }) {
		return nil
	}
	if e := n.census.recent(); e != nil {
		return e
	}
	ctx, cancel := context.WithTimeout(ctx, 2*censusTime)
	defer cancel()
	var read, exhausted customers
	e := &overview.Exhausted{Complete: true}
	r := n.newReader(ctx, n.Now())
	r.visit = func(c *counter) {
		if c.unread {
			e.Complete = false
			return
		}
		read.add(c)
		if c.before.refuses(c.count) {
			exhausted.add(c)
		}
	}
	began, counters := time.Now(), 0
	for c := range r.named(func(*policy.Bucket) bool { return true }) {
		counters++
		if counters > largeCensus && time.Since(began) > censusTime {
			e.Complete = false
			break
		}
		c.before = r.world.limitOf(c.Bucket, c.claim(), c.subjects)
		r.add(&c)
	}
	r.flush()
	e.Complete = e.Complete && ctx.Err() == nil
	e.Customers = exhausted.count()
	e.Of = read.count()
	if counters > largeCensus {
		n.census.keep(e)
	}
	return e
}
