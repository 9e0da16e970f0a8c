package limiter

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"weir/internal/backup"
	"weir/internal/english"
	"weir/internal/names"
	"weir/internal/records"
	"weir/internal/tally"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// serveRestores makes the cluster hand over the note of a backup, which has its calendars and former windows,
// and the names that a restore brings.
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

// joinCounters moves units to the periods of restored names. Without the backup's billing days, zones and edited
// calendars, this cluster may have counted a customer in another period. The backup's own counts arrive later, so
// none of them moves in the first restore.
func (l *Limiter) joinCounters(ctx context.Context, chunk string) (string, error) {
	entries, err := records.Split(chunk)
	if err != nil {
		return "", err
	}
	p, now := l.inForce.Load(), l.now()
	var moves []*move
	var joined backup.Joined
	for _, e := range entries {
		r := e.Record()
		n := names.Name(r.Value)
		if r.Table != records.Names || !n.Valid() {
			continue
		}
		b, known := p.BucketOf(n), l.names.Periods(n.Fingerprint())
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
	l.move(ctx, moves)
	for _, m := range moves {
		if m.failure != "" {
			joined.Unfinished = append(joined.Unfinished, m.describe())
		}
	}
	answer, err := json.Marshal(&joined, jsontext.AllowInvalidUTF8(true))
	return string(answer), err
}

func isRunning(p *inForce, b *policy.Bucket, n names.Name, now time.Time) bool {
	return p.Covering(b, []names.Name{n}, now) != ""
}

// displacedBy returns the other counters of a name's running period: those of the other known names, or else the
// one that requests count in without a name.
func displacedBy(p *inForce, b *policy.Bucket, n names.Name, known []names.Name, now time.Time) (moves []*move) {
	checks := func(n names.Name) []leaky.Check {
		f := n.Fields()
		f.First, f.Ends = now.Unix(), p.Ends(b, n)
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

// move takes the units of a counter that a restored name has displaced to the counter of that name.
//
// A charge or a refund without an answer may have happened or not. So a third counter, the receipt, holds the units
// that are charged but not yet refunded. It changes in the same message as the others, because all lie in one
// partition. A repeat charges only what the receipt lacks.
type move struct {
	bucket   string
	from, to leaky.Check
	name     names.Name // of the displaced counter; empty if it has none

	units   int64  // in the displaced counter
	charged int64  // in the receipt
	failure string // why the move is not finished
}

func (m *move) receipt(cost int64) leaky.Check {
	const word = 1 << 60 // nothing else derives from it, see markOf. Snapshots hold the result
	c := withCost(m.from, cost)
	c.Fingerprint = tally.Derive(c.Fingerprint, word)
	return c
}

func withCost(c leaky.Check, cost int64) leaky.Check {
	c.Cost = cost
	return c
}

// move moves the units of counters, and removes their names. A move that fails keeps its name, so a repeat finds it.
func (l *Limiter) move(ctx context.Context, moves []*move) {
	for m, outcomes := range l.stepMoves(ctx, leaky.Peek, moves, (*move).peeks) {
		m.units = used(&m.from.Rule, &outcomes[0])
		m.charged = used(&m.from.Rule, &outcomes[1])
	}
	for m, outcomes := range l.stepMoves(ctx, leaky.Charge, moves, (*move).charges) {
		if outcomes[0].Cause == txn.Full {
			m.failure = "the holder has reached --max-buckets"
		}
	}
	l.stepMoves(ctx, leaky.Refund, moves, (*move).refunds)
	for _, m := range moves {
		if m.failure == "" && m.name != "" {
			l.cluster.NoteRecord(records.Record{Table: records.Names, Key: m.name.RecordKey(), Removed: true})
		}
	}
}

func (m *move) peeks() []leaky.Check { return []leaky.Check{m.from, m.receipt(0)} }

func (m *move) charges() []leaky.Check {
	rest := m.units - m.charged
	if rest <= 0 {
		return nil
	}
	return []leaky.Check{withCost(m.to, rest), m.receipt(rest)}
}

func (m *move) refunds() []leaky.Check {
	switch {
	case m.units == 0:
		return nil
	case m.failure != "": // the new counter has found no capacity, but the receipt may have
		return []leaky.Check{m.receipt(m.units - m.charged)}
	}
	return []leaky.Check{withCost(m.from, m.units), m.receipt(m.units)}
}

// noAnswer is the failure of a move whose state is unknown.
const noAnswer = "the holder did not answer"

// stepMoves applies an action to the checks of each move, and returns the outcomes of those that a holder has answered. The
// others fail, and take no further step. It ignores on_unreachable, because only the holder has the units.
func (l *Limiter) stepMoves(ctx context.Context, action leaky.Action, moves []*move, checksOf func(*move) []leaky.Check) map[*move][]txn.Outcome {
	var asked []*move
	var txns []*txn.Txn
	for _, m := range moves {
		if m.failure == noAnswer {
			continue
		}
		if checks := checksOf(m); len(checks) > 0 {
			asked = append(asked, m)
			txns = append(txns, &txn.Txn{Action: action, Checks: checks})
		}
	}
	l.execute(ctx, txn.Options{}, txns)
	answered := make(map[*move][]txn.Outcome)
	for i, m := range asked {
		if txns[i].Outcomes[0].Answered() {
			answered[m] = txns[i].Outcomes
		} else {
			m.failure = noAnswer
		}
	}
	return answered
}

// describe says that the move is not finished. Only reported buckets know their customers.
func (m *move) describe() string {
	units := "any units"
	if m.units > 0 {
		units = english.Plural(m.units, "unit")
	}
	var parts []string
	if m.name != "" {
		for part, value := range m.name.Key().All() {
			parts = append(parts, strings.TrimPrefix(part, names.ParamPrefix)+"="+value)
		}
	}
	customer := cmp.Or(strings.Join(parts, ", "), "a customer")
	return fmt.Sprintf("the move of %s in %q for %s to the restored period is not finished, because %s; repeat the restore", units, m.bucket, customer, m.failure)
}
