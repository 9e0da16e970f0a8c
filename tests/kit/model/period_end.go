package model

import (
	"slices"
	"time"
)

// SetOverrideUntilPeriodEnd sets an override that ends with the running period of its subject, and returns that
// instant. It reports false if the override could not apply, or if the periods in question have no common end.
func (w *Weir) SetOverrideUntilPeriodEnd(o Override) (time.Time, bool) {
	before := slices.Clone(w.overrides)
	o.Until = w.now.AddDate(100, 0, 0) // so it differs from a stored one without an end
	if !w.policy.canApply(o) {
		return time.Time{}, false
	}
	w.SetOverride(o) // its own billing day and zone apply to a customer who has not counted yet
	var ends []time.Time
	for _, b := range w.policy.periodsInQuestion(o) {
		ends = append(ends, w.periodEnds(b, o.Subject)...)
	}
	w.overrides = before
	if ends = slices.CompactFunc(ends, time.Time.Equal); len(ends) != 1 {
		return time.Time{}, false
	}
	o.Until = ends[0]
	return o.Until, w.SetOverride(o)
}

// periodsInQuestion returns the quotas that an override changes, or else all of its subject.
func (j *Joined) periodsInQuestion(o Override) []*Bucket {
	var changed, all []*Bucket
	for i := range j.Buckets {
		b := &j.Buckets[i]
		if b.Kind != Period || !b.CountsBy(o.Subject) {
			continue
		}
		all = append(all, b)
		_, setsLimit := o.Limits[b.Name]
		_, addsExtra := o.Extra[b.Name]
		setsPlan := b.takesPlanOf(o) && len(b.Plans) > 0
		if setsLimit || addsExtra || setsPlan {
			changed = append(changed, b)
		}
	}
	if changed == nil {
		return all
	}
	return changed
}

// periodEnds returns the ends of a subject's running periods in a bucket, or else that of the period which its next
// request would begin. If the key has further parts, weir finds only reported periods.
func (w *Weir) periodEnds(b *Bucket, s Subject) (ends []time.Time) {
	for _, c := range w.counts {
		if c.belongsTo(b) {
			c.checkNames(b, w.now)
		}
		if p := c.namedAt(w.now); p != nil && p.listed && b.Report && c.belongsTo(b) && c.key.contains(s) {
			ends = append(ends, p.ends)
		}
	}
	var next time.Time
	for _, k := range keysOf(b, s) {
		c := w.countOf(b, k)
		p := c.keptAt(w.now, w.now)
		if p == nil {
			p = c.choose(w.now, b, 0, w.termsOf(b, k))
		}
		switch {
		case p.named || p.takes.sum() > 0:
			ends = append(ends, p.ends)
		case next.IsZero() || p.last.billingDay != 0:
			next = p.ends
		}
	}
	if ends == nil {
		return []time.Time{next}
	}
	return ends
}

// keysOf returns the keys that consist of a subject: an account has one for each credential. If the bucket's key has further
// parts, it returns one that no request has.
func keysOf(b *Bucket, s Subject) (keys []key) {
	r := s.Request()
	if _, missing := keyOf(b, &r); missing != "" {
		partial := key{account: r.Caller.Account, route: "of no request"}
		if s.Param != "" {
			partial.params = s.Param + "=" + s.Value + " "
		}
		return []key{partial}
	}
	for _, credential := range Credentials {
		r.Caller.Credential = credential
		k, _ := keyOf(b, &r)
		keys = append(keys, k)
	}
	return slices.Compact(keys)
}
