package main

import (
	"fmt"
	"slices"

	"weir/bench/compare/internal/turns"
	"weir/bench/internal/report"
)

// withPrimary begins the rows of nodes with --primary. All other rows are those of the ring.
const withPrimary = "primary: "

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
	sides := []starter{
		askedBy(kind, func() (*target, error) { return c.startWithDisks(c.weir, 3, policy) }),
		peer,
		askedBy(kind, func() (*target, error) { return c.startPrimary(policy) }),
	}
	p.hasPrimary = true
	p.hasTwin = slices.Contains(controlledParts, c.part)
	if p.hasTwin {
		sides = append(sides, peer)
	}
	return c.compare(p, sides, steps...)
}

func (c *comparison) redisWithReplica() (*target, error) { return c.startRedis(true) }

// reportLayouts adds a row for each layout, from the results of the sides of [comparison.compareLayouts].
func (p *pairing) reportLayouts(m *measure, all turns.Results) {
	what := p.name + ", " + m.name
	p.row(all.Ratio(what, m.figure, ringSide, peerSide))
	row := all.Ratio(withPrimary+what, m.figure, primarySide, peerSide)
	gain := all.Ratio("", m.figure, primarySide, ringSide)
	row.Note += fmt.Sprintf("; %s× the ring%s", report.Figure(gain.Value), gain.Aside())
	p.row(row)
}
