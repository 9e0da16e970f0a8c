package main

import (
	"errors"
	"sync"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
)

// againstBaseline compares three nodes with three of another build. The first rows are a control, which compares
// this build with itself.
func (c *comparison) againstBaseline() error {
	for _, other := range []struct{ name, build string }{
		{"control, this build against itself", c.weir},
		{"this build against the baseline", c.baseline},
	} {
		sides := []starter{
			func() (*target, error) { return c.startWithDisks(c.weir, 3, readmePolicy) },
			func() (*target, error) { return c.startWithDisks(other.build, 3, readmePolicy) },
		}
		p := pairing{name: other.name, language: golang}
		err := c.compare(p, sides, step{"900", (*pairing).ordinaryBuilds}, step{"64", (*pairing).saturatedBuilds}, at512)
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) againstBaselineWithDelay() error {
	restore := c.slowNetwork()
	defer restore()
	return c.againstBaseline()
}

var saturatedCPU = &measure{"64 concurrent: servers' CPU µs per decision", turns.ServerCPU, true}

func (p *pairing) ordinaryBuilds() error {
	prepare := p.ordinary
	if p.network != nil {
		prepare = p.ordinaryFarAway
	}
	run, err := prepare()
	if err != nil {
		return err
	}
	return p.measureTogether(run, serversCPU, returningLatency, returningTail)
}

func (p *pairing) saturatedBuilds() error {
	run, err := p.saturating(64)
	if err != nil {
		return err
	}
	if err := p.measureTogether(run, saturatedCPU); err != nil {
		return err
	}
	return p.measure(run, throughput64)
}

// measureTogether executes a run on both sides at the same time, several times, and adds a row for each measure.
// The machine's speed changes from second to second by more than two builds differ, and so affects both alike.
func (p *pairing) measureTogether(run client.Run, measures ...*measure) error {
	what := measures[0].name
	config := load.Config{Warmup: p.usual.Warmup, Duration: 2 * p.usual.Length}
	all := make(turns.Results, len(p.clients))
	for range p.usual.Rounds {
		errs := make([]error, len(p.clients))
		var running sync.WaitGroup
		for i, a := range p.clients {
			running.Go(func() {
				var result *load.Result
				result, errs[i] = a.subject(what, p.route(), run).run(p.ctx, config)
				all[i] = append(all[i], result)
			})
		}
		running.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	for i, a := range p.clients {
		for _, result := range all[i] {
			p.report.AddRun(a.name+", "+what, result)
		}
	}
	for _, m := range measures {
		p.row(all.Ratio(p.name+", "+m.name, m.figure, 0, 1))
	}
	return nil
}
