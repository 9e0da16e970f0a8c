package engine

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/cluster"
	"weir/internal/faults"
	"weir/ring"
)

// mergeTime is how long the counts of a member may take to arrive after it has returned.
const mergeTime = 10 * time.Second

// asker distinguishes the two users of counts of 0. An operator accepts more risk that a 0 is false than the node does by itself.
type asker bool

const (
	byNode     asker = false // The node sweeps, or looks at its waiting names.
	byOperator asker = true  // An operator purges, which also works while members are away.
)

// disturbances remembers when a count could last wrongly read 0, which would make a customer's name look unused. A disturbance is
// any reason to fear that: a member joins, is away, is slow or has a bad file, or counts are lost, dropped or being restored.
type disturbances struct {
	mu sync.Mutex // mu protects the fields below.
	// view is the cluster's membership at the last call of viewHasChanged, or nil before the first. Any other view shows a change
	// of the members.
	view *ring.View
	// last is when the node last found a disturbance, by time.Now. The node trusts a 0 only from mergeTime after it. It is zero if
	// the node has found none.
	last time.Time
}

// note notes that there is a disturbance now.
func (d *disturbances) note() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last = time.Now()
}

func (d *disturbances) latest() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

// viewHasChanged reports whether the last call had another view, or there was none.
func (d *disturbances) viewHasChanged(view *ring.View) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.view
	d.view = view
	return view != before
}

// whyZerosMayBeFalse returns why a count of 0 may be false, or "" if it can be trusted. Call it before and after reading counts.
//
// The node trusts a 0 only if there has been no disturbance for mergeTime. An operator is held back only by counts that are known
// to be missing. That is safe, because a removed name waits at each node until that node trusts its 0.
func (e *Engine) whyZerosMayBeFalse(ctx context.Context, who asker) (why string) {
	if who == byOperator {
		return missingCounts(e.Cluster.StatusOfAll(ctx))
	}
	if e.isUnsettled() {
		return "counts may still be on their way"
	}
	why = e.askForDisturbances(ctx)
	if why != "" && ctx.Err() == nil { // An ended context says nothing about the members.
		e.disturbances.note()
	}
	return why
}

// isUnsettled reports whether members come or go, or there was another disturbance within mergeTime. It asks no other node.
func (e *Engine) isUnsettled() bool {
	view := e.Cluster.View()
	isAway := func(m ring.Member) bool { return m.State != ring.Active || e.Cluster.Circuit(m.Name) }
	isMoving := e.disturbances.viewHasChanged(view) || slices.ContainsFunc(view.Members(), isAway)
	if hasOthers := len(view.Members()) > 1; hasOthers && isMoving {
		e.disturbances.note()
	}
	if e.Cluster.Alone() {
		e.disturbances.note()
	}
	return time.Since(e.disturbances.latest()) < mergeTime
}

// askForDisturbances asks all members why a count of 0 may be false. It returns "" if none has a reason.
func (e *Engine) askForDisturbances(ctx context.Context) (why string) {
	if pending, silent := e.settleDrops(ctx); pending+silent > 0 {
		return "a count may have been dropped"
	}
	all := e.Cluster.StatusOfAll(ctx)
	if len(all) < len(e.Cluster.View().Members()) {
		return "a member did not answer"
	}
	for name, s := range all {
		hasBadFile := slices.ContainsFunc(s.Faults, func(f faults.Fault) bool { return f.Kind == faults.Snapshot })
		if hasBadFile || len(s.Slow) > 0 {
			return name + " has a bad file, or finds another member slow"
		}
	}
	return missingCounts(all)
}

// missingCounts describes the counts that a member knows to be missing, and that may still arrive. It returns "" if there are
// none.
func missingCounts(all map[string]cluster.MemberStatus) string {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch s := all[name]; {
		case s.Restoring:
			return "a restore is running, and its counts arrive after their names; try again when it has ended"
		case s.Loss.Partitions > 0:
			return "counts are lost, and may return; start the missing nodes with their snapshots, or run weir dismiss"
		case len(s.Attendance.Awaited) > 0:
			return "a node has not returned since the cluster stopped; start it with its snapshot, or run weir dismiss"
		}
	}
	return ""
}
