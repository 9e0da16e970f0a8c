package cluster

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/features"
	"weir/internal/features/needs"
	"weir/leaky"
	"weir/ring"
)

// Package features lists what nodes of earlier releases may lack. A member that lacks a feature in use can be
// sidelined: the others assign partitions as if it were not there. It still serves its own callers, because the
// protocol finds the holder even if views differ.

const (
	requireTimeout = time.Second            // how long Check waits for handshakes and heartbeats
	firstView      = 300 * time.Millisecond // how long the View may take to show the members that a node has joined
)

// gate implements [features.Gate].
type gate struct {
	cluster *Cluster
	queries map[string]features.Set // what each subject needs; constant once the cluster is open

	required atomic.Uint64    // by this node's policy
	until    [64]atomic.Int64 // for each bit, when the state of this node's checks stops needing it
	used     atomic.Uint64    // by any living member; only features with a flag
}

// Features says which features the members have and use.
func (c *Cluster) Features() features.Gate { return &c.gate }

func (g *gate) InUse() features.Set { return features.Set(g.used.Load()) }

func (g *gate) QueriesNeed(subject string, needed features.Set) { g.queries[subject] = needed }

func (g *gate) Require(ctx context.Context, needed features.Set) error {
	if err := g.Check(ctx, needed); err != nil {
		return err
	}
	g.required.Store(uint64(needed))
	return nil
}

func (g *gate) Check(ctx context.Context, needed features.Set) error {
	ctx, cancel := context.WithTimeout(ctx, requireTimeout)
	defer cancel()
	for f := range needed.Rows() {
		_ = g.cluster.Await(ctx, func(view *ring.View) bool { return g.settled(view, f) }) // a silent member must not prevent anything
		if member, _ := g.Lacking(f.Bit); member != "" {
			return olderMember(member, f)
		}
	}
	return nil
}

// settled reports whether waiting could no longer change what Lacking says about the feature. A node that has just
// started knows neither its peers, nor whether they have sidelined one.
func (g *gate) settled(view *ring.View, f *features.Feature) bool {
	c := g.cluster
	if g.InUse()&f.Bit != 0 {
		return true
	}
	living := c.members.Load().living()
	self, _ := view.Member(c.self.Name)
	if mayHavePeers := f.Flag != 0 || self.State == ring.Joining; len(living) == 0 && mayHavePeers {
		return time.Duration(c.now()-c.opened.Load()) >= firstView
	}
	return !slices.ContainsFunc(living, func(p *peer) bool {
		if f.Flag != 0 { // the next heartbeat may say that the feature is in use
			return !p.has(f.Bit)
		}
		_, known := p.features()
		return !known
	})
}

func (g *gate) Lacking(needed features.Set) (member string, missing *features.Feature) {
	unused := needed &^ g.InUse()
	if unused == 0 {
		return "", nil
	}
	for _, p := range g.cluster.members.Load().byName {
		if first := member == "" || p.node.Name < member; first && p.lacks(unused) {
			member, missing = p.node.Name, p.missing(unused)
		}
	}
	return member, missing
}

func (g *gate) Sidelined(member string) *features.Feature {
	m, used := g.cluster.members.Load(), g.InUse()
	if !slices.Contains(m.sidelined, member) || !m.byName[member].lacks(used) {
		return nil
	}
	return m.byName[member].missing(used)
}

// admits reports whether all members that may get partitions can decide the checks, and notes what the checks use.
func (g *gate) admits(checks []leaky.Check) bool {
	usual := g.InUse() & features.Periods // needs neither a look at the members, nor a note
	for i := range checks {
		needed := needs.Check(&checks[i])
		if needed&^usual == 0 {
			continue
		}
		if member, _ := g.Lacking(needed); member != "" {
			return false
		}
		if untracked := needed &^ features.Periods; untracked != 0 { // the tables know when their periods end
			g.useFor(untracked, needs.For(&checks[i]))
		}
	}
	return true
}

// useFor notes that this node uses the features for that long.
func (g *gate) useFor(set features.Set, d time.Duration) {
	end := g.cluster.clock() + int64(d)
	for f := range set.Rows() {
		if until := g.untilOf(f); end > until.Load() {
			until.Store(end + int64(time.Second)) // so that few checks write
		}
	}
}

func (g *gate) untilOf(f *features.Feature) *atomic.Int64 {
	return &g.until[bits.TrailingZeros64(uint64(f.Bit))]
}

// own returns the features that this node uses, in its policy, its tables or its recent checks.
func (g *gate) own() features.Set {
	own, now := features.Set(g.required.Load()), g.cluster.clock()
	if g.cluster.config.Room.HoldsExtended(now) {
		own |= features.Periods
	}
	for f := range features.All.Rows() {
		if now < g.untilOf(f).Load() {
			own |= f.Bit
		}
	}
	return own
}

// review notes which features the members use, and has the partitions assigned anew if that sidelines
// other members than before. It runs before each heartbeat.
func (g *gate) review() {
	c := g.cluster
	g.used.Store(uint64(features.FromFlags(c.peers.ShareFlags(g.own().Flags()))))
	m := c.members.Load()
	if !slices.Equal(m.sidelined, g.toSideline(m)) {
		select {
		case c.reassign <- struct{}{}:
		default:
		}
	}
	used := g.InUse()
	for _, name := range m.sidelined {
		if p := m.byName[name]; p.lacks(used) && !p.reported.Swap(true) {
			c.config.Log.Error("a node runs a release without "+p.missing(used).Name+
				", which this cluster uses, so it gets no partitions; upgrade it", "node", name)
		}
	}
}

// toSideline returns the active members that must get no partitions. Until its handshake, any member
// may be an older one.
func (g *gate) toSideline(m *members) (names []string) {
	used := g.InUse()
	if used == 0 {
		return nil
	}
	for _, member := range m.view.Members() {
		if p := m.byName[member.Name]; p != nil && member.State == ring.Active && !p.has(used) {
			names = append(names, member.Name)
		}
	}
	return names
}

// OlderMemberError means that a member runs a release without records. The errors for other features wrap it.
type OlderMemberError struct{ Name string }

func (e *OlderMemberError) Error() string {
	return (&missingError{e, features.Records.Newest()}).Error()
}

// missingError is an [OlderMemberError] that names its feature.
type missingError struct {
	member  *OlderMemberError
	feature *features.Feature
}

func (e *missingError) Error() string {
	return fmt.Sprintf("node %q runs a release without %s; upgrade it first", e.member.Name, e.feature.Name)
}

func (e *missingError) Unwrap() error { return e.member }

// olderMember returns the error for a member that lacks a feature.
func olderMember(name string, f *features.Feature) error {
	if f.Bit == features.Records { // programs may assert its type
		return &OlderMemberError{name}
	}
	return &missingError{&OlderMemberError{name}, f}
}

// features returns what the peer has stated on either connection.
func (p *peer) features() (set features.Set, known bool) {
	stated, known := p.calls.Capabilities()
	if !known {
		stated, known = p.messages.Capabilities()
	}
	return features.Set(stated), known
}

// has reports whether the peer is known to have all of the features.
func (p *peer) has(needed features.Set) bool {
	set, _ := p.features()
	return needed&^set == 0
}

// missing returns the newest of the features that the peer is known to lack, or nil.
func (p *peer) missing(needed features.Set) *features.Feature {
	if set, known := p.features(); known {
		return (needed &^ set).Newest()
	}
	return nil
}

// lacks reports whether the peer lives, and is known to lack one of the features.
func (p *peer) lacks(needed features.Set) bool {
	set, known := p.features()
	return known && needed&^set != 0 && !p.failed.Load()
}
