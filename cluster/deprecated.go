package cluster

import (
	"context"

	"weir/internal/features"
	"weir/rpc"
)

// Require says whether this node's policy needs periods or slots. While it does, older nodes that join
// get no partitions. If one is a member already, Require changes nothing, and names it in the error.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) Require(ctx context.Context, needed bool) error {
	return c.requireOne(ctx, features.Periods, needed)
}

// RequireSpans is [Cluster.Require] for fixed and rolling limits, and for turns.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) RequireSpans(ctx context.Context, needed bool) error {
	return c.requireOne(ctx, features.Spans, needed)
}

func (c *Cluster) requireOne(ctx context.Context, feature features.Set, needed bool) error {
	if !needed {
		c.gate.required.And(^uint64(feature))
		return nil
	}
	if err := c.gate.Check(ctx, feature); err != nil {
		return err
	}
	c.gate.required.Or(uint64(feature))
	return nil
}

// RequireRecords returns an [*OlderMemberError] if a living member runs a release without records.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) RequireRecords(ctx context.Context) error {
	return c.gate.Check(ctx, features.Records)
}

// Lacking returns the name of a member whose release keeps the cluster from using periods and slots, or "".
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) Lacking() (name string) {
	name, _ = c.gate.Lacking(features.Periods)
	return name
}

// LackingSpans is [Cluster.Lacking] for fixed and rolling limits, and for turns.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) LackingSpans() (name string) {
	name, _ = c.gate.Lacking(features.Spans)
	return name
}

// LackingRecords is [Cluster.Lacking] for records.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) LackingRecords() string {
	name, _ := c.gate.Lacking(features.Records)
	return name
}

// UsesExtended reports whether a living member has periods or slots, in its policy or its tables.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) UsesExtended() bool { return c.gate.InUse()&features.Periods != 0 }

// UsesSpans reports whether a living member uses fixed or rolling limits, or turns.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) UsesSpans() bool { return c.gate.InUse()&features.Spans != 0 }

// Sidelines reports whether the member gets no partitions, because its release lacks a feature that is in use.
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) Sidelines(name string) bool { return c.gate.Sidelined(name) != nil }

// QueriesNeed keeps queries about a subject from members that lack a capability. Call it before [Cluster.Open].
//
// Deprecated: Use [Cluster.Features].
func (c *Cluster) QueriesNeed(subject string, capability rpc.Capabilities) {
	c.gate.QueriesNeed(subject, features.Set(capability))
}
