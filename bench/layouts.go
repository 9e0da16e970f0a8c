package main

import (
	"bytes"
	"fmt"
	"os/exec"
	"time"

	"weir/bench/report"
)

// withPrimary begins the rows of nodes with --primary. All other rows are those of the ring.
const withPrimary = "primary: "

// knowPrimary reports whether all builds have the flag --primary. With older ones, only the ring is measured.
func (c *comparison) knowPrimary(builds ...string) bool {
	for _, build := range builds {
		help, err := exec.CommandContext(c.ctx, build, "serve", "--help").Output()
		if err == nil && !bytes.Contains(help, []byte("--primary")) { // a broken build fails when it starts
			return false
		}
	}
	return true
}

// startPrimary starts three nodes with --snapshot. The last is the primary, so that clients have to find it.
func (c *comparison) startPrimary(policy string) (*target, error) {
	t, err := c.startWithDisks(c.weir, 3, policy, "--primary", "node3")
	if err != nil {
		return nil, err
	}
	t.name += " with a primary"
	if err := awaitPrimary(c.ctx, t.admin(2)); err != nil {
		t.stop()
		return nil, err
	}
	return t, nil
}

// compareLayouts compares three nodes with a peer, both as a ring and with a primary. kind names their client.
func (c *comparison) compareLayouts(p pairing, kind, policy string, peer starter, steps ...step) error {
	sides := []starter{askedBy(kind, func() (*target, error) { return c.startWithDisks(c.weir, 3, policy) }), peer}
	p.hasPrimary = c.knowPrimary(c.weir)
	if p.hasPrimary {
		sides = append(sides, askedBy(kind, func() (*target, error) { return c.startPrimary(policy) }))
	}
	return c.compare(p, sides, steps...)
}

func (c *comparison) redisWithReplica() (*target, error) { return c.startRedis(true) }

// shortened returns the length of a run, such that a turn of three sides takes as long as one of two.
func (p *pairing) shortened(run time.Duration) time.Duration {
	if p.hasPrimary {
		return run * 2 / 3
	}
	return run
}

// reportLayouts adds a row for each layout, from the results of the sides of [comparison.compareLayouts].
func (p *pairing) reportLayouts(m *measure, all results) {
	what := p.name + ", " + m.name
	ring := all.of(0, m.figure)
	peer := all.of(1, m.figure)
	primary := all.of(2, m.figure)
	p.publish(m, "ring", report.Ratio(what, ring, peer))
	row := report.Ratio(withPrimary+what, primary, peer)
	gain := report.Ratio("", primary, ring)
	row.Note += fmt.Sprintf("; %.2f× the ring (%s)", gain.Value, gain.Spread)
	p.publish(m, "primary", row)
}
