package limiter

// This file has the names whose code lies in the packages engine and customers.

import (
	"context"
	"iter"
	"time"

	"weir/cluster"
	"weir/internal/records/bounds"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/limiter/customers"
	"weir/limiter/customers/preview"
	"weir/limiter/engine"
	"weir/policy"
)

// The policy in force.

type (
	// Outcomes counts the results of one bucket in the atomic fields Allowed, Refused and ShadowRefused.
	Outcomes = engine.Outcomes
	// Reloads counts the attempts to change the policy in the atomic fields Applied and Refused.
	Reloads = engine.Reloads
	// PolicyEdit tells operators what an edit of the policy does to the counts of a bucket.
	PolicyEdit = engine.PolicyEdit
	// Reason says why a request is refused.
	Reason = engine.Reason
)

const (
	Refilled  = engine.Refilled  // the bucket begins anew
	Kept      = engine.Kept      // the running period keeps its counts under a new calendar
	Overruled = engine.Overruled // the bucket counts by the calendar of other nodes
)

// Policy returns the policy in force.
func (l *Limiter) Policy() *policy.Policy { return l.engine.Policy() }

// SetPolicy decides every later request by the policy. Units that are spent stay spent, see
// [policy.Policy.After]. Only one goroutine may call it at a time.
//
// If the policy has periods, SetPolicy first asks the other nodes for their calendars, and afterwards
// tells them of an edit. It waits up to a second for each.
func (l *Limiter) SetPolicy(p *policy.Policy) { l.engine.SetPolicy(p) }

// Reloads returns the counters of attempts to change the policy.
func (l *Limiter) Reloads() *Reloads { return &l.engine.Reloads }

// PolicyEdits returns the edits of the last hour, the oldest first. Of those about the calendar of a bucket it
// returns only the latest.
func (l *Limiter) PolicyEdits() []PolicyEdit { return l.engine.Edits() }

// EachOutcome calls f with the counters of each bucket and each rule of an operation or domain.
// isShadow is true for a limit that the policy does not enforce.
func (l *Limiter) EachOutcome(f func(name string, isShadow bool, o *Outcomes)) {
	l.engine.InForce().EachOutcome(f)
}

// ServeCalendars makes the cluster answer other nodes' queries about calendars and restores. Call it before the
// cluster is opened.
func (l *Limiter) ServeCalendars() {
	l.engine.ServeCalendars()
	l.customers.ServeRestores()
}

// ServeNames makes the cluster answer other nodes' proposals of periods. Call it before the cluster is opened.
func (l *Limiter) ServeNames() { l.engine.ServeNames() }

// LearnCalendars asks the other nodes how calendars were edited, and makes the edits that this node's
// policy brings along. Call it once, after the node has joined and before it decides.
func (l *Limiter) LearnCalendars(ctx context.Context) { l.engine.LearnCalendars(ctx) }

// CompareCalendars catches up with edits that this node or another one has missed. Call it every few seconds.
func (l *Limiter) CompareCalendars(ctx context.Context) { l.engine.CompareCalendars(ctx) }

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

// OverrideOf converts the JSON of an override, whose duration begins now. It checks only the form.
// An error is of type *[policy.FieldError].
func OverrideOf(j *override.JSON, now time.Time) (Override, error) {
	return customers.OverrideOf(j, now)
}

// OverrideChecker returns a function that checks an override without a node. The function returns the parts that have no
// effect under the policy, or a [*policy.FieldError] if the override is invalid. It accepts an end in the past.
func OverrideChecker(p *policy.Policy) func(*Override) (inert []*policy.FieldError, _ error) {
	return customers.OverrideChecker(p)
}

// SetOverrides adds overrides on all nodes, or replaces those with the same subject and name. by is the
// author of those that name none, and the limiter sets their time. An override that equals the one it
// replaces keeps that one's author and time, so a repeated call does not change which override wins. One that
// differs only in its reason, or in the order of its flags, keeps the time.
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

// RemoveOverride removes an override on all nodes, and reports whether this node had it. It also removes one
// that this node does not know of yet. The error is a [*policy.FieldError], or one of [Limiter.SetOverrides].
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

// Effects returns what weir's own fronts ask about the effects of changes on customers.
func (l *Limiter) Effects() *preview.Previewer { return l.customers.Previewer }

// History returns the changes that operators have made to customers, who are named by [Limiter.SubjectHash].
func (l *Limiter) History() *history.Log { return l.customers.History }

// Counts.

type (
	// Usage is the count of one customer in one bucket.
	Usage = customers.Usage
	// UsageQuery selects counts of reported buckets. The zero query selects all running periods.
	UsageQuery = customers.UsageQuery
	// UsageList has counts, the fullest first. Read them with its methods Len and At.
	UsageList = customers.UsageList
	// UsagePosition is a place in a [UsageList]. It also has a meaning in a later list.
	UsagePosition = customers.UsagePosition
	// Standing describes one limit of a customer, as far as weir knows it.
	Standing = customers.Standing
	// Source says where the limit of a [Standing] comes from.
	Source = customers.Source
	// SourcePart identifies an override in a [Source].
	SourcePart = customers.SourcePart
	// Question has the Subjects and the IP of a customer's requests, and optionally the one Bucket of interest.
	Question = customers.Question
	// Findings have a customer's Limits, how many more are Omitted, and the buckets that remain Unexamined.
	Findings = customers.Findings
)

// Usage lists the counts of reported buckets. It reads each count from its holder. The error is a
// [*policy.FieldError] or that of the context.
func (l *Limiter) Usage(ctx context.Context, q UsageQuery) (*UsageList, error) {
	return l.customers.Usage(ctx, q)
}

// Standings returns the limits of a customer, the fullest first and at most 200: those whose key consists of some of the
// subjects, the reported ones whose key contains all, and shared ones that refuse. Of many limits, and of other credentials than the first, it leaves
// out unused ones. The error is a [*policy.FieldError] or that of the context.
func (l *Limiter) Standings(ctx context.Context, subjects ...Subject) ([]Standing, error) {
	return l.customers.Standings(ctx, subjects)
}

// Examine is [Limiter.Standings] for a question that may also name an address or a bucket. It says what it has left out.
func (l *Limiter) Examine(ctx context.Context, q Question) (Findings, error) {
	return l.customers.Examine(ctx, q)
}

// Customers returns up to limit subjects whose value contains the text, whatever its letter case: those with a name or an
// override. Values that equal the text come first.
func (l *Limiter) Customers(text string, limit int) []Subject {
	return l.customers.Customers(text, limit)
}

// NamesAreFull reports whether new customers get no names, see [MaxNames]. A node with a lower capacity for buckets
// keeps fewer, and so does one whose names are long.
func (l *Limiter) NamesAreFull() bool { return l.engine.NamesAreFull() }

// Bounds returns how full the sets are that all nodes share.
func (l *Limiter) Bounds() []bounds.Use { return l.customers.Bounds() }

// Refusals.

type (
	// Refusal describes requests that were refused for the same reason.
	Refusal = customers.Refusal
	// Search selects refusals by their Bucket, and by the Values of its key. An empty field selects all.
	Search = customers.Search
)

// Refusals returns what this node has refused in the last ten minutes, the latest first. The hash is that of
// a caller, or of an owner, which covers all credentials of an account.
func (l *Limiter) Refusals(ctx context.Context, hash uint64) []Refusal {
	return l.customers.Refusals(ctx, hash)
}

// Search is like [Limiter.Refusals], whoever the callers are.
func (l *Limiter) Search(ctx context.Context, s Search) []Refusal { return l.customers.Search(ctx, s) }

// CheckParam returns a [*policy.FieldError] if no bucket, operation or descriptor has a param in its key, so
// that a search for it can find nothing.
func (l *Limiter) CheckParam(name string) error { return l.customers.CheckParam(name) }

// ShowAccounts lets operators see the accounts of refused and busy callers from now on, instead of only their hashes.
// The node keeps them in memory for ten minutes.
func (l *Limiter) ShowAccounts() { l.customers.ShowsAccounts.Store(true) }

// RefusedAccount returns the account of a caller that this node has lately refused, or would have refused in shadow
// mode. It is empty without [Limiter.ShowAccounts].
func (l *Limiter) RefusedAccount(caller uint64) string { return l.customers.RefusedAccount(caller) }

// EraseRefusals erases what this node has refused more than ten minutes ago. Call it regularly.
func (l *Limiter) EraseRefusals() { l.customers.EraseRefusals() }

// Owner returns the hash of an account or an address, for [Limiter.Refusals].
func (l *Limiter) Owner(c *policy.Caller) uint64 { return l.customers.Owner(c) }

// Value returns the hash of a param or a descriptor's entry, for a [Search]. The key of a check is a value
// without name.
func (l *Limiter) Value(name, value string) uint64 { return l.customers.Value(name, value) }

// SubjectHash returns the hash by which the log names a subject.
func (l *Limiter) SubjectHash(s Subject) uint64 { return l.customers.SubjectHash(s) }

// CallerOf returns the caller with a hash, if its account has a name or an override. It reads all of them.
func (l *Limiter) CallerOf(hash uint64) (_ policy.Caller, known bool) {
	return l.customers.CallerOf(hash)
}
