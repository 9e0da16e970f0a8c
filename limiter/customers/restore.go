package customers

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/records"
	"weir/internal/records/names"
	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
)

// restorer is the limiter's part in backups and restores. The cluster gives it the note of a backup, which has the backup's
// calendars and former windows, and the names that a restore brings.
type restorer struct{ *Service }

// MergeNote adds the calendars and former windows of a backup's note to the policy in force, and returns the node's own note.
func (sv restorer) MergeNote(note string) string {
	sv.engine.AdoptSaved(note)
	return sv.engine.Policy().EncodeWindows(0)
}

// Backlogs returns what a backup must wait for.
func (sv restorer) Backlogs() []records.Backlog { return sv.engine.Backlogs() }

// CheckNote returns a warning for each period or long quota whose counts a restore cannot add up.
func (sv restorer) CheckNote(ctx context.Context, note string) (warnings []string) {
	own, now := sv.engine.Policy(), sv.engine.Now()
	saved, merged := own.AfterWindows(note), own.WithSaved(note, now)
	counting := sync.OnceValue(func() bool { return sv.hasBuckets(ctx) })
	for _, r := range saved.Refills() {
		warnings = append(warnings, fmt.Sprintf("the backup's counts do not apply to %q: %s", r.Bucket, r.Reason))
	}
	for _, b := range own.Buckets {
		if r, _ := saved.Calendar(b); len(r.History) == 0 {
			continue
		}
		if !sameCounters(saved, merged, b, now) {
			warnings = append(warnings, fmt.Sprintf("the backup's counts of the running period may not apply to %q, because this cluster had another calendar first", b.Name))
		}
		if !b.Report && !sameCounters(own, merged, b, now) && counting() { // JoinCounters moves the units of reported buckets.
			warnings = append(warnings, fmt.Sprintf("%q continues the running period of the backup's edited calendar, without the units that this cluster has counted in it so far", b.Name))
		}
	}
	return warnings
}

// hasBuckets reports whether the cluster may have counts, as it may if a member does not answer.
func (sv *Service) hasBuckets(ctx context.Context) bool {
	all := sv.engine.Cluster.StatusOfAll(ctx)
	for _, status := range all {
		if status.LiveCounts > 0 {
			return true
		}
	}
	return len(all) < len(sv.engine.Cluster.View().Members())
}

// sameCounters reports whether two policies count the bucket's running period under the same label, with any billing day.
func sameCounters(p, q *policy.Policy, b *policy.Bucket, now time.Time) bool {
	first, _ := p.Calendar(b)
	second, _ := q.Calendar(b)
	one, other := first.History.Finder(b.Period), second.History.Finder(b.Period)
	for day := range 32 {
		label, _ := one.Period(now, day)
		if otherLabel, _ := other.Period(now, day); !label.Equal(otherLabel) {
			return false
		}
	}
	return true
}

// JoinCounters moves units to the periods of restored names. Before the restore, this cluster lacked the backup's billing days,
// zones and edited calendars, so it may have counted a customer in another period. The backup's own counts arrive later, so none
// of them moves in the first restore.
//
// apart is the number of running restored periods that another name supersedes, so that their counts stay apart. unfinished
// describes the moves that have failed.
func (sv restorer) JoinCounters(ctx context.Context, chunk string) (apart int, unfinished []string, err error) {
	entries, err := records.Split(chunk)
	if err != nil {
		return 0, nil, err
	}
	p, now := sv.engine.InForce(), sv.engine.Now()
	var moves []*move
	for _, e := range entries {
		r := e.Record()
		n := names.Name(r.Value)
		if r.Table != records.Names || !n.Valid() {
			continue
		}
		b, known := p.BucketOf(n), sv.engine.Names.Periods(n.Fingerprint())
		// Labels are compared, because requests may have updated the name.
		own := slices.IndexFunc(known, func(k names.Name) bool { return k.Label() == n.Label() })
		switch {
		case b == nil || own < 0:
		case !isRunning(p, b, known[own], now):
		case p.Covering(b, known, now) != known[own]:
			apart++
		default:
			moves = append(moves, displacedBy(p, b, known[own], known, now)...)
		}
	}
	sv.move(ctx, moves)
	for _, m := range moves {
		if m.failure != "" {
			unfinished = append(unfinished, m.describe())
		}
	}
	return apart, unfinished, nil
}

func isRunning(p *engine.InForce, b *policy.Bucket, n names.Name, now time.Time) bool {
	return p.Covering(b, []names.Name{n}, now) != ""
}

// displacedBy returns a move for each other counter of a name's running period. These are the counters of the other known names,
// or else the counter in which requests count without a name.
func displacedBy(p *engine.InForce, b *policy.Bucket, n names.Name, known []names.Name, now time.Time) (moves []*move) {
	checks := func(n names.Name) []leaky.Check {
		f := n.Fields()
		f.First = now.Unix()
		f.Ends = p.Ends(b, n)
		return p.Alternatives(b, f.Encode())
	}
	for _, other := range known {
		if other != n && isRunning(p, b, other, now) {
			moves = append(moves, &move{bucket: b.Name, from: checks(other)[0], to: checks(n)[0], name: other})
		}
	}
	if b.Report || len(moves) > 0 {
		return moves
	}
	all := checks(n)
	if unnamed := all[min(1+n.Fields().AskedDay, len(all)-1)]; unnamed.Fingerprint != all[0].Fingerprint {
		return []*move{{bucket: b.Name, from: unnamed, to: all[0]}}
	}
	return nil
}
