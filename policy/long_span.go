package policy

import (
	"slices"
	"time"
)

// isLong reports whether a span lasts a day or more.
func isLong(span time.Duration) bool { return span >= 24*time.Hour }

// IsLongQuota reports whether the bucket has a period, or a fixed or rolling span, of a day or more.
func (b *Bucket) IsLongQuota() bool { return b.kind().Counts && isLong(b.Window()) }

// LongLimit returns the name of a bucket or rule that remembers a request for a day or more, so that a stop without a snapshot
// would lift it. The name is empty if there is none. The buckets and rules of the built-in policy are left out, so that a node
// starts without flags.
func (p *Policy) LongLimit() string {
	if name := p.longLimitOfFiles(); name != "" && !p.BuiltIn {
		return name
	}
	var names []string
	for _, r := range p.DescriptorRules() {
		if isLong(r.Limit.Rule.Window()) {
			names = append(names, r.Bucket)
		}
	}
	if names == nil {
		return ""
	}
	return slices.Min(names)
}

func (p *Policy) longLimitOfFiles() string {
	// Before [New] has run, only p.Global has the global bucket.
	for _, b := range slices.Concat(p.Buckets, p.Globals(), []*Bucket{p.Global}) {
		if b != nil && b.HasLongSpan() {
			return b.Name
		}
	}
	rules := slices.Clone(p.OperationRules)
	for _, o := range p.Operations { // Before [New] has run, only the operations have the rules.
		rules = append(rules, o.Rules...)
	}
	for _, r := range rules {
		if isLong(r.Window()) {
			return r.Label
		}
	}
	return ""
}

// HasLongSpan reports whether the bucket's window, a plan's window or a penalty lasts a day or more. The hold of a concurrency
// limit does not count, because it only bounds the duration of a request.
func (b *Bucket) HasLongSpan() bool {
	return slices.ContainsFunc(b.BlockFor, isLong) || !b.kind().Tickets && isLong(b.longestSpan())
}

// longestSpan returns the longest time for which the bucket or one of its plans remembers a request.
func (b *Bucket) longestSpan() time.Duration {
	span := max(b.Window(), b.Pace.Window)
	for _, plan := range b.Flags {
		span = max(span, plan.Rule.Window(), plan.Pace.Window)
	}
	return span
}
