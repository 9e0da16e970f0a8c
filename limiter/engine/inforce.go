package engine

import (
	"cmp"
	"sync/atomic"
	"time"

	"weir/policy"
)

// InForce is a policy with the statistics of its limits.
type InForce struct {
	*policy.Policy
	limits      []limitOutcomes      // the buckets by index, then the global bucket, then the rules of operations and domains
	descriptors map[string]*Outcomes // those of domains, by name
	warned      []atomic.Int64       // by bucket index, the Unix hour of the latest warning
	skipWarned  []atomic.Int64       // the same for requests that shadow mode has skipped
	proxied     []atomic.Bool        // by bucket, see IsFirstProxied
	book        string               // the calendars, encoded
	spellings   spellings
	trials      trials
}

type limitOutcomes struct {
	name     string // of the bucket, or operation/rule
	isShadow bool   // the policy does not enforce this limit
	*Outcomes
}

// Outcomes counts the results of one bucket.
type Outcomes struct {
	Allowed       atomic.Uint64
	Refused       atomic.Uint64
	ShadowRefused atomic.Uint64 // requests that a limit would have refused if it were enforced
}

// InForce returns the policy in force.
func (e *Engine) InForce() *InForce { return e.inForce.Load() }

// Policy is [Engine.InForce] without the statistics.
func (e *Engine) Policy() *policy.Policy { return e.inForce.Load().Policy }

// Enforces reports whether a bucket of the policy can refuse an ordinary request.
func Enforces(p *policy.Policy, b *policy.Bucket) bool {
	return !b.Shadow && !p.Switches.DisableRateLimits && !p.TestMode
}

// newInForce keeps the outcomes of limits that the previous policy had as well, so that no metric goes backwards.
func newInForce(p *policy.Policy, previous *InForce) *InForce {
	known := make(map[string]*Outcomes)
	if previous != nil {
		for _, l := range previous.limits {
			known[l.name] = l.Outcomes
		}
	}
	f := &InForce{
		Policy:      p,
		descriptors: make(map[string]*Outcomes),
		warned:      make([]atomic.Int64, len(p.Buckets)+1),
		proxied:     make([]atomic.Bool, len(p.Buckets)+1),
		skipWarned:  make([]atomic.Int64, len(p.Buckets)+1),
		book:        p.Calendars().Encode(),
		spellings:   newSpellings(p),
		trials:      newTrials(p),
	}
	add := func(name string, isShadow bool) *Outcomes {
		o := cmp.Or(known[name], new(Outcomes))
		f.limits = append(f.limits, limitOutcomes{name, isShadow, o})
		return o
	}
	for _, b := range p.Buckets {
		add(b.Name, b.Shadow)
	}
	add(policy.GlobalBucket, p.Global != nil && p.Global.Shadow)
	for _, r := range p.OperationRules {
		add(r.Label, false)
	}
	for _, r := range p.DescriptorRules() {
		if f.descriptors[r.Bucket] == nil { // two paths can have the same label
			f.descriptors[r.Bucket] = add(r.Bucket, r.Shadow)
		}
	}
	return f
}

// BucketOutcomes returns the outcomes of a bucket.
func (f *InForce) BucketOutcomes(b *policy.Bucket) *Outcomes { return f.limits[b.Index].Outcomes }

// OperationOutcomes returns the outcomes of an operation's rule.
func (f *InForce) OperationOutcomes(r *policy.OperationRule) *Outcomes {
	return f.limits[len(f.Buckets)+1+r.Index].Outcomes
}

// DescriptorOutcomes returns the outcomes of the domain's rule with that label.
func (f *InForce) DescriptorOutcomes(label string) *Outcomes { return f.descriptors[label] }

// EachOutcome calls visit for each bucket, and for each rule of an operation or domain.
func (f *InForce) EachOutcome(visit func(name string, isShadow bool, o *Outcomes)) {
	for i, l := range f.limits {
		if i != len(f.Buckets) || f.Global != nil {
			visit(l.name, l.isShadow, l.Outcomes)
		}
	}
}

// MayWarn reports true at most once for each bucket and hour.
func (f *InForce) MayWarn(b *policy.Bucket, now time.Time) bool {
	return isFirstInHour(&f.warned[b.Index], now)
}

// MayWarnOfSkip is [InForce.MayWarn] for a [policy.Skip].
func (f *InForce) MayWarnOfSkip(b *policy.Bucket, now time.Time) bool {
	return isFirstInHour(&f.skipWarned[b.Index], now)
}

// IsFirstProxied notes that a proxy has asked about the bucket, and reports whether that is new under this policy.
func (f *InForce) IsFirstProxied(b *policy.Bucket) bool {
	seen := &f.proxied[b.Index]
	return !seen.Load() && !seen.Swap(true)
}
