package limiter

// This file has the methods for customers that a program with an embedded node may use, see docs/embedding.md. They forward to
// the packages customers and engine, which weir's own fronts call directly.

import (
	"context"
	"iter"
	"time"

	"weir/cluster"
	"weir/internal/records/override"
	"weir/limiter/customers"
	"weir/limiter/customers/preview"
	"weir/policy"
)

// Overrides.

type (
	// Override is what an operator or a billing system has decided about one customer: its flags, limits,
	// extras, billing day or zone. Every node has all overrides.
	Override = override.Override
	// Subject is the customer of an [Override]: the Value of a Param, or an account if Param is empty.
	Subject = override.Subject
	// OverrideError says at which Index of a list an override is invalid, and why.
	OverrideError = customers.OverrideError
	// OverridesSet says how many overrides were Added, Changed and Unchanged.
	OverridesSet = customers.OverridesSet
)

// BlockName is the name of the override that blocks a param's value. No other override has it.
const BlockName = customers.BlockName

// ErrTooManyOverrides means that the cluster has no capacity for further overrides. Blocks still fit.
var ErrTooManyOverrides = customers.ErrTooManyOverrides

// PeriodEnd returns the value for the Until of an [Override] that ends with its customer's running period.
// [Limiter.SetOverrides] replaces it by that instant, and fails if the periods in question end at different times.
func PeriodEnd() time.Time { return customers.PeriodEnd() }

// SetOverrides adds overrides on all nodes, or replaces those with the same subject and name. by is the author of the overrides
// that name none. The limiter sets their time.
//
// An override that equals the stored one keeps the stored author and time, so a repeated call does not change which override
// wins. An override that differs only in its reason, or in the order of its flags, keeps the time.
//
// After an error nothing has changed. It is an [*OverrideError] or [ErrTooManyOverrides].
func (l *Limiter) SetOverrides(ctx context.Context, by string, list ...Override) (OverridesSet, error) {
	return l.customers.SetOverrides(ctx, by, list...)
}

// CheckOverrides returns what [Limiter.SetOverrides] would return now, and changes nothing.
func (l *Limiter) CheckOverrides(ctx context.Context, list ...Override) (OverridesSet, error) {
	return l.customers.CheckOverrides(ctx, list...)
}

// PreviewOverrides returns what [Limiter.SetOverrides] would do to customers now, and changes nothing. An error is an
// [*OverrideError].
func (l *Limiter) PreviewOverrides(ctx context.Context, list ...Override) (*preview.Effect, error) {
	return l.customers.PreviewOverrides(ctx, list...)
}

// RemoveOverride removes an override on all nodes, and reports whether this node had it. The removal also works if this node does
// not know of the override yet. The error is a [*policy.FieldError], or one of [Limiter.SetOverrides].
func (l *Limiter) RemoveOverride(ctx context.Context, by string, s Subject, name string) (wasSet bool, _ cluster.Written, _ error) {
	return l.customers.RemoveOverride(ctx, by, s, name)
}

// Overrides returns the overrides of a subject that have not ended, the latest last.
func (l *Limiter) Overrides(s Subject) []Override { return l.customers.Overrides(s) }

// OverridesAfter yields [Limiter.Overrides] for each subject after s, ordered by param and value. The zero
// Subject precedes all others.
func (l *Limiter) OverridesAfter(s Subject) iter.Seq2[Subject, []Override] {
	return l.customers.OverridesAfter(s)
}

// BlockedParams returns the overrides in force that block a param's value, ordered by subject.
func (l *Limiter) BlockedParams() []Override { return l.customers.BlockedParams() }

// InertParts returns a function that says which parts of an override have no effect under the policy in
// force now, and why. The function is not safe for concurrent use.
func (l *Limiter) InertParts() func(*Override) []*policy.FieldError {
	return customers.InertParts(l.Policy())
}

// Counts.

type (
	// Usage is the count of one customer in one bucket.
	Usage = customers.Usage
	// UsageQuery selects counts of reported buckets. The zero query selects all running periods.
	UsageQuery = customers.UsageQuery
	// UsageList has counts, the fullest first. Read them with its methods Len and At.
	UsageList = customers.UsageList
	// Standing describes one limit of a customer, as far as weir knows it.
	Standing = customers.Standing
	// Source says where the limit of a [Standing] comes from.
	Source = customers.Source
	// SourcePart identifies an override in a [Source].
	SourcePart = customers.SourcePart
	// Question has the Subjects and the IP of a customer's requests, and optionally a single Bucket of interest.
	Question = customers.Question
	// Findings have a customer's Limits, how many more are Omitted, and the buckets that remain Unexamined.
	Findings = customers.Findings
)

// Usage lists the counts of reported buckets. It reads each count from its holder. The error is a
// [*policy.FieldError] or that of the context, or it wraps [policy.ErrUnavailable].
func (l *Limiter) Usage(ctx context.Context, q UsageQuery) (*UsageList, error) {
	return l.customers.Usage(ctx, q)
}

// Standings returns up to 200 limits of a customer, the fullest first. These are the limits whose key consists of some of the
// subjects, the reported limits whose key contains all of them, and shared limits that refuse. It leaves out an unused limit if
// the policy has many, or if it belongs to another credential than the first. The error is a [*policy.FieldError] or that of the
// context.
func (l *Limiter) Standings(ctx context.Context, subjects ...Subject) ([]Standing, error) {
	return l.customers.Standings(ctx, subjects)
}

// Examine is [Limiter.Standings] for a question that may also name an address or a bucket. The findings also list the omissions.
func (l *Limiter) Examine(ctx context.Context, q Question) (Findings, error) {
	return l.customers.Examine(ctx, q)
}

// Customers returns up to limit subjects whose value contains the text, whatever its letter case. It knows the subjects that have
// an override, or a name in a reported bucket. Values that equal the text come first.
func (l *Limiter) Customers(text string, limit int) []Subject {
	return l.customers.Customers(text, limit)
}

// NamesAreFull reports whether weir has stopped storing the names of new customers, so that lists of usage lack them. The bound
// is [engine.MaxNames]. It is lower on a node with a lower capacity for buckets, or with long names.
func (l *Limiter) NamesAreFull() bool { return l.engine.NamesAreFull() }

// UsageGaps returns the buckets whose lists of usage lack customers or units, because there was no capacity for them. It
// looks at the running periods, or at the previous ones.
func (l *Limiter) UsageGaps(previous bool) []string { return l.engine.Gaps(previous) }

// DismissUsageGaps makes all nodes forget these gaps, and returns the number of their periods.
func (l *Limiter) DismissUsageGaps(ctx context.Context) (int, error) {
	return l.engine.DismissGaps(ctx)
}
