package weir

import (
	"math/rand/v2"
	"time"
)

// DefaultMaxConnectionAge is the default of [Config.MaxConnectionAge].
const DefaultMaxConnectionAge = time.Minute

// A busy client would keep its connections for ever, and so never look a DNS name up again. It therefore closes all of them at
// intervals. A generation is the set of connections that it has opened since it last did so.
type generation struct{ ends time.Time }

// currentGeneration returns the generation for a call. If the latest one has ended, it closes its
// idle connections and begins the next.
func (c *Client) currentGeneration(now time.Time) *generation {
	g := c.generation.Load()
	if g != nil && now.Before(g.ends) {
		return g
	}
	// The jitter keeps processes that started together from reconnecting together.
	if c.generation.CompareAndSwap(g, &generation{now.Add(c.maxAge - rand.N(c.maxAge/5+1))}) && g != nil {
		c.closeIdle()
	}
	return c.generation.Load()
}

// leaveGeneration must follow each call. If the call has outlasted its generation, its connection was busy when the others were
// closed, so leaveGeneration closes the idle connections again.
func (c *Client) leaveGeneration(g *generation) {
	if c.generation.Load() != g {
		c.closeIdle()
	}
}
