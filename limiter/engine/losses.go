package engine

// A loss of counts, and the wait for a member that has not returned, end with the running periods. But lists of usage still show
// those periods afterwards. So counts that are still missing at that end leave gaps. No gap is noted earlier, because it would
// stay if the counts returned. As a consequence, a loss leaves no gap if all nodes are down at its end.

import (
	"context"
	"time"

	"weir/cluster"
	"weir/internal/faults"
	"weir/internal/storage/roster"
	"weir/policy"
)

// gapLead is how long before the end of a loss its gaps are noted, so that an export at the stroke of midnight finds them.
const gapLead = 10 * time.Second

// CountsEnd returns until when it matters that the counts of a policy's buckets were lost at an instant. That is until their
// periods end. Other buckets recover from a loss by themselves, so they matter for an hour at most.
func CountsEnd(p *policy.Policy, at time.Time) time.Time {
	var longest time.Duration
	for _, b := range p.Buckets {
		if b.Period.IsZero() {
			longest = max(longest, min(b.Window(), time.Hour))
		}
	}
	for _, period := range p.Periods() {
		longest = max(longest, period.End(at).Sub(at))
	}
	return at.Add(longest)
}

// lossWatch is the state of [Engine.watchLosses]. A loss is a time during which counts are missing, which ends at the latest with
// their periods. If they are still missing then, the node records gaps, which mark the lists of usage of those periods as
// incomplete.
type lossWatch struct {
	// absence treats the wait for members that have not returned as a loss. That wait can begin only when the node starts. absence is
	// zero once no member is absent.
	absence cluster.Loss
	// missing is the cluster's loss plus absence, as of the last call, so that the next call can record its gaps even if it has
	// ended meanwhile. It is zero if no counts were missing.
	missing cluster.Loss
	// noted is the end of the last loss whose gaps were recorded, so that they are recorded only once. It is zero before the first.
	noted time.Time
}

func newLossWatch(p *policy.Policy, now time.Time) lossWatch {
	wait := max(roster.AwaitAtLeast, CountsEnd(p, now).Sub(now))
	return lossWatch{absence: cluster.Loss{Partitions: 1, At: now, Until: now.Add(wait)}}
}

// watchLosses notes the gaps of a loss that is about to end, or has ended by itself since the last call.
func (e *Engine) watchLosses(ctx context.Context) {
	w := &e.losses
	isEnding := w.missing.Partitions > 0 && e.Now().Add(gapLead).After(w.missing.Until)
	if isEnding && w.missing.Until.Sub(w.noted) > gapLead {
		w.noted = w.missing.Until
		e.noteGapsAt(ctx, w.missing.At)
	}
	w.missing = cluster.Loss{}
	if w.absence.Partitions == 0 && !e.Cluster.Faults().Has(faults.Lost) {
		return
	}
	status := e.Cluster.Status()
	if len(roster.Absent([]roster.Attendance{status.Attendance})) == 0 {
		w.absence = cluster.Loss{}
	}
	w.missing = status.Loss.Add(w.absence)
}

// noteGapsAt notes a gap in each reported period that contains an instant.
func (e *Engine) noteGapsAt(ctx context.Context, at time.Time) {
	r := e.NewReader(ctx)
	r.Now = at
	r.Paced = true
	for _, b := range r.Policy.Buckets { // Each bucket gets a gap, because its names may be lost, too.
		if b.Report {
			e.noteGap(r.Policy.Policy, b, r.Policy.PeriodEnd(b, 0, at).Unix(), 0)
		}
	}
	for _, q := range r.Policy.DormantQuotas() {
		if q.Report {
			e.noteDormantGap(&q, q.Period.End(at).Unix())
		}
	}
	for c := range r.Reported(Selection{}) { // Customers may have periods of their own, by billing day or zone.
		e.NoteGap(c.Name)
	}
}
