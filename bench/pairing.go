package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/bench/client"
	"weir/bench/load"
	"weir/bench/report"
)

const (
	accountsPerOrg   = 10
	ordinaryAccounts = 1000
	ordinaryCallers  = 8
	ordinaryPause    = 8 // milliseconds, which makes about 900 decisions a second
)

// measure is a figure by which a pairing compares its sides.
type measure struct {
	name          string
	figure        func(*load.Result) float64
	lowerIsBetter bool
}

var (
	returningLatency = &measure{"900 decisions/s: p50 (µs)", p50, true}
	returningTail    = &measure{"900 decisions/s: p99 (µs)", p99, true}
	newLatency       = &measure{"900 decisions/s, new callers: p50 (µs)", p50, true}
	serversCPU       = &measure{"900 decisions/s: servers' CPU µs per decision", cpu, true}
	throughput64     = &measure{"64 concurrent: decisions/s", decisions, false}
	throughput512    = &measure{"512 concurrent: decisions/s", decisions, false}
	newOrgs          = &measure{"64 concurrent, all organisations new: decisions/s", decisions, false}
)

// chartedMeasures are measured in every language.
var chartedMeasures = []*measure{returningLatency, serversCPU, throughput64, throughput512}

// bestPeer returns the subject with the best median, apart from the first.
func (m *measure) bestPeer(all results) int {
	merit := func(subject int) float64 {
		median := report.Median(all.of(subject, m.figure))
		if m.lowerIsBetter {
			return -median
		}
		return median
	}
	best := 1
	for subject := 2; subject < len(all); subject++ {
		if merit(subject) > merit(best) {
			best = subject
		}
	}
	return best
}

// pairing compares weir with a peer. Both get the README's request through the clients of one language. A peer may
// run in several configurations, of which each row shows the best.
type pairing struct {
	name     string // begins each row
	language language
	charted  bool

	hasPrimary bool // whether the sides are the ring, the peer, and nodes with a primary

	*comparison
	clients []*apiClient
}

// starter starts one side of a pairing.
type starter func() (*target, error)

// askedBy gives a side another kind of client.
func askedBy(kind string, start starter) starter {
	return func() (*target, error) {
		t, err := start()
		if err == nil {
			t.kind = kind
		}
		return t, err
	}
}

// compare starts weir and the peer's configurations, verifies them, runs the steps, and verifies the servers' counts.
func (c *comparison) compare(p pairing, sides []starter, steps ...step) error {
	p.comparison = c
	for _, start := range sides {
		servers, err := start()
		if err != nil {
			return err
		}
		defer servers.stop()
		client, err := c.startClient(p.language, servers)
		if err != nil {
			return err
		}
		defer client.stop()
		p.clients = append(p.clients, client)
	}
	for _, atOnce := range []int{ordinaryCallers, 64} { // Python has another client for each
		hot := client.Run{Accounts: 1, Orgs: 1, AtOnce: atOnce, Requests: uint64(3 * search.model.Limit)}
		if err := p.once("one hot account", hot); err != nil {
			return err
		}
	}
	for _, s := range steps {
		if !s.isAmong(c.loads) {
			continue
		}
		if err := s.run(&p); err != nil {
			return err
		}
	}
	for _, a := range p.clients {
		if err := awaitCounted(c.ctx, a.counted, a.charged, time.Second); err != nil {
			c.report.Faults = append(c.report.Faults, fmt.Sprintf("%s: %v", a.name, err))
		}
	}
	return nil
}

// once executes a run on each side.
func (p *pairing) once(what string, run client.Run) error {
	for _, a := range p.clients {
		if _, err := p.run(a.subject(what, search, run)); err != nil {
			return err
		}
	}
	return nil
}

// runInTurn executes a run on all sides in turn, several times.
func (p *pairing) runInTurn(what string, run client.Run, duration time.Duration) (results, error) {
	var subjects []subject
	for _, a := range p.clients {
		s := a.subject(what, search, run)
		execute := s.run
		s.run = func(ctx context.Context, config load.Config) (*load.Result, error) {
			if err := p.awaitQuiet(); err != nil {
				return nil, err
			}
			if run.Pause > 0 {
				config.Warmup /= 2 // no queue has to build up
			}
			config.Duration = p.shortened(duration)
			return execute(ctx, config)
		}
		subjects = append(subjects, s)
	}
	return p.inTurn(subjects...)
}

// measure executes a run on all sides in turn, and adds a row for each of the measures.
func (p *pairing) measure(run client.Run, measures ...*measure) error {
	return p.measureFor(p.duration, run, measures...)
}

func (p *pairing) measureFor(duration time.Duration, run client.Run, measures ...*measure) error {
	all, err := p.runInTurn(measures[0].name, run, duration)
	if err != nil {
		return err
	}
	for _, m := range measures {
		if p.hasPrimary {
			p.reportLayouts(m, all)
			continue
		}
		peer := m.bestPeer(all)
		row := report.Ratio(p.name+", "+m.name, all.of(0, m.figure), all.of(peer, m.figure))
		if len(all) > 2 {
			row.Note += " of " + p.clients[peer].servers.name
		}
		p.publish(m, "ring", row)
	}
	what := p.name + ", " + measures[0].name
	if p.hasPrimary {
		if err := p.profileSide("primary, "+what, p.clients[2], run); err != nil {
			return err
		}
	}
	return p.profileSide(what, p.clients[0], run)
}

// publish adds a layout's row, and its bar if the chart shows the measure.
func (p *pairing) publish(m *measure, layout string, row report.Row) {
	p.row(row)
	if p.charted && slices.Contains(chartedMeasures, m) {
		bar := report.Bar{Group: m.name, Series: p.name + ", " + layout, Ratio: row.Value, LowerIsBetter: m.lowerIsBetter}
		p.report.Bars = append(p.report.Bars, bar)
	}
}

func (p *pairing) profileSide(what string, weir *apiClient, run client.Run) error {
	return p.profile(what, weir.servers, func() error {
		s := weir.subject("profile", search, run)
		s.change = func(config *load.Config) { config.Duration = profileTime }
		_, err := p.run(s)
		return err
	})
}

// shares returns how much of a core each side uses during the next while.
func (p *pairing) shares(while time.Duration) ([]float64, error) {
	used := make([]float64, len(p.clients))
	add := func(sign float64) error {
		for i, a := range p.clients {
			sum, err := a.servers.cpu()
			if err != nil {
				return err
			}
			used[i] += sign * sum.Seconds()
		}
		return nil
	}
	began := time.Now()
	err := errors.Join(add(-1), sleep(p.ctx, while), add(1))
	seconds := time.Since(began).Seconds()
	for i := range used {
		used[i] /= seconds
	}
	return used, err
}

// awaitQuiet waits up to two seconds while servers still work for an earlier run, so that they do not slow the next.
func (p *pairing) awaitQuiet() error {
	for range 40 {
		used, err := p.shares(50 * time.Millisecond)
		var sum float64
		for _, share := range used {
			sum += share
		}
		if err != nil || sum < 0.3 {
			return err
		}
	}
	return nil
}
