package limiter

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"weir/internal/effect"
	"weir/internal/fair"
	"weir/internal/features"
	"weir/internal/names"
	"weir/internal/records"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// Usage is the count of one customer in one bucket.
type Usage struct {
	Bucket string            `json:"bucket"`
	Key    map[string]string `json:"key"`
	Used   int64             `json:"used"`
	Limit  int64             `json:"limit"`
	Starts time.Time         `json:"starts,omitzero"` // of its period
	Ends   time.Time         `json:"ends,omitzero"`   // when the whole limit is back

	// Unlimited means that the customer's plan is unlimited. Limit is then the highest that the bucket can have.
	Unlimited bool `json:"unlimited,omitzero"`
	// Plan is the customer's flag in this bucket, see [policy.Policy.FlagOf]. Only a [UsageList] sets it.
	Plan string `json:"plan,omitzero"`
}

// UsageQuery selects counts of reported buckets. The zero query selects all running periods.
type UsageQuery struct {
	Bucket   string
	Subjects []Subject // the key has all of them
	Previous bool      // the period before the running one
	Above    float64   // at least so many percent of the limit

	Top    int        // if positive, the list keeps only so many counts, which bounds its memory
	Except *UsageList // leaves out the counters of this list, to read those that it has omitted
}

// Usage lists the counts of reported buckets. It reads each count from its holder. The error is a
// [*policy.FieldError] or a [*cluster.OlderMemberError].
func (l *Limiter) Usage(ctx context.Context, q UsageQuery) (*UsageList, error) {
	p, now := l.inForce.Load(), l.now()
	if err := cmp.Or(checkUsage(p.Policy, q), l.cluster.Features().Check(ctx, features.Records)); err != nil {
		return nil, err
	}
	l.cluster.FlushNotes(ctx)
	counters := l.reported(p, q, now)
	if len(q.Subjects) > 0 && !q.Previous { // a customer that has not counted yet has a limit, too
		counters = slices.Values(l.withUnnamed(ctx, p, slices.Collect(counters), q.Subjects))
	}
	except := q.Except.fingerprints()
	counters = only(counters, func(c *policy.Counter) bool {
		if !q.selects(c.Bucket) {
			return false
		}
		_, listed := slices.BinarySearch(except, c.Name.Fingerprint())
		return !listed
	})
	list := &UsageList{policy: p.Policy, overrides: &l.overrides.index, read: now, rows: make([]usageRow, 0, q.room(l.names.Len()))}
	l.peekAt(ctx, p, counters, now, func(c *policy.Counter, check *leaky.Check, o *txn.Outcome) {
		r := usageRow{c.Name, c.Name.Fingerprint(), used(&check.Rule, o), check.Rule.Limit(), check.Shadow}
		if o.Cause != txn.Decided {
			list.Unread++
		} else if float64(r.used)*100 >= q.Above*float64(r.limit) {
			list.add(r, q.Top)
		}
	})
	list.rank(q.Top)
	if len(list.rows) < cap(list.rows)*3/4 {
		list.rows = slices.Clone(list.rows)
	}
	return list, nil
}

// selects reports whether the query is about a bucket, which may be nil.
func (q *UsageQuery) selects(b *policy.Bucket) bool {
	return b != nil && b.Report && (q.Bucket == "" || q.Bucket == b.Name)
}

// room returns for how many rows a list should have room, if so many counters have names. A list that grew
// would leave four times its size as garbage.
func (q *UsageQuery) room(counters int) int {
	if len(q.Subjects) > 0 || q.Above > 0 {
		return 0
	}
	counters += counters / 64 // further ones may arrive
	if q.Top > 0 && q.Top < counters/2 {
		return 2 * q.Top
	}
	return counters
}

// only yields the counters that are wanted.
func only(counters iter.Seq[policy.Counter], wanted func(*policy.Counter) bool) iter.Seq[policy.Counter] {
	return func(yield func(policy.Counter) bool) {
		var c policy.Counter // one for all, because it escapes
		for c = range counters {
			if wanted(&c) && !yield(c) {
				return
			}
		}
	}
}

func checkUsage(p *policy.Policy, q UsageQuery) error {
	var reported []string
	var buckets []*policy.Bucket
	for _, b := range p.Buckets {
		if b.Report {
			if reported = append(reported, b.Name); q.Bucket == "" || q.Bucket == b.Name {
				buckets = append(buckets, b)
			}
		}
	}
	switch _, known := p.BucketOrGlobal(q.Bucket); {
	case q.Bucket != "" && !known:
		return fieldError("bucket", "unknown bucket %.120q%s", q.Bucket, suggest(q.Bucket, reported))
	case q.Bucket != "" && len(buckets) == 0:
		return fieldError("bucket", "the bucket %q is not reported; that needs a period and report: true", q.Bucket)
	case len(buckets) == 0:
		return fieldError("bucket", "the policy reports no bucket; add report: true to one with a period")
	}
	return checkSubjects(buckets, q.Subjects, "reported bucket")
}

// checkSubjects returns an error if one of the subjects is in the key of no bucket.
func checkSubjects(buckets []*policy.Bucket, subjects []Subject, noun string) error {
	var known []string
	for _, b := range buckets {
		for _, param := range b.Subjects() {
			if field := subjectField(Subject{Param: param}); !slices.Contains(known, field) {
				known = append(known, field)
			}
		}
	}
	for _, s := range subjects {
		if err := checkKey(s, ""); err != nil {
			return err
		}
		if field := subjectField(s); !slices.Contains(known, field) {
			return fieldError(field, "no %s has it in its key%s", noun, suggest(field, known))
		}
	}
	return nil
}

// reported yields the named counters that a query selects.
func (l *Limiter) reported(p *inForce, q UsageQuery, now time.Time) iter.Seq[policy.Counter] {
	return func(yield func(policy.Counter) bool) {
		var pacer fair.Pacer
		for known := range l.candidates(p, &q) {
			pacer.Step()
			if c, ok := q.counterOf(p.Policy, known, now); ok && !yield(c) {
				return
			}
		}
	}
}

// candidates yields the names of all counters that the query may select. Where a subject is the whole key, that is a look-up.
func (l *Limiter) candidates(p *inForce, q *UsageQuery) iter.Seq[[]names.Name] {
	needsSearch := func(b *policy.Bucket) bool {
		return q.selects(b) && slices.Contains(b.Subjects(), q.Subjects[0].Param) && !effect.HasPlainKey(b)
	}
	if len(q.Subjects) != 1 || slices.ContainsFunc(p.Buckets, needsSearch) {
		var values []string
		for _, s := range q.Subjects {
			values = append(values, s.Value)
		}
		return l.names.Mentioning(values...)
	}
	var found [][]names.Name
	for _, c := range p.CountersOf(l.keys, q.Subjects, l.arrival("", "")) {
		if !q.selects(c.Bucket) {
			continue
		}
		if known := l.names.Periods(c.Name.Fingerprint()); len(known) > 0 {
			found = append(found, known)
		}
	}
	return slices.Values(found)
}

// counterOf returns the counter with these names, if the query selects it.
func (q *UsageQuery) counterOf(p *policy.Policy, known []names.Name, now time.Time) (c policy.Counter, ok bool) {
	c.Bucket = p.BucketOf(known[0])
	if !q.selects(c.Bucket) {
		return c, false
	}
	if q.Previous {
		c.Name = p.Previous(c.Bucket, known, now)
	} else {
		c.Name = p.Covering(c.Bucket, known, now)
	}
	if c.Name == "" {
		return c, false
	}
	c.Key = c.Name.Key()
	if c.Key == "" && len(c.Bucket.Parts()) > 0 { // the name only keeps the calendar of an override
		return c, false
	}
	lacks := func(s Subject) bool { return c.Key.Value(policy.PartOf(s.Param)) != s.Value }
	return c, !slices.ContainsFunc(q.Subjects, lacks)
}

// peekAt peeks at counters, some hundred at a time, and calls f with each.
func (l *Limiter) peekAt(ctx context.Context, p *inForce, counters iter.Seq[policy.Counter], now time.Time, f func(*policy.Counter, *leaky.Check, *txn.Outcome)) {
	const atOnce = 512 // package rpc reuses the memory of such calls
	var batch []policy.Counter
	t := txn.Txn{Action: leaky.Peek, Each: true}
	read := func() {
		l.run(ctx, p, txn.Options{}, &t)
		for i := range batch {
			f(&batch[i], &t.Checks[i], &t.Outcomes[i])
		}
		batch, t.Checks = batch[:0], t.Checks[:0]
	}
	for c := range counters {
		fair.Yield(len(batch))
		batch = append(batch, c)
		t.Checks = append(t.Checks, p.Peek(&batch[len(batch)-1], &l.overrides.index, now, nil))
		if len(batch) == atOnce {
			read()
		}
	}
	if len(batch) > 0 {
		read()
	}
}

// PurgeNames removes the names of counters that are empty, and whose customers have neither an override nor an earlier
// period. It returns their number. Call it after [cluster.Cluster.Purge], to make room for new customers.
func (l *Limiter) PurgeNames(ctx context.Context) (int, error) {
	p, now := l.inForce.Load(), l.now()
	l.cluster.FlushNotes(ctx)
	hasOverride := func(s Subject) bool { return l.overrides.index.Terms(s, now.UnixNano()) != nil }
	counters := only(l.reported(p, UsageQuery{}, now), func(c *policy.Counter) bool {
		return len(l.names.Periods(c.Name.Fingerprint())) <= 1 && !slices.ContainsFunc(policy.SubjectsOf(c.Key), hasOverride)
	})
	var batch []records.Record
	l.peekAt(ctx, p, counters, now, func(c *policy.Counter, check *leaky.Check, o *txn.Outcome) {
		if o.Cause == txn.Decided && used(&check.Rule, o) == 0 {
			batch = append(batch, records.Record{Table: records.Names, Key: c.Name.RecordKey(), Removed: true})
		}
	})
	if len(batch) == 0 {
		return 0, nil
	}
	_, err := l.cluster.WriteRecords(ctx, batch)
	return len(batch), err
}
