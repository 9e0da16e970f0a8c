package leaky

import (
	"fmt"
	"math"
	"time"
)

// Kind says how a bucket counts. Frames and keys hold its number.
//
// Other packages ask a kind's [Traits], and never name a kind, so a new one works with every feature whose trait it has. It needs:
//
//  1. a constant at the end of this enumeration, and a row at the end of the table below;
//  2. its arithmetic, in this package if one word holds its state, or else in package shard;
//  3. a field in fields.go, and its spelling in policy.Limit, policy/file, policy/fastjson and the clients, if users can choose it;
//  4. a step in docs/releases.md, because the latest release cannot decide it;
//  5. its rules in the model, and its column in the table of docs/concepts.md. Their tests fail until then.
type Kind uint8

const (
	// Bucket drains continuously: limit units per window.
	Bucket Kind = iota
	// Quota admits limit units in all. The window begins with the first unit, and
	// nothing is refilled before it ends.
	Quota
	// Lockout counts failures. After limit failures it refuses until the window has
	// passed since the latest one. Then it forgets them all.
	Lockout
	// Cooldown admits one unit per window: a Bucket whose limit is 1.
	Cooldown
	// CooldownStart starts or extends a Cooldown that has the same key. It admits every
	// unit, and the wait then ends no earlier than a window from now. Its limit is 1.
	CooldownStart
	// Meter is a Bucket that can owe: [Rule.Charge] fills it beyond its limit, by up to ten
	// windows or one hour, whichever is longer.
	Meter
	// ShortMeter is a Meter that owes at most one window, for callers whose refused requests are
	// charged, too. It accepts every limit of 32 bits. If that makes the interval shorter than
	// MinInterval, the interval is rounded up, so the bucket drains too slowly rather than too fast.
	ShortMeter
	// Period counts units until an instant of the calendar, see [Check.InPeriod]. Nothing drains, and
	// the count does not depend on the limit. Its window is the nominal length of a period.
	Period
	// Slots admits limit requests at a time. Each occupies a slot under its [Check].Ticket, until a
	// [Release] or for one window.
	Slots
	// Fixed admits limit units from its first request on, and all of them return a window later. Its state takes several words,
	// so package shard implements it.
	Fixed
	// Rolling is a sliding window: it admits at most limit units in any window. The units of each twentieth of the window return
	// together, a window after the last of them was spent.
	Rolling
)

// String returns the kind's name as policies spell it.
func (k Kind) String() string {
	if name := k.Traits().Name; name != "" {
		return name
	}
	return fmt.Sprintf("Kind(%d)", uint8(k))
}

// Traits describe a kind. The zero value is that of an unknown kind.
type Traits struct {
	Kind Kind
	// Name is how messages and admin answers spell the kind.
	Name string

	// Field is the setting, such as window or period, whose presence chooses the kind in a policy or a check. It is empty if only
	// the rules of operations have the kind.
	Field Fields
	// Options has the further settings, such as burst, that the kind accepts beside Field.
	Options Fields
	// MinLimit and MaxLimit are the lowest and the highest limit that [NewRule] accepts for the kind.
	MinLimit int64
	MaxLimit int64

	// The next fields say how the kind counts. At most one of Drains, Counts and Tickets is true.

	// Drains says that units return one by one, at an even pace. Only such a bucket can have a burst, or delay requests.
	Drains bool
	// Counts says that the kind keeps a number of units that does not depend on the limit, and that copies of it add up.
	Counts bool
	// Tickets says that a request occupies one slot under its ticket, until it releases the slot.
	Tickets bool
	// Calendar says that the kind Counts until an instant of the calendar, with a fingerprint for each period.
	Calendar bool
	// Cells is the number of parts into which Fixed and Rolling divide their window. The units of one part return together. Cells
	// is 0 for all other kinds.
	Cells int

	// The next fields say what actions do.

	// DebtWindows is the greatest debt of a bucket that drains, in windows. It is 0 if the kind cannot owe.
	DebtWindows int64
	// MinDebt replaces DebtWindows as the greatest debt if it is the longer time.
	MinDebt time.Duration
	// Metered says that a bucket of this kind counts the cost that each request states, instead of one unit for each request,
	// even if its policy does not say so.
	Metered bool
	// NoRefund says that a refund cannot undo a take.
	NoRefund bool
	// CountsLater says that a request only peeks at the count, and that a further call stores the units. Such a peek needs capacity
	// for the count even with [Check].PeekOnly.
	CountsLater bool
	// CachesRefusals says that units seldom return early, so that other nodes may repeat a refusal for a moment.
	CachesRefusals bool

	// The next fields say what becomes of the units if the window changes. Without Carries or RunsOn, the bucket starts empty.

	// Carries says that the spent share moves to the bucket with the new window.
	Carries bool
	// RunsOn says that the units stay where they are, because the window is no part of the key.
	RunsOn bool
	// WindowInKey is the constant that a kind with RunsOn has in its keys instead of the window. It keeps the keys of those kinds
	// apart.
	WindowInKey time.Duration
}

const (
	rateOptions   = FieldCounts | FieldBurst | FieldWait | FieldPause
	periodOptions = FieldCounts | FieldZone | FieldStarts | FieldReport | FieldNotify
)

// kinds has the traits of each kind, in the order of the enumeration.
var kinds = [...]Traits{
	{
		Kind: Bucket, Name: "bucket", Field: FieldWindow, Options: rateOptions, MaxLimit: MaxLimit,
		Drains: true, CachesRefusals: true, Carries: true,
	},
	{Kind: Quota, Name: "quota", MaxLimit: MaxCount, Carries: true},
	{Kind: Lockout, Name: "lockout", MinLimit: 1, MaxLimit: MaxCount, NoRefund: true, CountsLater: true, Carries: true},
	{Kind: Cooldown, Name: "cooldown", MinLimit: 1, MaxLimit: 1, Carries: true},
	{Kind: CooldownStart, Name: "cooldown_start", MinLimit: 1, MaxLimit: 1, NoRefund: true, CountsLater: true, Carries: true},
	{
		Kind: Meter, Name: "meter", Field: FieldWindow, Options: rateOptions, MaxLimit: MaxLimit,
		Drains: true, DebtWindows: 10, MinDebt: time.Hour, Metered: true, Carries: true,
	},
	{
		Kind: ShortMeter, Name: "short_meter", Field: FieldWindow, Options: rateOptions, MaxLimit: math.MaxUint32,
		Drains: true, DebtWindows: 1, Carries: true,
	},
	{
		Kind: Period, Name: "period", Field: FieldPeriod, Options: periodOptions, MaxLimit: MaxPeriodLimit,
		Counts: true, Calendar: true,
	},
	{
		Kind: Slots, Name: "slots", Field: FieldHold, MaxLimit: MaxSlots,
		Tickets: true, RunsOn: true,
	},
	{
		Kind: Fixed, Name: "fixed", Field: FieldFixed, Options: FieldCounts | FieldEndsIn, MaxLimit: MaxPeriodLimit,
		Counts: true, Cells: 1, RunsOn: true, WindowInKey: 1,
	},
	{
		Kind: Rolling, Name: "rolling", Field: FieldRolling, Options: FieldCounts, MaxLimit: MaxPeriodLimit,
		Counts: true, Cells: 20,
	},
}

var unknownKind Traits

// Traits returns the properties of the kind. The caller must not change them.
func (k Kind) Traits() *Traits {
	if int(k) >= len(kinds) {
		return &unknownKind
	}
	return &kinds[k]
}

// Label returns the kind's name for operators. All kinds that drain have the label "window".
func (t *Traits) Label() string {
	if t.Drains {
		return t.Field.String()
	}
	return t.Name
}

// KindLabelled returns the traits of the first kind with that label.
func KindLabelled(label string) *Traits {
	for i := range kinds {
		if kinds[i].Label() == label {
			return &kinds[i]
		}
	}
	return &unknownKind
}

// Owes reports whether the kind drains, and can hold more than its limit.
func (t *Traits) Owes() bool { return t.DebtWindows > 0 }

// Absolute reports whether the kind stores a number of used units that does not depend on the limit. Remaining units are then
// negative beyond the limit. The other kinds store a share of the limit.
func (t *Traits) Absolute() bool { return t.Counts || t.Tickets }

// Exclusive reports whether a bucket takes several words, so that a decision needs the partition to itself.
func (t *Traits) Exclusive() bool { return t.Tickets || t.Cells > 0 }

// OneTally reports whether the whole count is a single tally, which is the word at the check's fingerprint.
func (t *Traits) OneTally() bool { return t.Counts && t.Cells <= 1 }

// KeyWindow returns the value that stands for the window in a bucket's key.
func (t *Traits) KeyWindow(window time.Duration) time.Duration {
	if t.RunsOn {
		return t.WindowInKey
	}
	return window
}
