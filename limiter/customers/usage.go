package customers

import (
	"cmp"
	"context"
	"slices"
	"time"

	"weir/internal/calendar"
	"weir/internal/english"
	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// Usage is the count of one customer in one bucket.
type Usage struct {
	Bucket string            `json:"bucket"`
	Key    map[string]string `json:"key"`
	Used   int64             `json:"used"`
	Limit  int64             `json:"limit"`
	Starts time.Time         `json:"starts,omitzero"` // Starts is the start of the count's period, if it has one.
	Ends   time.Time         `json:"ends,omitzero"`   // Ends is when the whole limit is back.

	// Unlimited means that the customer's plan is unlimited. Limit is then the highest that the bucket can have.
	Unlimited bool `json:"unlimited,omitzero"`
	// Plan is the customer's flag in this bucket, as [policy.Policy.FlagOf] finds it. Only a [UsageList] sets it.
	Plan string `json:"plan,omitzero"`
}

// UsageQuery selects counts of reported buckets. The zero query selects all running periods.
type UsageQuery struct {
	Bucket   string
	Subjects []Subject // Subjects selects the counts whose key has all of these subjects.
	Previous bool      // Previous selects the period before the running one.
	Above    float64   // Above selects the counts that have reached at least this percentage of their limit.

	Top    int        // Top, if positive, is how many of the fullest counts the list keeps, which bounds its memory.
	Except *UsageList // Except is an earlier list whose counters are left out, to read those that it has omitted. It may be nil.
}

// Usage lists the counts of reported buckets. It reads each count from its holder.
func (sv *Service) Usage(ctx context.Context, q UsageQuery) (*UsageList, error) {
	if err := validateUsageQuery(sv.engine.Policy(), q); err != nil {
		return nil, err
	}
	sv.engine.Cluster.AwaitGreetings(ctx)
	backlogs := []records.Backlog{sv.engine.DropsBacklog()}
	if q.needsNames(sv.engine.Policy()) {
		backlogs = sv.engine.Backlogs()
	}
	r := paced(sv.engine.NewListReader(ctx, backlogs...))
	counts := sv.named(r, engine.Selection{Buckets: q.selects, Subjects: q.Subjects, Previous: q.Previous})
	if len(q.Subjects) > 0 && !q.Previous { // A customer that has not counted yet has a limit, too.
		counts = withUnnamed(counts, r.Policy.CountersOf(sv.engine.Keys, q.Subjects, sv.engine.Arrival("", "")), looksSame)
	}
	except := q.Except.fingerprints()
	counts = engine.Only(counts, func(c *engine.Count) bool {
		if !q.selects(c.Bucket) {
			return false
		}
		_, listed := slices.BinarySearch(except, c.Name.Fingerprint())
		return !listed
	})
	list := &UsageList{policy: r.Policy.Policy, overrides: &sv.engine.Overrides, read: r.Now}
	list.rows = make([]usageRow, 0, q.initialCapacity(sv.engine.Names.Len()))
	for c := range r.Read(counts) {
		if c.Name.Key() != c.Key { // The name is from before the bucket was reported.
			f := c.Name.Fields()
			f.Key = c.Key
			c.Name = f.Encode()
		}
		row := usageRow{c.Name, c.Name.Fingerprint(), c.Used(), c.Check.Rule.Limit(), c.Check.Shadow}
		if c.Unread() {
			list.Unread++
		} else if float64(row.used)*100 >= q.Above*float64(row.limit) {
			list.add(row, q.Top)
		}
	}
	if err := r.Err(); err != nil {
		return nil, err
	}
	list.mayLack(r.Lacks)
	if list.Waiting == 0 {
		list.mayLack(sv.engine.LearnGaps(ctx))
	}
	if q.Bucket == "" {
		list.Unavailable = r.Policy.UnavailableNamespaces()
		list.Waiting += len(list.Unavailable)
	}
	for _, b := range r.Policy.Buckets {
		if q.needsNamesOf(b) && sv.engine.IsReportedLate(b, q.Previous) {
			list.ReportedLate = append(list.ReportedLate, b.Name)
		}
	}
	list.rank(q.Top)
	if list.Len() == 0 {
		list.parts = q.parts(r.Policy.Policy)
	}
	if len(list.rows) < cap(list.rows)*3/4 {
		list.rows = slices.Clone(list.rows)
	}
	if q.Previous && list.Len() > 0 {
		list.ended = sv.endedOverrides(r.Policy.Policy, r.Now)
	}
	return list, nil
}

// endedOverrides returns the records of the overrides that may have ended with or after a reported bucket's previous period.
func (sv *Service) endedOverrides(p *policy.Policy, now time.Time) map[Subject][]records.Record {
	var longest time.Duration
	for _, b := range p.Buckets {
		if b.Report {
			longest = max(longest, b.Period.Length()+calendar.LongestShift)
		}
	}
	ended := make(map[Subject][]records.Record)
	var pacer fair.Pacer
	for r := range sv.engine.Cluster.Records().Expired(records.Overrides, now.Add(-longest)) {
		pacer.Step()
		s, _, _ := override.ParseKey(r.Key)
		ended[s] = append(ended[s], r)
	}
	return ended
}

// selects reports whether the query is about a bucket.
func (q *UsageQuery) selects(b *policy.Bucket) bool {
	isNamed := q.Bucket == "" || q.Bucket == b.Name
	return isNamed && b.Report
}

// parts returns the sorted names of the parts that the keys of the selected counts would have.
func (q *UsageQuery) parts(p *policy.Policy) (parts []string) {
	others := map[policy.KeyPart]string{
		policy.KeyCaller: names.Credential, policy.KeyApplication: names.Application, policy.KeyRoute: names.Route,
	}
	for _, b := range p.Buckets {
		isMissing := func(s Subject) bool { return !slices.Contains(b.Subjects(), s.Param) }
		if !q.selects(b) || slices.ContainsFunc(q.Subjects, isMissing) {
			continue
		}
		for _, param := range b.Subjects() {
			parts = append(parts, policy.PartOf(param))
		}
		for _, part := range b.Parts() {
			if name, ok := others[part]; ok {
				parts = append(parts, name)
			}
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

// needsNames reports whether the query may select a counter that can be found only by its name.
func (q *UsageQuery) needsNames(p *policy.Policy) bool {
	return slices.ContainsFunc(p.Buckets, q.needsNamesOf)
}

// needsNamesOf is needsNames for one bucket.
func (q *UsageQuery) needsNamesOf(b *policy.Bucket) bool {
	isLookUp := len(q.Subjects) > 0 && !q.Previous && engine.HasPlainKey(b)
	return q.selects(b) && !isLookUp
}

// initialCapacity returns for how many rows a list should allocate memory, given the number of counters with names. A list that
// grew step by step would leave four times its size as garbage.
func (q *UsageQuery) initialCapacity(counters int) int {
	if len(q.Subjects) > 0 || q.Above > 0 {
		return 0
	}
	counters += counters / 64 // Further counters may arrive.
	if q.Top > 0 && q.Top < counters/2 {
		return 2 * q.Top
	}
	return counters
}

func validateUsageQuery(p *policy.Policy, q UsageQuery) error {
	if err := p.RequireAvailable(q.Bucket); err != nil {
		return err
	}
	// The unavailable namespaces may have the only reported buckets. That is no error, because the list will say that it lacks
	// them.
	if q.Bucket == "" && p.UnavailableNamespaces() != nil {
		return validateKeys(q.Subjects)
	}
	var all, reported []string
	var buckets []*policy.Bucket
	for _, b := range p.Buckets {
		all = append(all, b.Name)
		if b.Report {
			reported = append(reported, b.Name)
		}
		if q.selects(b) {
			buckets = append(buckets, b)
		}
	}
	switch _, known := p.BucketOrGlobal(q.Bucket); {
	case q.Bucket != "" && !known:
		hint := cmp.Or(english.DidYouMean(q.Bucket, all), suggest(q.Bucket, reported), "; only buckets with report: true have a usage list")
		return fieldError("bucket", "unknown bucket %.120q%s", q.Bucket, hint)
	case q.Bucket != "" && len(buckets) == 0:
		return fieldError("bucket", "the bucket %q is not reported; that needs a period and report: true", q.Bucket)
	case len(buckets) == 0:
		return fieldError("bucket", "the policy reports no bucket; add report: true to one with a period")
	}
	return requireCountedBy(buckets, q.Subjects, "reported bucket")
}

// validateKeys returns an error if no request can have one of the subjects.
func validateKeys(subjects []Subject) error {
	for _, s := range subjects {
		if err := validateKey(s, ""); err != nil {
			return err
		}
	}
	return nil
}

// requireCountedBy returns an error if one of the subjects is in the key of no bucket.
func requireCountedBy(buckets []*policy.Bucket, subjects []Subject, noun string) error {
	var known []string
	for _, b := range buckets {
		for _, param := range b.Subjects() {
			if field := subjectField(Subject{Param: param}); !slices.Contains(known, field) {
				known = append(known, field)
			}
		}
	}
	if err := validateKeys(subjects); err != nil {
		return err
	}
	for _, s := range subjects {
		if field := subjectField(s); !slices.Contains(known, field) {
			return fieldError(field, "no %s counts by %s%s", noun, field, suggest(field, known))
		}
	}
	return nil
}
