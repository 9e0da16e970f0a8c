// Package testclock is a clock for tests that moves only when a test moves it.
package testclock

import (
	"sync/atomic"
	"time"
)

// Epoch is the Unix time at which every clock begins: 2026-01-01T00:00:00Z.
const Epoch = 1_767_225_600

// Clock is a stopped clock. It is safe for concurrent use.
type Clock struct{ ns atomic.Int64 }

// New returns a clock that shows Epoch.
func New() *Clock {
	c := new(Clock)
	c.Advance(Epoch * time.Second)
	return c
}

// Now returns the time that the clock shows.
func (c *Clock) Now() time.Time { return time.Unix(0, c.ns.Load()) }

// Nanoseconds returns the same time in Unix nanoseconds.
func (c *Clock) Nanoseconds() int64 { return c.ns.Load() }

// Advance moves the clock.
func (c *Clock) Advance(d time.Duration) { c.ns.Add(int64(d)) }
