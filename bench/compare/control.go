package main

import (
	"errors"
	"fmt"
	"slices"

	"weir/bench/compare/internal/turns"
	"weir/bench/internal/report"
)

// controlledParts fill the README's table. In them, Redis also takes turns with its twin.
var controlledParts = []string{"go", "single"}

// reportControl adds a row for the peer against its twin, which is the last side.
func (p *pairing) reportControl(m *measure, all turns.Results) {
	name := m.name
	if p.isChat {
		name = chatRows + name
	}
	row := all.Ratio("control, Redis ÷ its twin: "+name, m.figure, peerSide, len(all)-1)
	p.row(row)
	if m != returningTail { // a single stall moves a p99, also on a quiet machine
		p.controls = append(p.controls, row.Value)
	}
}

// watchNoise runs a part, and returns the machine's noise meanwhile.
func (c *comparison) watchNoise(run func(*comparison) error) (report.Noise, error) {
	c.controls = nil
	before, errBefore := c.ticks()
	err := run(c)
	after, errAfter := c.ticks()
	return report.Noise{Steal: after.StealSince(before), Controls: c.controls}, errors.Join(errBefore, err, errAfter)
}

// checkMachine applies the rule for noise before the long work, if that has a control.
func (c *comparison) checkMachine(parts []part) error {
	if !slices.ContainsFunc(parts, func(p part) bool { return slices.Contains(controlledParts, p.name) }) {
		return nil
	}
	c.logf("checking the machine")
	noise, err := c.watchNoise((*comparison).compareTwins)
	if err != nil {
		return err
	}
	if excess := noise.Excess(); excess != "" {
		return fmt.Errorf("the machine is too noisy for --update: %s; %s", excess, noiseRemedy)
	}
	c.logf("  Redis ÷ its twin: %.3f; steal time: %.1f %%", noise.Controls[0], 100*noise.Steal)
	return nil
}

// compareTwins measures a control, and adds no row. Any Redis will do.
func (c *comparison) compareTwins() error {
	build, err := findRedis(c.candidates[0])
	if err != nil {
		return fmt.Errorf("--redis: %w", err)
	}
	all, err := c.saturateRedis(c.long, build, build)
	if err != nil {
		return err
	}
	c.controls = append(c.controls, all.Ratio("", turns.Decisions, 0, 1).Value)
	return nil
}

const noiseRemedy = "try again later, and add --despite-noise to the third attempt"

// withheld returns an error that names the parts whose tables --update has left alone.
func withheld(r *report.Report) error {
	var errs []error
	for _, part := range r.NoisyParts() {
		errs = append(errs, fmt.Errorf("the part %s is not updated: %s; %s", part, r.Noise[part].Excess(), noiseRemedy))
	}
	return errors.Join(errs...)
}
