package main

import (
	"fmt"
	"time"

	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/routes"
)

// formatOf returns the format of requests of these callers for a route.
func formatOf(who callers, r routes.Route) (load.Format, error) {
	body, err := who.body(r)
	return load.Decide(body), err
}

// verified makes a run verify each key against the limit of a route.
func verified(r routes.Route) func(*load.Config) {
	return func(c *load.Config) { c.Model = r.Model }
}

// batches compares calls for many decisions with single calls.
func (c *comparison) batches() error {
	format, err := formatOf(sessions, routes.Open)
	if err != nil {
		return err
	}
	weir, err := c.startWeir(c.ctx, 1, c.policy)
	if err != nil {
		return err
	}
	defer weir.stop()
	if c.dryRun {
		return weir.askOnce(c.ctx, format)
	}
	sizes := []int{1, 10, 100, 1000}
	var subjects []subject
	for _, n := range sizes {
		s := overHTTP(weir, format, n, func(config *load.Config) {
			config.Model = routes.Open.Model
			// With this many connections, a call for a thousand decisions takes a while.
			call := time.Duration(n) * 400 * time.Microsecond
			config.Warmup = max(config.Warmup, call)
			config.Duration = max(config.Duration, call)
		})
		s.name = fmt.Sprintf("weir, batch of %d", n)
		subjects = append(subjects, s)
	}
	all, err := c.inTurn(c.usual, subjects...)
	if err != nil {
		return err
	}
	for i, n := range sizes {
		if n == 1 {
			continue
		}
		c.row(all.Ratio(fmt.Sprintf("one node, batches of %d against single calls: decisions/s", n), turns.Decisions, i, 0))
	}
	return nil
}

// nodes compares clusters on the same cores.
func (c *comparison) nodes() error {
	format, err := formatOf(sessions, routes.Open)
	if err != nil {
		return err
	}
	sizes := []int{1, 3, 5}
	var subjects []subject
	for _, n := range sizes {
		weir, err := c.startWeir(c.ctx, n, c.policy)
		if err != nil {
			return err
		}
		defer weir.stop()
		subjects = append(subjects, overHTTP(weir, format, 1, verified(routes.Open)))
	}
	if c.dryRun {
		return c.askEachOnce(subjects)
	}
	all, err := c.inTurn(c.usual, subjects...)
	if err != nil {
		return err
	}
	for i, n := range sizes {
		if n == 1 {
			continue
		}
		c.row(all.Ratio(fmt.Sprintf("%d nodes against one, on the same cores: calls/s", n), turns.Decisions, i, 0))
	}
	return nil
}

// hotKeys compares one exhausted key with many exhausted keys on three nodes.
func (c *comparison) hotKeys() error {
	weir, err := c.startWeir(c.ctx, 3, c.policy)
	if err != nil {
		return err
	}
	defer weir.stop()
	kinds := []struct {
		route routes.Route
		how   string
	}{
		{routes.Single, "refused by the owner"},
		{routes.Alone, "refused from the cache"},
	}
	var subjects []subject
	for _, kind := range kinds {
		format, err := formatOf(sessions, kind.route)
		if err != nil {
			return err
		}
		hot := overHTTP(weir, format, 1, func(config *load.Config) { config.Model, config.Spread = kind.route.Model, load.Hot })
		hot.name = "weir, 3 nodes, one hot key, " + kind.how
		uniform := overHTTP(weir, format, 1, verified(kind.route))
		uniform.name = "weir, 3 nodes, many keys, " + kind.how
		subjects = append(subjects, hot, uniform)
	}
	if c.dryRun {
		return c.askEachOnce(subjects)
	}
	all, err := c.inTurn(c.usual, subjects...)
	if err != nil {
		return err
	}
	for i, kind := range kinds {
		c.row(all.Ratio("three nodes, one hot key against many, "+kind.how+": calls/s",
			turns.Decisions, 2*i, 2*i+1))
	}
	return nil
}
