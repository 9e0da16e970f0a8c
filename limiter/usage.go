package limiter

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/fair"
	"weir/internal/features"
	"weir/internal/names"
	"weir/internal/override"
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
}

// UsageList has counts, the fullest first.
type UsageList struct {
	Unread int // counts that no holder has answered for; the list lacks them

	policy    *policy.Policy
	overrides *override.Index
	read      time.Time
	rows      []usageRow
}

type usageRow struct {
	name        names.Name
	used, limit int64
	unlimited   bool
}

// UsagePosition is a place in a [UsageList]. It also has a meaning in a later list.
type UsagePosition struct {
	Share float64 // of the limit
	Key   uint64
}

func (r *usageRow) position() UsagePosition {
	share := float64(r.used) / float64(r.limit)
	if r.limit == 0 { // a ban is full
		share = 1
	}
	return UsagePosition{share, r.name.Fingerprint()}
}

func (p UsagePosition) compare(other UsagePosition) int {
	return cmp.Or(cmp.Compare(other.Share, p.Share), cmp.Compare(p.Key, other.Key))
}

// Len returns the number of counts.
func (u *UsageList) Len() int { return len(u.rows) }

// At returns a count and its position.
func (u *UsageList) At(i int) (Usage, UsagePosition) {
	r := &u.rows[i]
	b := u.policy.BucketOf(r.name)
	return Usage{
		Bucket: b.Name, Key: maps.Collect(r.name.Fields().Key.All()), Used: r.used, Limit: r.limit, Unlimited: r.unlimited,
		Starts: time.Unix(r.name.Starts(), 0).UTC(), Ends: time.Unix(u.policy.Ends(b, r.name), 0).UTC(),
		Plan: u.policy.FlagOf(r.name, u.overrides, u.read),
	}, r.position()
}

// After returns the index of the first count after a position.
func (u *UsageList) After(p UsagePosition) int {
	i, found := slices.BinarySearchFunc(u.rows, p, func(r usageRow, p UsagePosition) int { return r.position().compare(p) })
	if found {
		i++
	}
	return i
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
		counters = slices.DeleteFunc(l.withUnnamed(ctx, p, counters, q.Subjects), func(c policy.Counter) bool {
			return !c.Bucket.Report || q.Bucket != "" && c.Bucket.Name != q.Bucket
		})
	}
	list := &UsageList{policy: p.Policy, overrides: &l.overrides.index, read: now}
	l.peekAt(ctx, p, counters, now, func(i int, check *leaky.Check, o *txn.Outcome) {
		r := usageRow{counters[i].Name, used(&check.Rule, o), check.Rule.Limit(), check.Shadow}
		if o.Cause != txn.Decided {
			list.Unread++
		} else if float64(r.used)*100 >= q.Above*float64(r.limit) {
			list.rows = append(list.rows, r)
		}
	})
	slices.SortFunc(list.rows, func(a, b usageRow) int { return a.position().compare(b.position()) })
	return list, nil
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

// reported returns the named counters that a query selects.
func (l *Limiter) reported(p *inForce, q UsageQuery, now time.Time) (counters []policy.Counter) {
	n := 0
	for known := range l.names.All() {
		n++
		fair.Yield(n)
		b := p.BucketOf(known[0])
		if b == nil || !b.Report || q.Bucket != "" && q.Bucket != b.Name {
			continue
		}
		name := p.Covering(b, known, now)
		if q.Previous {
			name = p.Previous(b, known, now)
		}
		if name == "" {
			continue
		}
		key := name.Fields().Key
		if key == "" && len(b.Parts()) > 0 { // the name only keeps the calendar of an override
			continue
		}
		if !slices.ContainsFunc(q.Subjects, func(s Subject) bool { return key.Value(policy.PartOf(s.Param)) != s.Value }) {
			counters = append(counters, policy.Counter{Bucket: b, Key: key, Name: name})
		}
	}
	return counters
}

// peekAt peeks at counters, a few thousand at a time, and calls f with the index of each.
func (l *Limiter) peekAt(ctx context.Context, p *inForce, counters []policy.Counter, now time.Time, f func(int, *leaky.Check, *txn.Outcome)) {
	const atOnce = 2048
	t := txn.Txn{Action: leaky.Peek, Each: true}
	for first := 0; first < len(counters); first += atOnce {
		t.Checks = t.Checks[:0]
		for i := first; i < min(first+atOnce, len(counters)); i++ {
			fair.Yield(i)
			t.Checks = append(t.Checks, p.Peek(&counters[i], &l.overrides.index, now, nil))
		}
		l.run(ctx, p, txn.Options{}, &t)
		for i := range t.Checks {
			f(first+i, &t.Checks[i], &t.Outcomes[i])
		}
	}
}

// PurgeNames removes the names of counters that are empty, and whose customers have neither an override nor an earlier
// period. It returns their number. Call it after [cluster.Cluster.Purge], to make room for new customers.
func (l *Limiter) PurgeNames(ctx context.Context) (int, error) {
	p, now := l.inForce.Load(), l.now()
	l.cluster.FlushNotes(ctx)
	counters := slices.DeleteFunc(l.reported(p, UsageQuery{}, now), func(c policy.Counter) bool {
		known := l.names.Periods(c.Name.Fingerprint())
		return len(known) > 1 || slices.ContainsFunc(policy.SubjectsOf(c.Key), func(s Subject) bool { return l.overrides.index.Terms(s, now.UnixNano()) != nil })
	})
	var batch []records.Record
	l.peekAt(ctx, p, counters, now, func(i int, check *leaky.Check, o *txn.Outcome) {
		if o.Cause == txn.Decided && used(&check.Rule, o) == 0 {
			batch = append(batch, records.Record{Table: records.Names, Key: counters[i].Name.RecordKey(), Removed: true})
		}
	})
	if len(batch) == 0 {
		return 0, nil
	}
	_, err := l.cluster.WriteRecords(ctx, batch)
	return len(batch), err
}
