package engine

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/policy"
)

// markerLasts is how long the marker of a removed name is kept. It must outlast the pushes and pulls of records that are under
// way. A name that comes back later does no harm.
const markerLasts = time.Minute

// removalPart is how many names a node removes at a time.
const removalPart = 1 << 14

// sweeps says when a node sweeps by itself. A sweep removes the stored names of the reported customers that have neither usage
// nor an override, to free capacity for new customers.
type sweeps struct {
	// wanted is true if a new customer has come since the last sweep, or if a sweep was hindered by a failure, or because counts
	// may wrongly read 0. No sweep starts without it.
	wanted atomic.Bool
	// notBefore is the earliest start of the next sweep, by time.Now, so that sweeps that find little take little of the node's
	// time. Only TidyNames uses it, so it has no lock.
	notBefore time.Time
}

// sweepNames removes the unused names once seven eighths of the bound are reached, which is before the fault near_bound begins.
func (e *Engine) sweepNames(ctx context.Context) {
	s, began := &e.sweeps, time.Now()
	if e.isUnsettled() {
		// The node that has met the invented keys may be gone by the end of the disturbance.
		s.wanted.Store(true)
		return
	}
	held := e.Names.Len()
	isCrowded := held >= e.MostCustomers()/8*7 || e.NamesAreFull()
	if !isCrowded || began.Before(s.notBefore) || !s.wanted.Swap(false) {
		return
	}
	found := e.findUnused(ctx, byNode)
	if found.whyUnsure != "" || found.unread > 0 || e.removeNames(ctx, byNode, found.keys) != nil {
		s.wanted.Store(true)
		return
	}
	// Nearly all customers are real, so searches may take only a twentieth of the time.
	if len(found.keys) < held/100 {
		s.notBefore = began.Add(20 * time.Since(began))
	}
}

// PurgeNames removes the unused names for an operator, or with dryRun only counts them. If there are names but it finds none to
// remove, it says why, in a text for people. Call it after [weir/cluster.Cluster.Purge], to free capacity for new customers.
func (e *Engine) PurgeNames(ctx context.Context, dryRun bool) (removed int, whyNone string) {
	e.settleDrops(ctx) // A purge has just dropped counts, and their gaps must outlast a crash.
	found := e.findUnused(ctx, byOperator)
	if !dryRun {
		err := e.removeNames(ctx, byOperator, found.keys)
		if err != nil && e.Names.Len() > 0 {
			return 0, err.Error()
		}
		if err != nil {
			return 0, "" // No name is left, so there is nothing to explain.
		}
	}
	switch {
	case len(found.keys) > 0 || e.Names.Len() == 0:
		return len(found.keys), ""
	case found.whyUnsure != "":
		return 0, found.whyUnsure
	case found.unread > 0:
		return 0, "their counts could not be read, because a node did not answer or is full; see weir status"
	}
	return 0, "each has usage or an override, or its bucket is not reported"
}

// unusedNames are the names of the reported customers that have no override, and no usage in any period.
//
// A name is the replicated record by which a list of usage finds a customer. Unused ones are removed to free capacity.
type unusedNames struct {
	// keys has the keys of the names' records, because a name would keep its whole block in memory. It is empty if whyUnsure is
	// set.
	keys      []string
	unread    int    // unread is the number of counts for which no holder has answered.
	whyUnsure string // whyUnsure says why a count of 0 may be false, or is "".
}

// findUnused reads all counts of the reported customers without an override, and returns the names of the customers without any
// usage.
func (e *Engine) findUnused(ctx context.Context, who asker) (found unusedNames) {
	if why := e.whyZerosMayBeFalse(ctx, who); why != "" {
		return unusedNames{whyUnsure: why}
	}
	r := e.NewReader(ctx) // A name that the reader lacks merely stays.
	var unused []string
	var counter uint64 // counter is the fingerprint of the present customer's counter.
	var inUse bool     // inUse is true if one of its periods has a count.
	var before int     // before is the length of unused without its names.
	for c := range r.Read(r.withoutOverrides) {
		if c.Unread() {
			found.unread++
		}
		if c.Name.Fingerprint() != counter {
			counter = c.Name.Fingerprint()
			inUse = false
			before = len(unused)
		}
		inUse = inUse || !c.isEmpty()
		if inUse {
			unused = unused[:before]
		} else {
			unused = append(unused, c.Name.RecordKey())
		}
	}
	found.whyUnsure = e.whyZerosMayBeFalse(ctx, who)
	if r.Err() != nil {
		found.whyUnsure = "the node ran out of time"
	}
	if found.whyUnsure == "" {
		found.keys = unused
	}
	return found
}

// withoutOverrides yields all periods of the reported customers without an override, customer by customer.
func (r *Reader) withoutOverrides(yield func(Count) bool) {
	hasOverride := func(s override.Subject) bool { return r.engine.Overrides.Terms(s, r.Now.UnixNano()) != nil }
	// A name without a key keeps the calendar of an override.
	isNeeded := func(n names.Name) bool {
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

var errUnsettled = errors.New("counts may be on their way")

// removeNames removes names on all nodes. Each node then reads their counts, and restores the names whose counts are no longer 0.
//
// A removed name takes more memory than a recorded one until a node has read its count. So the names are removed in parts, and
// all nodes read the counts of one part before the next is removed. During a disturbance, that reading would free no memory. A
// sweep then ends, and a purge removes the rest without reading.
func (e *Engine) removeNames(ctx context.Context, who asker, keys []string) error {
	for len(keys) > removalPart {
		if err := e.removePart(ctx, keys[:removalPart]); err != nil {
			return err
		}
		keys = keys[removalPart:]
		if !e.isUnsettled() {
			askAll(ctx, e, admitQuery, "")
			e.admitNames(ctx, e.waiting.list())
		} else if who == byNode {
			return errUnsettled
		}
	}
	return e.removePart(ctx, keys)
}

func (e *Engine) removePart(ctx context.Context, keys []string) error {
	var batch []records.Record
	for _, key := range keys {
		// Other nodes may sweep at the same time.
		if _, exists := e.Cluster.Records().Get(records.Names, key); exists {
			batch = append(batch, records.Record{Table: records.Names, Key: key, Removed: true, Expires: e.Now().Add(markerLasts)})
		}
	}
	if len(batch) > 0 {
		if _, err := e.Cluster.RecordSync().Write(ctx, batch); err != nil {
			return err
		}
	}
	return ctx.Err()
}
