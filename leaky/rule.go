package leaky

import (
	"errors"
	"fmt"
	"time"
)

// Bounds of a rule. They keep every sum of two instants inside an int64.
const (
	MinWindow = time.Millisecond
	MaxWindow = 366 * 24 * time.Hour
	// MaxLimit is the highest limit of a Bucket or a Meter.
	MaxLimit = 1_000_000_000
	// MaxCount is the highest limit of a Quota or a Lockout.
	MaxCount = tick - 1
	// MinInterval is the shortest time in which one unit may drain.
	MinInterval = time.Microsecond

	// MaxPeriodLimit is the highest limit of a kind with [Traits].Counts.
	MaxPeriodLimit = 50_000_000_000
	MaxSlots       = 1000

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
	// kind selects the algorithm by which the rule counts, such as a bucket that drains or a period of the calendar.
	kind Kind
	// limit is the number of units that an empty bucket admits. A limit of 0 is a ban, which refuses every take.
	limit int64
	// window is the time over which the limit applies. It is in nanoseconds, as is interval.
	window int64
	// interval is the time in which one unit drains, window/limit, which the package comment calls T. In a Period it is the time
	// that is left, see [Rule.EndingIn]. In a ban, and for the other kinds that are [Traits.Absolute], it equals window. Quota
	// and Lockout do not use it.
	interval int64
}

// NewRule returns the rule that allows limit units per window. A limit of 0 is a ban, see
// [Rule.Bans].
func NewRule(kind Kind, limit int64, window time.Duration) (Rule, error) {
	traits := kind.Traits()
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

// Traits returns the traits of the rule's kind.
func (r Rule) Traits() *Traits { return r.kind.Traits() }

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
	return Result{Never: r.window == 0, RetryAfter: r.Window(), ResetAfter: r.Window()}
}
