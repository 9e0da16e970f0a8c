package engine

import (
	"iter"
	"slices"

	"weir/internal/fair"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/policy"
)

// Selection selects counters of reported buckets. The zero Selection selects all running periods.
type Selection struct {
	Buckets  func(*policy.Bucket) bool // Buckets selects buckets. nil selects all.
	Subjects []override.Subject        // Subjects selects the counters whose keys contain all of them.
	Previous bool                      // Previous selects the period before the running one.
}

func (s *Selection) selects(b *policy.Bucket) bool {
	if b == nil || !b.Report {
		return false
	}
	return s.Buckets == nil || s.Buckets(b)
}

// Reported yields the selected counters that have a name. It skips names that were made under another hash key. They stay
// recorded, because the present key may be the wrong one.
func (r *Reader) Reported(s Selection) iter.Seq[Count] {
	return func(yield func(Count) bool) {
		var pacer fair.Pacer
		isReachable := r.Policy.ReachabilityTest(r.engine.Keys)
		n := 0
		for known := range r.candidates(&s) {
			n++
			if r.Paced {
				pacer.Step()
			} else {
				fair.Yield(n)
			}
			if n%batchSize == 0 && r.Err() != nil {
				return
			}
			c, ok := r.counterOf(&s, known)
			if !ok || !isReachable(c) {
				continue
			}
			if !yield(Count{Counter: c}) {
				return
			}
		}
	}
}

// HasPlainKey reports whether a bucket has one counter for each subject, so that finding it needs no search of the names.
func HasPlainKey(b *policy.Bucket) bool {
	parts := b.Parts()
	return len(parts) == 1 && len(b.Subjects()) == 1 && parts[0] != policy.KeyCaller && len(b.Placeholders) == 0
}

// candidates yields the names of each counter that may be selected. If a single subject is the whole key, it looks them up
// instead of searching.
func (r *Reader) candidates(s *Selection) iter.Seq[[]names.Name] {
	e := r.engine
	needsSearch := func(b *policy.Bucket) bool {
		return s.selects(b) && slices.Contains(b.Subjects(), s.Subjects[0].Param) && !HasPlainKey(b)
	}
	if len(s.Subjects) != 1 || slices.ContainsFunc(r.Policy.Buckets, needsSearch) {
		var values []string
		for _, subject := range s.Subjects {
			values = append(values, subject.Value)
		}
		return e.Names.Mentioning(values...)
	}
	var found [][]names.Name
	for _, c := range r.Policy.CountersOf(e.Keys, s.Subjects, e.Arrival("", "")) {
		if !s.selects(c.Bucket) {
			continue
		}
		if known := e.Names.Periods(c.Name.Fingerprint()); len(known) > 0 {
			found = append(found, known)
		}
	}
	return slices.Values(found)
}

// counterOf returns the counter with these names, if it is selected.
func (r *Reader) counterOf(s *Selection, known []names.Name) (c policy.Counter, ok bool) {
	c.Bucket = r.Policy.BucketOf(known[0])
	if !s.selects(c.Bucket) {
		return c, false
	}
	if s.Previous {
		c.Name = r.Policy.Previous(c.Bucket, known, r.Now)
	} else {
		c.Name = r.Policy.Covering(c.Bucket, known, r.Now)
	}
	if c.Name == "" {
		return c, false
	}
	c.Key = c.Name.Key()
	lacks := func(subject override.Subject) bool { return c.Key.Value(policy.PartOf(subject.Param)) != subject.Value }
	return c, !slices.ContainsFunc(s.Subjects, lacks)
}
