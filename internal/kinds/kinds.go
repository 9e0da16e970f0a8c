// Package kinds has one row of traits for each kind of limit.
//
// A trait is a question that other packages ask: which field of a policy chooses the kind, whether it drains, whether
// it can owe. They ask the trait and never name a kind, so a new kind works with every feature whose trait it has.
//
// A new kind needs:
//
//  1. a constant at the end of the enumeration in package leaky, and a row at the end of the table here;
//  2. its arithmetic, in package leaky if one word holds its state, or else in package shard;
//  3. a field in fields.go and in policy.Limit, if policies can choose it;
//  4. a step in docs/releases.md, because the latest release cannot decide it;
//  5. its rules in the model, and its column in the table of docs/concepts.md. Their tests fail until then.
package kinds

import (
	"math"
	"time"
)

// Highest limits. Package leaky exports them.
const (
	MaxRate  = 1_000_000_000  // of a kind that drains, with at least a microsecond for each unit
	MaxTicks = 999            // that the last three digits of an instant can count
	MaxTally = 50_000_000_000 // of a kind that Counts
	MaxSlots = 1000
)

// Traits describe a kind. The zero value is that of an unknown kind.
type Traits struct {
	Number uint8  // its leaky.Kind, which frames and keys hold
	Name   string // in messages and admin answers

	Field    Fields // that chooses it in a policy or a check; none if only the rules of operations have the kind
	Options  Fields // that it accepts beside that one
	MinLimit int64
	MaxLimit int64

	// How it counts. At most one of the first three holds.

	Drains   bool // units return one by one, at an even pace. Only such a bucket can have a burst, or line requests up
	Counts   bool // it keeps a number of units that does not depend on the limit, and copies add up
	Tickets  bool // a request occupies one slot under its ticket, until it releases it
	Calendar bool // it Counts until an instant of the calendar, with a fingerprint for each period
	Cells    int  // it Counts from its requests on, in so many shares of its window; 0 if it does not

	// What actions do.

	DebtWindows    int64         // it Drains, and a charge can fill it beyond its limit by so many windows,
	MinDebt        time.Duration // or by this long if that is more
	Metered        bool          // a bucket of this kind counts the cost of requests, even if its policy does not say so
	NoRefund       bool          // a refund cannot undo a take
	CountsLater    bool          // a take only peeks, but needs room for the count that a further call stores
	CachesRefusals bool          // units seldom return early, so other nodes may repeat a refusal for a moment

	// What becomes of the units if the window changes. Without either trait the bucket begins anew.

	Carries bool          // the spent share moves to the bucket with the new window
	RunsOn  bool          // they stay, because the key has no window
	KeyMark time.Duration // stands in its place, and keeps the kinds that RunsOn apart
}

const (
	rateOptions   = Counts | Burst | Wait | Pause
	periodOptions = Counts | Zone | Starts | Report | Notify
)

// table is in the order of the enumeration leaky.Kind.
var table = [...]Traits{
	{
		Number: 0, Name: "bucket", Field: Window, Options: rateOptions, MaxLimit: MaxRate,
		Drains: true, CachesRefusals: true, Carries: true,
	},
	{Number: 1, Name: "quota", MaxLimit: MaxTicks, Carries: true},
	{Number: 2, Name: "lockout", MinLimit: 1, MaxLimit: MaxTicks, NoRefund: true, CountsLater: true, Carries: true},
	{Number: 3, Name: "cooldown", MinLimit: 1, MaxLimit: 1, Carries: true},
	{Number: 4, Name: "cooldown_start", MinLimit: 1, MaxLimit: 1, NoRefund: true, CountsLater: true, Carries: true},
	{
		Number: 5, Name: "meter", Field: Window, Options: rateOptions, MaxLimit: MaxRate,
		Drains: true, DebtWindows: 10, MinDebt: time.Hour, Metered: true, Carries: true,
	},
	{
		Number: 6, Name: "short_meter", Field: Window, Options: rateOptions, MaxLimit: math.MaxUint32,
		Drains: true, DebtWindows: 1, Carries: true,
	},
	{
		Number: 7, Name: "period", Field: Period, Options: periodOptions, MaxLimit: MaxTally,
		Counts: true, Calendar: true,
	},
	{
		Number: 8, Name: "slots", Field: Hold, MaxLimit: MaxSlots,
		Tickets: true, RunsOn: true,
	},
	{
		Number: 9, Name: "fixed", Field: Fixed, Options: Counts | EndsIn, MaxLimit: MaxTally,
		Counts: true, Cells: 1, RunsOn: true, KeyMark: 1,
	},
	{
		Number: 10, Name: "rolling", Field: Rolling, Options: Counts, MaxLimit: MaxTally,
		Counts: true, Cells: 20,
	},
}

var unknown Traits

// Of returns the traits of a leaky.Kind. The caller must not change them.
func Of[K ~uint8](kind K) *Traits {
	if int(kind) >= len(table) {
		return &unknown
	}
	return &table[kind]
}

// All returns the traits of all kinds.
func All() []*Traits {
	all := make([]*Traits, len(table))
	for i := range table {
		all[i] = &table[i]
	}
	return all
}

// Label returns the kind's name for operators, to whom all kinds that drain are a window.
func (t *Traits) Label() string {
	if t.Drains {
		return t.Field.String()
	}
	return t.Name
}

// Labelled returns the traits of the first kind with that label.
func Labelled(label string) *Traits {
	for i := range table {
		if table[i].Label() == label {
			return &table[i]
		}
	}
	return &unknown
}

// Owes reports whether the kind drains, and can hold more than its limit.
func (t *Traits) Owes() bool { return t.DebtWindows > 0 }

// Absolute reports whether a bucket knows its used units whatever its limit is. Remaining units are then negative
// beyond the limit. The other kinds keep a share of the limit.
func (t *Traits) Absolute() bool { return t.Counts || t.Tickets }

// Exclusive reports whether a bucket takes several words, so that a decision needs the partition to itself.
func (t *Traits) Exclusive() bool { return t.Tickets || t.Cells > 0 }

// OneTally reports whether the word at the check's fingerprint has the whole count.
func (t *Traits) OneTally() bool { return t.Counts && t.Cells <= 1 }

// KeyWindow returns what a bucket's key has for its window.
func (t *Traits) KeyWindow(window time.Duration) time.Duration {
	if t.RunsOn {
		return t.KeyMark
	}
	return window
}
