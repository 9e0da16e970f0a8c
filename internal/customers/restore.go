package customers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"weir/internal/backup"
	"weir/internal/engine"
	"weir/internal/names"
	"weir/internal/records"
	"weir/leaky"
	"weir/policy"
)

// ServeRestores makes the cluster hand over the note of a backup, which has its calendars and former windows,
// and the names that a restore brings. Call it before the cluster is opened.
func (sv *Service) ServeRestores() {
	sv.engine.Cluster.HandleQueries(backup.SubjectCheckNote, sv.checkNote)
	sv.engine.Cluster.HandleQueries(backup.SubjectMergeNote, sv.mergeNote)
	sv.engine.Cluster.HandleQueries(backup.SubjectNewRecords, sv.joinCounters)
}

func (sv *Service) mergeNote(_ context.Context, note string) (string, error) {
	sv.engine.AdoptSaved(note)
	return sv.engine.Policy().EncodeWindows(0), nil
}

// checkNote returns a line for each bucket with a period whose counts a restore cannot add up.
func (sv *Service) checkNote(ctx context.Context, note string) (string, error) {
	own, now := sv.engine.Policy(), sv.engine.Now()
	saved, merged := own.AfterWindows(note), own.WithSaved(note, now)
	counting := sync.OnceValue(func() bool { return sv.hasBuckets(ctx) })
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

func (sv *Service) hasBuckets(ctx context.Context) bool {
	for _, status := range sv.engine.Cluster.StatusOfAll(ctx) {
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

// joinCounters moves units to the periods of restored names. Without the backup's billing days, zones and edited
// calendars, this cluster may have counted a customer in another period. The backup's own counts arrive later, so
// none of them moves in the first restore.
func (sv *Service) joinCounters(ctx context.Context, chunk string) (string, error) {
	entries, err := records.Split(chunk)
	if err != nil {
		return "", err
	}
	p, now := sv.engine.InForce(), sv.engine.Now()
	var moves []*move
	var joined backup.Joined
	for _, e := range entries {
		r := e.Record()
		n := names.Name(r.Value)
		if r.Table != records.Names || !n.Valid() {
			continue
		}
		b, known := p.BucketOf(n), sv.engine.Names.Periods(n.Fingerprint())
		own := slices.IndexFunc(known, func(k names.Name) bool { return k.Label() == n.Label() }) // requests may have updated n
		switch {
		case b == nil || own < 0:
		case !isRunning(p, b, known[own], now):
		case p.Covering(b, known, now) != known[own]:
			joined.Apart++
		default:
			moves = append(moves, displacedBy(p, b, known[own], known, now)...)
		}
	}
	sv.move(ctx, moves)
	for _, m := range moves {
		if m.failure != "" {
			joined.Unfinished = append(joined.Unfinished, m.describe())
		}
	}
	answer, err := json.Marshal(&joined, jsontext.AllowInvalidUTF8(true))
	return string(answer), err
}

func isRunning(p *engine.InForce, b *policy.Bucket, n names.Name, now time.Time) bool {
	return p.Covering(b, []names.Name{n}, now) != ""
}

// displacedBy returns the other counters of a name's running period: those of the other known names, or else the
// one that requests count in without a name.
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
