package model

import (
	"cmp"
	"reflect"
	"slices"
	"time"
)

// Subject is a customer: the value of a param, or an account if Param is empty.
type Subject struct{ Param, Value string }

// Request returns a request that has nothing but the subject.
func (s Subject) Request() Request {
	if s.Param == "" {
		return Request{Caller: Caller{Account: s.Value}}
	}
	return Request{Params: map[string]string{s.Param: s.Value}}
}

// Override changes the limits of one customer.
type Override struct {
	Subject    Subject
	Name       string
	Flags      []string // nil leaves the flags to requests
	Limits     map[string]int64
	Extra      map[string]int64
	BillingDay int
	Zone       string
	Blocked    bool
	Until      time.Time
}

// SetOverride adds an override, or replaces the one with the same subject and name. Setting it again without a
// change does not make it later, and the order of its flags is no change. It reports false for one that could not apply.
func (w *Weir) SetOverride(o Override) bool {
	o.Flags = slices.Clone(o.Flags)
	slices.Sort(o.Flags)
	if slices.ContainsFunc(w.overrides, func(old Override) bool { return reflect.DeepEqual(old, o) }) {
		return true
	}
	if !w.policy.canApply(o) {
		return false
	}
	w.RemoveOverride(o.Subject, o.Name)
	w.overrides = append(w.overrides, o)
	return true
}

// canApply reports whether each part of an override has a bucket whose key contains the subject.
func (j *Joined) canApply(o Override) bool {
	some := func(has func(Bucket) bool) bool {
		return slices.ContainsFunc(j.Buckets, func(b Bucket) bool { return b.CountsBy(o.Subject) && has(b) })
	}
	applies := some(func(Bucket) bool { return true })
	for _, flag := range o.Flags {
		applies = applies && some(func(b Bucket) bool { return b.hasPlan(flag) })
	}
	for _, amounts := range []map[string]int64{o.Limits, o.Extra} {
		for name := range amounts {
			applies = applies && some(func(b Bucket) bool { return b.Name == name })
		}
	}
	if o.BillingDay != 0 {
		applies = applies && some(func(b Bucket) bool { return b.Period == "month" })
	}
	if o.Zone != "" {
		applies = applies && some(Bucket.HasZone)
	}
	return applies
}

// CountsBy reports whether the bucket's key has the part that a subject is a value of.
func (b *Bucket) CountsBy(s Subject) bool {
	if s.Param == "" {
		hasAccount := b.keyHas("caller") || b.keyHas("account")
		return hasAccount && !b.keyHas("anonymous")
	}
	return slices.Contains(b.Parts(), "params."+s.Param)
}

// RemoveOverride removes an override, if there is one.
func (w *Weir) RemoveOverride(s Subject, name string) {
	w.overrides = slices.DeleteFunc(w.overrides, func(o Override) bool { return o.Subject == s && o.Name == name })
}

// terms are the overrides of a count taken together.
type terms struct {
	flags        []string
	limit        *int64
	extra        int64
	billingDay   int
	zone         string
	blockedUntil time.Time
}

// termsOf combines the overrides in force for the subjects in a key. Extras add up. Of other fields, the latest wins.
func (w *Weir) termsOf(b *Bucket, k key) (t terms) {
	for _, o := range w.overrides {
		ended := !o.Until.IsZero() && !o.Until.After(w.now)
		if ended || !k.contains(o.Subject) {
			continue
		}
		if b.takesPlanOf(o) {
			t.flags = o.Flags
		}
		if limit, ok := o.Limits[b.Name]; ok {
			t.limit = &limit
		}
		if o.Blocked && o.Until.After(t.blockedUntil) {
			t.blockedUntil = o.Until
		}
		t.extra += o.Extra[b.Name]
		t.billingDay = cmp.Or(o.BillingDay, t.billingDay)
		t.zone = cmp.Or(o.Zone, t.zone)
	}
	return t
}
