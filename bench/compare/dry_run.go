package main

// This file supports --dry-run, with which the tests start every part.
//
// In a dry run, a part starts all its nodes with its own code, flags and policies, and stops them once they have answered. It starts
// no Redis, client or application, and measures nothing, so the speed of the machine does not matter. A part that uses
// [comparison.compare] needs no code for that. Any other returns before its measurement if [comparison.dryRun] is set.

import (
	"context"
	"fmt"
	"strings"

	"weir/bench/compare/internal/process"
	"weir/bench/internal/load"
)

// dryRunParts runs the parts until one fails, and writes no report.
func (c *comparison) dryRunParts(parts []part) error {
	for _, p := range parts {
		c.part = p.name
		if err := p.run(c); err != nil {
			return fmt.Errorf("the part %s has failed: %w", p.name, err)
		}
	}
	return nil
}

// withoutNodes marks a part that starts no process of weir. A dry run leaves it out.
func withoutNodes(run func(*comparison) error) func(*comparison) error {
	return func(c *comparison) error {
		if c.dryRun {
			return nil
		}
		return run(c)
	}
}

// dryRunSides starts and stops each side of a pairing. The targets of the peers have no processes.
func dryRunSides(sides []starter) error {
	for _, start := range sides {
		servers, err := start()
		if err != nil {
			return err
		}
		servers.stop()
	}
	return nil
}

// askOnce sends each node one request for a decision, and returns an error if a node rejects it.
func (t *target) askOnce(ctx context.Context, format load.Format) error {
	body := strings.ReplaceAll(format.Body, load.Placeholder, "1")
	for _, host := range t.hosts {
		if err := process.Post(ctx, "http://"+host+format.Path, []byte(body)); err != nil {
			return err
		}
	}
	return nil
}

// askEachOnce calls [target.askOnce] for each subject, which must come from [overHTTP].
func (c *comparison) askEachOnce(subjects []subject) error {
	for _, s := range subjects {
		if err := s.servers.askOnce(c.ctx, s.format); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// setUps has the settings of the clusters that a dry run has started, so that it starts no equal ones again.
type setUps map[string]bool

// add adds the settings of a cluster, and reports whether they are new.
func (s setUps) add(settings ...string) bool {
	key := strings.Join(settings, " ")
	isNew := !s[key]
	s[key] = true
	return isNew
}
