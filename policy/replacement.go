package policy

import (
	"cmp"
	"fmt"
	"time"

	"weir/internal/calendar"
)

// Replacement describes an edit that has given a quota another name, key, kind or length. All its customers then start again from
// 0. Their old counts remain in memory, but the new bucket does not find them.
type Replacement struct {
	// Old and New identify the quota before and after the edit, each by a hash of the settings on which its counts depend.
	Old, New BucketID
	// Bucket is the name of the new bucket.
	Bucket string
	// OldText describes the old quota in the words of the policy file, so that an operator can change back.
	OldText string

	// period is the old quota's calendar, which says when its counts end. It is zero for fixed and rolling, and if the node does
	// not know the calendar.
	period calendar.Period
	// length is the length of the old quota's period or span. Without a period, the old counts end so long after the edit.
	length time.Duration
}

// BucketID is a hash of every setting on which a bucket's fingerprints depend. Records store it, so its computation must not
// change.
type BucketID uint64

func (s signature) id() BucketID {
	return BucketID(ruleID("counter", fmt.Sprintf("%q %q %q %d", s.Name, s.Kind, s.Key, s.Length)))
}

// Replacements returns the periods and long quotas that do not keep the counts of the policy before, see [Policy.After] and
// [Policy.AfterWindows]. They are a part of [Policy.Refills].
func (p *Policy) Replacements() []Replacement { return p.replacements }

// BucketsByID returns the policy's buckets, except for the global ones, by their IDs.
func (p *Policy) BucketsByID() map[BucketID]*Bucket {
	buckets := make(map[BucketID]*Bucket, len(p.Buckets))
	for i, c := range p.bucketSignatures() {
		buckets[c.id()] = p.Buckets[i]
	}
	return buckets
}

// IsLong reports whether the old quota had a period or span of a day or more.
func (r *Replacement) IsLong() bool { return r.length >= time.Duration(Day) }

// CountsEnd returns when the old counts expire if the edit was made at editedAt. A customer with its own billing day or zone may
// differ.
func (r *Replacement) CountsEnd(editedAt time.Time) time.Time {
	if r.period.IsZero() {
		return editedAt.Add(r.length)
	}
	return r.period.End(editedAt)
}

// replacementsAmong returns the changes that concern periods and long quotas. calendars belongs to the earlier policy.
func replacementsAmong(changes []signatureChange, calendars calendar.Book) (replacements []Replacement) {
	for _, change := range changes {
		old, next := change.before, change.after
		isUnrelated := old.Name != next.Name && old.Key != next.Key && old.length() != next.length()
		if !old.isSaved() || isUnrelated {
			continue
		}
		record := calendars[calendar.Key{Bucket: old.Name, Length: old.length()}]
		r := Replacement{Old: old.id(), New: next.id(), Bucket: next.Name, OldText: old.describe(), length: old.length()}
		if old.Period != "" {
			r.period = cmp.Or(record.History.Last().Period, record.Own)
		}
		replacements = append(replacements, r)
	}
	return replacements
}
