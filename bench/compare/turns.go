package main

import (
	"context"
	"fmt"

	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
)

// subject is one side of a comparison.
type subject struct {
	name    string
	servers *target
	run     func(context.Context, load.Config) (*load.Result, error)
	change  func(*load.Config) // adapts the configuration that all runs share
	format  load.Format        // format is that of the requests, if the subject comes from [overHTTP].
}

// overHTTP returns a subject that sends HTTP requests to a target.
func overHTTP(t *target, format load.Format, batch int, change func(*load.Config)) subject {
	return subject{name: t.name, servers: t, format: format, run: load.Run, change: func(c *load.Config) {
		c.Batch, c.CPU = batch, t.cpu
		c.Dial = func(worker int) (load.Caller, error) { return format.HTTP(t.hosts[worker%len(t.hosts)], batch) }
		if change != nil {
			change(c)
		}
	}}
}

// newKeys returns the first of a range of keys that no run has used.
func (c *comparison) newKeys() uint64 {
	c.first += keysOfARun
	return c.first
}

// run runs the subject once, with its own keys.
func (c *comparison) run(s subject) (*load.Result, error) { return c.runFor(c.usual, s) }

func (c *comparison) runFor(turn turns.Schedule, s subject) (*load.Result, error) {
	first := c.newKeys()
	config := load.Config{
		Connections: connections, Warmup: turn.Warmup, Duration: turn.Length,
		Spread: load.Uniform, Keys: c.keys / 4, Fill: true, First: first, Seed: first,
	}
	s.change(&config)
	result, err := s.run(c.ctx, config)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.name, err)
	}
	c.report.AddRun(s.name, result)
	return result, nil
}

// inTurn lets the subjects take turns.
func (c *comparison) inTurn(schedule turns.Schedule, subjects ...subject) (turns.Results, error) {
	var sides []turns.Side
	for _, s := range subjects {
		side := turns.Side{CPU: s.servers.cpu, Run: func() (*load.Result, error) { return c.runFor(schedule, s) }}
		if err := side.AwaitRest(c.ctx); err != nil { // after its warm-up
			return nil, err
		}
		sides = append(sides, side)
	}
	return turns.Take(c.ctx, schedule.Rounds, sides...)
}
