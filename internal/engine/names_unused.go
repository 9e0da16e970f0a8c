package engine

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"weir/cluster"
	"weir/cluster/faults"
	"weir/internal/features"
	"weir/internal/records"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/internal/system/fair"
	"weir/policy"
	"weir/ring"
)

const (
	// markerLasts must outlast the pushes and pulls that are under way. A name that comes back later does no harm.
	markerLasts = time.Minute
	// mergeTime is how long the counts of a member that is back may take to arrive.
	mergeTime = 10 * time.Second
)

// sweeps says when a node looks for unused names by itself.
type sweeps struct {
	wanted    atomic.Bool // a new customer has come since the last sweep
	notBefore time.Time
}

// sweepNames removes the unused names from seven eighths of the bound on, so before the fault near_bound begins.
func (e *Engine) sweepNames(ctx context.Context) {
	s, began := &e.sweeps, time.Now()
	if hasJustJoined := s.notBefore.IsZero(); hasJustJoined || !e.allAreActive() {
		s.notBefore = began.Add(mergeTime)
	}
	held := e.Names.Len()
	isCrowded := held >= e.MostCustomers()/8*7 || e.tableIsFull()
	if !isCrowded || !s.wanted.Load() || began.Before(s.notBefore) {
		return
	}
	if !e.hasAllCounts(ctx) {
		s.notBefore = began.Add(mergeTime)
		return
	}
	s.wanted.Store(false)
	unused, unread := e.UnusedNames(ctx)
	if unread > 0 || !e.hasAllCounts(ctx) || e.RemoveNames(ctx, unused) != nil {
		s.wanted.Store(true)
		return
	}
	if len(unused) < held/100 { // the customers are real, so searches may take only a twentieth of the time
		s.notBefore = began.Add(20 * time.Since(began))
	}
}

func (e *Engine) allAreActive() bool {
	isAway := func(m ring.Member) bool { return m.State != ring.Active || e.Cluster.Circuit(m.Name) }
	return !e.Cluster.Alone() && !slices.ContainsFunc(e.Cluster.View().Members(), isAway)
}

// hasAllCounts reports whether a count of 0 is true, and all members would notice a take that races with a removal.
func (e *Engine) hasAllCounts(ctx context.Context) bool {
	if older, _ := e.Cluster.Features().Lacking(features.NameChecks); older != "" {
		return false
	}
	all := e.Cluster.StatusOfAll(ctx)
	for _, s := range all {
		hasBadFile := slices.ContainsFunc(s.Faults, func(f faults.Fault) bool { return f.Kind == faults.Snapshot })
		if lacksCounts(s) || hasBadFile || len(s.Slow) > 0 {
			return false
		}
	}
	return len(all) == len(e.Cluster.View().Members()) && e.allAreActive()
}

// lacksCounts reports whether a member knows of counts that may return. In a restore, they arrive after their names.
func lacksCounts(s cluster.MemberStatus) bool {
	return s.Loss.Partitions > 0 || len(s.Attendance.Awaited) > 0 || s.Restoring
}

// UnusedNames returns the names of the reported customers that have no override, and no usage in any period. unread is
// the number of counts for which no holder has answered. It returns no names if counts are lost, or the context ends.
func (e *Engine) UnusedNames(ctx context.Context) (unused []names.Name, unread int) {
	r := e.NewReader(ctx)
	var inUse uint64 // the last counter that has a count
	for c := range r.Read(r.withoutOverrides) {
		if c.Unread() {
			unread++
		}
		if !c.isEmpty() {
			inUse = c.Name.Fingerprint()
		}
		unused = append(unused, c.Name)
		for len(unused) > 0 && unused[len(unused)-1].Fingerprint() == inUse {
			unused = unused[:len(unused)-1]
		}
	}
	members := slices.Collect(maps.Values(e.Cluster.StatusOfAll(ctx)))
	if r.Err() != nil || slices.ContainsFunc(members, lacksCounts) {
		return nil, unread
	}
	return unused, unread
}

// withoutOverrides yields all periods of the reported customers without an override, customer by customer.
func (r *Reader) withoutOverrides(yield func(Count) bool) {
	hasOverride := func(s override.Subject) bool { return r.engine.Overrides.Terms(s, r.Now.UnixNano()) != nil }
	isNeeded := func(n names.Name) bool { // one without a key keeps the calendar of an override
		return n.Key() == "" || slices.ContainsFunc(policy.SubjectsOf(n.Key()), hasOverride)
	}
	var pacer fair.Pacer
	for known := range r.engine.Names.All() {
		pacer.Step()
		b := r.Policy.BucketOf(known[0])
		if b == nil || !b.Report || slices.ContainsFunc(known, isNeeded) {
			continue
		}
		for _, n := range known {
			if !yield(countOf(b, n)) {
				return
			}
		}
	}
}

func countOf(b *policy.Bucket, n names.Name) Count {
	return Count{Counter: policy.Counter{Bucket: b, Name: n, Key: n.Key()}}
}

func (c *Count) isEmpty() bool { return !c.Unread() && c.Used() == 0 }

// RemoveNames removes names on all nodes. Each brings back those whose counts are not 0 by then.
func (e *Engine) RemoveNames(ctx context.Context, list []names.Name) error {
	for part := range slices.Chunk(list, 1<<14) {
		batch := make([]records.Record, len(part))
		for i, n := range part {
			batch[i] = records.Record{Table: records.Names, Key: n.RecordKey(), Removed: true, Expires: e.Now().Add(markerLasts)}
		}
		if _, err := e.Cluster.WriteRecords(ctx, batch); err != nil {
			return err
		}
	}
	return ctx.Err()
}
