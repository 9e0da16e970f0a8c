package weir

import (
	"math/rand/v2"
	"time"
)

// DefaultMaxConnectionAge is the default of [Config.MaxConnectionAge].
const DefaultMaxConnectionAge = time.Minute

// A generation is the set of connections that a client has opened since it last closed all of them. Without generations, a busy
// client would keep its connections for ever, and never look a DNS name up again.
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
