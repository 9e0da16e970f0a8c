package limiter

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/backup"
	"weir/internal/names"
	"weir/internal/records"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// serveRestores makes the cluster hand over the note of a backup, which has its calendars and former windows,
// and the names that a restore adds.
func (l *Limiter) serveRestores() {
	l.cluster.HandleQueries(backup.SubjectCheckNote, l.checkNote)
	l.cluster.HandleQueries(backup.SubjectMergeNote, l.mergeNote)
	l.cluster.HandleQueries(backup.SubjectNewRecords, l.joinCounters)
}

func (l *Limiter) mergeNote(_ context.Context, note string) (string, error) {
	l.change(true, func(p *policy.Policy) *policy.Policy { return p.WithSaved(note, l.now()) })
	return l.Policy().EncodeWindows(0), nil
}

// checkNote returns a line for each bucket with a period whose counts a restore cannot add up.
func (l *Limiter) checkNote(ctx context.Context, note string) (string, error) {
	own, now := l.Policy(), l.now()
	saved, merged := own.AfterWindows(note), own.WithSaved(note, now)
	counting := sync.OnceValue(func() bool { return l.hasBuckets(ctx) })
	var warnings strings.Builder
	for _, r := range saved.Refills() {
		fmt.Fprintf(&warnings, "the backup's counts do not apply to %q: %s\n", r.Bucket, r.Reason)
	}
	for _, b := range own.Buckets {
		if r, _ := saved.Calendar(b); len(r.History) == 0 {
			continue
		}
		if !sameCounters(saved, merged, b, now) {
			fmt.Fprintf(&warnings, "the backup's counts of the running period may not apply to %q, because this cluster had another calendar first\n", b.Name)
		}
		if !b.Report && !sameCounters(own, merged, b, now) && counting() { // for reported buckets, see joinCounters
			fmt.Fprintf(&warnings, "%q continues the running period of the backup's edited calendar, without the units that this cluster has counted in it so far\n", b.Name)
		}
	}
	return warnings.String(), nil
}

func (l *Limiter) hasBuckets(ctx context.Context) bool {
	for _, status := range l.cluster.StatusOfAll(ctx) {
		if status.LiveBuckets > 0 {
			return true
		}
	}
	return false
}

// sameCounters reports whether two policies count the bucket's running period under the same name, with any billing day.
func sameCounters(p, q *policy.Policy, b *policy.Bucket, now time.Time) bool {
	first, _ := p.Calendar(b)
	second, _ := q.Calendar(b)
	one, other := first.History.Finder(b.Period), second.History.Finder(b.Period)
	for day := range 32 {
		name, _ := one.Period(now, day)
		if otherName, _ := other.Period(now, day); !name.Equal(otherName) {
			return false
		}
	}
	return true
}

// move is a counter that a restored name has displaced.
type move struct {
	from, to leaky.Check
	name     names.Name // of the displaced counter; empty if it has none
}

// joinCounters moves units to the periods of restored names. Without the backup's billing days, zones and edited
// calendars, this cluster may have counted a customer in another period. The backup's own counts arrive later, so
// none of them moves.
func (l *Limiter) joinCounters(ctx context.Context, chunk string) (string, error) {
	entries, err := records.Split(chunk)
	if err != nil {
		return "", err
	}
	p, now := l.inForce.Load(), l.now()
	var moves []move
	apart := 0
	for _, e := range entries {
		r := e.Record()
		n := names.Name(r.Value)
		if r.Table != records.Names || !n.Valid() {
			continue
		}
		b, known := p.BucketOf(n), l.names.Periods(n.Fingerprint())
		switch {
		case b == nil || !isRunning(p, b, n, now):
		case p.Covering(b, known, now) != n:
			apart++
		default:
			moves = append(moves, displacedBy(p, b, n, known, now)...)
		}
	}
	return strconv.Itoa(apart + l.move(ctx, p, moves)), nil
}

func isRunning(p *inForce, b *policy.Bucket, n names.Name, now time.Time) bool {
	return p.Covering(b, []names.Name{n}, now) != ""
}

// displacedBy returns the other counters of a name's running period: those of the other known names, or else the
// one that requests count in without a name.
func displacedBy(p *inForce, b *policy.Bucket, n names.Name, known []names.Name, now time.Time) (moves []move) {
	checks := func(n names.Name) []leaky.Check {
		f := n.Fields()
		f.First, f.Ends = now.Unix(), p.Ends(b, n)
		return p.Alternatives(b, f.Encode())
	}
	for _, other := range known {
		if other != n && isRunning(p, b, other, now) {
			moves = append(moves, move{checks(other)[0], checks(n)[0], other})
		}
	}
	if b.Report || len(moves) > 0 {
		return moves
	}
	all := checks(n)
	if unnamed := all[min(1+n.Fields().AskedDay, len(all)-1)]; unnamed.Fingerprint != all[0].Fingerprint {
		return []move{{from: unnamed, to: all[0]}}
	}
	return nil
}

// move moves the units of counters, removes their names, and returns how many could not be moved.
func (l *Limiter) move(ctx context.Context, p *inForce, moves []move) (failed int) {
	if len(moves) == 0 {
		return 0
	}
	peek := txn.Txn{Action: leaky.Peek, Each: true}
	for _, m := range moves {
		peek.Checks = append(peek.Checks, m.from)
	}
	l.run(ctx, p, txn.Options{}, &peek)
	charge, refund := txn.Txn{Action: leaky.Charge, Each: true}, txn.Txn{Action: leaky.Refund, Each: true}
	for i, m := range moves {
		units := used(&m.from.Rule, &peek.Outcomes[i])
		if peek.Outcomes[i].Cause != txn.Decided {
			failed++
			continue
		}
		if units == 0 {
			continue
		}
		m.from.Cost, m.to.Cost = units, units
		charge.Checks, refund.Checks = append(charge.Checks, m.to), append(refund.Checks, m.from)
		if m.name != "" {
			l.cluster.NoteRecord(records.Record{Table: records.Names, Key: m.name.RecordKey(), Removed: true})
		}
	}
	l.run(ctx, p, txn.Options{}, &charge, &refund)
	for _, o := range charge.Outcomes {
		if o.Cause != txn.Decided {
			failed++
		}
	}
	return failed
}
