package leaky

import (
	"errors"
	"fmt"
	"time"

	"weir/internal/kinds"
)

// Kind says how a bucket counts. Frames and keys hold its number. Package internal/kinds has the traits of each
// kind, and lists what a new one needs.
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
	// Fixed admits limit units from its first request on, and all of them return a window later. Package shard has
	// its words.
	Fixed
	// Rolling admits at most limit units in any span of a window. Those of a twentieth of it return together, a
	// window after the last of them was spent.
	Rolling
)

// String returns the kind's name as policies spell it.
func (k Kind) String() string {
	if name := kinds.Of(k).Name; name != "" {
		return name
	}
	return fmt.Sprintf("Kind(%d)", uint8(k))
}

// Bounds of a rule. They keep every sum of two instants inside an int64.
const (
	MinWindow   = time.Millisecond
	MaxWindow   = 366 * 24 * time.Hour
	MaxLimit    = kinds.MaxRate    // units of a bucket
	MaxCount    = tick - 1         // units of a quota, failures of a lockout
	MinInterval = time.Microsecond // shortest time in which one unit may drain

	MaxPeriodLimit = kinds.MaxTally // units of a Period

	// MaxCost is more than any bucket can hold with its debt, so a higher cost has the same
	// effect. Such costs add up without overflow.
	MaxCost = 1 << 50
)

// Errors of NewRule. The returned error wraps one of them and names the value.
var (
	ErrKind     = errors.New("unknown kind")
	ErrLimit    = errors.New("limit out of range")
	ErrWindow   = errors.New("window out of range")
	ErrInterval = errors.New("window/limit is under 1µs")
)

// Rule is a kind, a limit and a window. [NewRule] is the only way to make one, so its
// values are always within bounds. The zero Rule refuses everything.
type Rule struct {
	kind     Kind
	limit    int64
	window   int64 // ns
	interval int64 // ns: T of the package comment; not for Quota and Lockout; the window in a ban; the rest of a Period
}

// NewRule returns the rule that allows limit units per window. A limit of 0 is a ban, see
// [Rule.Bans].
func NewRule(kind Kind, limit int64, window time.Duration) (Rule, error) {
	traits := kinds.Of(kind)
	if traits.Name == "" {
		return Rule{}, fmt.Errorf("leaky: %w: %d", ErrKind, kind)
	}
	if limit < traits.MinLimit || limit > traits.MaxLimit {
		return Rule{}, fmt.Errorf("leaky: %w: %d is not between %d and %d", ErrLimit, limit, traits.MinLimit, traits.MaxLimit)
	}
	if window < MinWindow || window > MaxWindow {
		return Rule{}, fmt.Errorf("leaky: %w: %s is not between %s and %s", ErrWindow, window, MinWindow, MaxWindow)
	}
	interval := int64(window) / max(limit, 1)
	if traits.Absolute() {
		interval = int64(window)
	}
	if interval < int64(MinInterval) {
		if kind != ShortMeter {
			return Rule{}, fmt.Errorf("leaky: %w: %s for %d units", ErrInterval, window, limit)
		}
		interval = (int64(window) + limit - 1) / limit
	}
	return Rule{kind: kind, limit: limit, window: int64(window), interval: interval}, nil
}

// Kind returns how the rule counts.
func (r Rule) Kind() Kind { return r.kind }

func (r Rule) traits() *kinds.Traits { return kinds.Of(r.kind) }

// Limit returns the number of units that an empty bucket admits at once.
func (r Rule) Limit() int64 { return r.limit }

// Window returns the time over which the limit is counted.
func (r Rule) Window() time.Duration { return time.Duration(r.window) }

// Interval returns the time in which one unit drains, or the time that is left of a [Period].
func (r Rule) Interval() time.Duration { return time.Duration(r.interval) }

// Bans reports whether the limit is 0. Such a rule refuses every take, even of cost 0, and asks the
// caller to wait for one window. It never changes a word, so the count continues when the ban ends.
func (r Rule) Bans() bool { return r.limit == 0 }

// banned returns the result of a ban. The zero Rule has no window to wait for.
func (r Rule) banned() Result {
	return Result{Flags: Flags{Never: r.window == 0}, RetryAfter: r.Window(), ResetAfter: r.Window()}
}
