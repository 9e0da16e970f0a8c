package weir

import (
	"math/rand/v2"
	"time"
)

// DefaultMaxConnectionAge is the default of [Config.MaxConnectionAge].
const DefaultMaxConnectionAge = time.Minute

// A generation is the connections that a client has opened since it last closed all of them.
// Without generations a busy client would never look a name up again.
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

// leaveGeneration closes the connection of a call that has outlasted its generation.
func (c *Client) leaveGeneration(g *generation) {
	if c.generation.Load() != g {
		c.closeIdle()
	}
}
