package preview

import (
	"iter"
	"slices"
	"time"

	"weir/internal/fair"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// subjectInBucket is a subject together with one bucket that counts it.
type subjectInBucket struct {
	bucket  *policy.Bucket
	subject override.Subject // subject is an account, or the value of a param such as org=acme.
}

// named yields the counters of the running periods in the wanted reported buckets. A nil function wants all.
func (r *reader) named(wanted func(*policy.Bucket) bool) iter.Seq[counter] {
	return func(yield func(counter) bool) {
		for c := range r.Reported(engine.Selection{Buckets: wanted}) {
			if r.isListed(&c.Counter) && !yield(counter{Count: c, subjects: policy.SubjectsOf(c.Key), recorded: true}) {
				return
			}
		}
	}
}

// isListed reports whether a counter's name identifies its customer. Other names only keep the calendar of an override.
func (r *reader) isListed(c *policy.Counter) bool {
	return c.Name.Key() != "" || c.IsKeyless(r.engine.Keys)
}

// listsAll reports whether all running counts of a bucket have names.
func (r *reader) listsAll(b *policy.Bucket) bool {
	return b.Report && r.engine.UnlistedUntil(b, r.Now).IsZero()
}

// unnamed yields the counters that the subjects of all overrides have in some buckets, except those that [reader.named] yields.
func (r *reader) unnamed(buckets []*policy.Bucket) iter.Seq[counter] {
	return func(yield func(counter) bool) {
		subjects := 0
		for s := range r.engine.Overrides.All(r.Now.UnixNano()) {
			subjects++
			fair.Yield(subjects)
			if r.Err() != nil {
				return
			}
			for _, b := range buckets {
				for _, c := range r.ofSubject(b, s) {
					isNamed := b.Report && c.recorded && r.isListed(&c.Counter)
					if !isNamed && !yield(c) {
						return
					}
				}
			}
		}
	}
}

// ofSubject returns the counters of a bucket whose key consists of the subject. If the key has further parts, it returns one
// partial counter, which stands for all counters of the subject.
func (r *reader) ofSubject(b *policy.Bucket, s override.Subject) (counters []counter) {
	if !countsBy(b, s.Param) {
		return nil
	}
	subjects := []override.Subject{s}
	in := r.engine.Arrival("", "")
	in.Now = func() time.Time { return r.Now }
	for _, found := range r.world.policy.CountersIn(b, r.engine.Keys, s, in) {
		c := counter{Count: engine.Count{Counter: found}, subjects: subjects}
		if c.Name != "" {
			c.recorded = slices.Contains(r.engine.Names.Periods(c.Name.Fingerprint()), c.Name)
			mayHaveCounted := r.thorough || !r.listsAll(b)
			c.Proposed = mayHaveCounted && !c.recorded
		}
		counters = append(counters, c)
	}
	if len(counters) > 0 {
		return counters
	}
	c := counter{subjects: subjects, partial: true}
	c.Bucket = b
	c.Key = names.Key("").With(policy.PartOf(s.Param), s.Value)
	return []counter{c}
}

// ofChanged yields the counters of a draft's changed subjects. It skips a bucket that is not reported unless it is
// wanted for the subject.
func (r *reader) ofChanged(d *override.Draft, wanted func(*policy.Bucket, override.Subject) bool) iter.Seq[counter] {
	return func(yield func(counter) bool) {
		buckets := BucketsOf(r.world.policy)
		scanned := make(map[*policy.Bucket]bool)
		for s := range d.Changed() {
			for _, b := range buckets {
				if b.Report && !engine.HasPlainKey(b) && countsBy(b, s.Param) {
					scanned[b] = true
				}
			}
		}
		found := make(map[subjectInBucket]bool)
		if len(scanned) > 0 {
			for c := range r.named(func(b *policy.Bucket) bool { return scanned[b] }) {
				isChanged := false
				for _, s := range c.subjects {
					if d.Changes(s) {
						isChanged = true
						found[subjectInBucket{c.Bucket, s}] = true
					}
				}
				if isChanged && !yield(c) {
					return
				}
			}
		}
		for s := range d.Changed() {
			for _, b := range buckets {
				if !countsBy(b, s.Param) || found[subjectInBucket{b, s}] {
					continue
				}
				if !b.Report && !wanted(b, s) {
					continue
				}
				for _, c := range r.ofSubject(b, s) {
					if !yield(c) {
						return
					}
				}
			}
		}
	}
}
