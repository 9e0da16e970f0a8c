package preview

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/overview"
	"weir/policy"
)

// A census counts the exhausted customers for the status. Operators ask for the status during outages, and the status page asks
// again and again. So a census has little time, and the result of a large one is reused.
const (
	censusTime   = time.Second
	largeCensus  = 10_000 // largeCensus is a number of counters.
	censusReused = 30 * time.Second
)

// censusCache keeps the result of a large census, because the status page asks again and again. A census is the pass of
// [Previewer.Exhausted] over all reported counters, which counts the customers who are refused now.
type censusCache struct {
	mu    sync.Mutex          // mu protects last and taken.
	last  *overview.Exhausted // last is the result of the latest large census, or nil if there was none.
	taken time.Time           // taken is when that census ended, by the system's clock. last is reused until censusReused after it.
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
func (v *Previewer) Exhausted(ctx context.Context) *overview.Exhausted {
	if !slices.ContainsFunc(v.Policy().Buckets, func(b *policy.Bucket) bool { return b.Report }) {
		return nil
	}
	if e := v.census.recent(); e != nil {
		return e
	}
	ctx, cancel := context.WithTimeout(ctx, 2*censusTime)
	defer cancel()
	var read, exhausted headcount
	e := &overview.Exhausted{Complete: v.Policy().UnavailableNamespaces() == nil}
	r := v.newReader(v.engine.NewReader(ctx))
	began := time.Now()
	counters := 0
	inTime := func(yield func(counter) bool) {
		for c := range r.named(nil) {
			counters++
			if counters > largeCensus && time.Since(began) > censusTime {
				e.Complete = false
				return
			}
			c.before = r.world.limitOf(c.Bucket, c.claim(), c.subjects)
			if !yield(c) {
				return
			}
		}
	}
	r.read(inTime, func(c *counter) {
		if c.isUnread() {
			e.Complete = false
			return
		}
		read.add(c)
		if c.before.refuses(c.content) {
			exhausted.add(c)
		}
	})
	e.Complete = e.Complete && r.Err() == nil && r.Lacks.Unconfirmed == nil
	e.Customers = exhausted.count()
	e.Of = read.count()
	if counters > largeCensus {
		v.census.keep(e)
	}
	return e
}
