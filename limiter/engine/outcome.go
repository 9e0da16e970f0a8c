package engine

import (
	"time"

	"weir/cluster/txn"
	"weir/leaky"
)

// Reason says why a request is refused.
type Reason string

// ReasonBlocked is the block of an operator. All other reasons come from decisions, and package limiter has them.
const ReasonBlocked Reason = "blocked"

// Used returns the units that a bucket holds after an outcome, with its debt.
func Used(rule *leaky.Rule, o *txn.Outcome) int64 {
	remaining, _ := o.Counted()
	return rule.Limit() - remaining + Debt(rule, o)
}

// Debt returns the units that a bucket holds beyond its limit, rounded up.
func Debt(rule *leaky.Rule, o *txn.Outcome) int64 {
	remaining, resetAfter := o.Counted()
	// The units of an approximate count return late, so its ResetAfter does not show a debt.
	if o.Cause == txn.Approximated {
		return o.Excess
	}
	if remaining > 0 || resetAfter <= rule.Window() || !rule.Traits().Owes() {
		return o.Excess
	}
	return max(0, int64((resetAfter-1)/rule.Interval())+1-rule.Limit())
}

// RetryAfter returns how long a refused client should wait. No wait helps a cost above the limit. Such a client gets one window,
// or the rest of the period, so that it does not retry in a loop.
func RetryAfter(rule leaky.Rule, r leaky.Result) time.Duration {
	if r.Never && rule.Traits().Calendar {
		return r.ResetAfter
	}
	if r.Never {
		return rule.Window()
	}
	return r.RetryAfter
}
