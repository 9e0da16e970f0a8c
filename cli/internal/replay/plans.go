package replay

import (
	"maps"
	"slices"
	"strings"

	"weir/internal/records/override"
	"weir/policy"
)

// planReport has the suggested limits of a bucket for the callers with one plan.
type planReport struct {
	Plan      string     `json:"plan"` // Plan has the plan's flags, joined by +. It is empty for callers without a plan.
	Per       string     `json:"per,omitzero"`
	Keys      int64      `json:"keys"`
	Suggested suggestion `json:"suggested"`
}

// flagsOf returns the flags that any of the buckets has, in order.
func flagsOf(buckets []*policy.Bucket) (flags []string) {
	for _, b := range buckets {
		for _, f := range b.Flags {
			flags = append(flags, f.Flag)
		}
	}
	slices.Sort(flags)
	return slices.Compact(flags)
}

// countPlan adds a check to the ladder of the plan that overrides give its request.
func (r *run) countPlan(c *bucketCounts, e *plannedEntry, key uint64, cost int64) {
	if r.Overrides == nil || len(r.flags) == 0 {
		return
	}
	subjects := c.bucket.Subjects()
	if len(subjects) == 0 {
		return
	}
	flags := r.planOf(e, subjects)
	name := strings.Join(flags, "+")
	if c.plans[name] == nil {
		set(&c.plans, name, newLadder(underPlan(c.bucket, flags)))
	}
	l := c.plans[name]
	before := l.size()
	l.add(key, cost, e.at)
	r.keys += l.size() - before
}

// planOf returns the flags of the latest override that gives one of the subjects a plan.
func (r *run) planOf(e *plannedEntry, subjects []string) (flags []string) {
	var latest *override.Terms
	var setAt int64
	for _, param := range subjects {
		s := override.Subject{Param: param, Value: e.plan.Params[param]}
		if param == "" {
			s.Value = e.account
		}
		terms := r.current.overrides.Terms(s, e.at)
		if terms == nil {
			continue
		}
		origin, hasPlan := terms.Plan()
		if isLater := latest == nil || origin.At > setAt; hasPlan && isLater {
			latest = terms
			setAt = origin.At
		}
	}
	for _, flag := range r.flags {
		if latest != nil && latest.HasFlag(flag) {
			flags = append(flags, flag)
		}
	}
	return flags
}

// underPlan returns the bucket with the window and the burst that callers with these flags have.
func underPlan(b *policy.Bucket, flags []string) *policy.Bucket {
	request := policy.Request{Caller: policy.Caller{Account: "any", Flags: flags}}
	chosen := b.LimitFor(request.Claim(b), nil).Rule
	for _, f := range b.Flags {
		if f.Rule == chosen && !chosen.Bans() && slices.Contains(flags, f.Flag) {
			own := *b
			own.Rule = f.Rule
			own.Pace = f.Pace
			return &own
		}
	}
	return b
}

// describePlans returns the suggested limits for each plan. It returns nil unless a caller has a plan, and the bucket was
// examined.
func (c *bucketCounts) describePlans() (plans []planReport) {
	if nobodyHasOne := len(c.plans) == 1 && c.plans[""] != nil; nobodyHasOne || !c.isExamined() {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.plans)) {
		l := c.plans[name]
		plans = append(plans, planReport{printable(name), perOf(l.bucket), int64(l.keys.len), l.suggest()})
	}
	return plans
}
