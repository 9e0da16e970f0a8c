package txn

import (
	"time"

	"weir/leaky"
)

// withheld is the difference between a penalized count as callers see it, and as it is stored.
type withheld struct {
	units int64         // units is what remains in the count, although callers see 0.
	time  time.Duration // time is how long the penalty lasts after the count is empty.
}

// withhold changes the outcome of a check whose penalty is running, so that it shows no remaining units until the caller may come
// back.
func (o *Outcome) withhold(action leaky.Action) {
	if waitsForTurn := o.Allowed && !o.ShadowRefused && !action.Adjusts(); waitsForTurn || o.RetryAfter == 0 {
		return
	}
	o.withheld = withheld{o.Remaining, max(o.RetryAfter-o.ResetAfter, 0)}
	o.Remaining = 0
	o.ResetAfter += o.withheld.time
}

// Counted returns Remaining and ResetAfter as the count has them, without the effect of a penalty.
func (o *Outcome) Counted() (remaining int64, resetAfter time.Duration) {
	return o.Remaining + o.withheld.units, o.ResetAfter - o.withheld.time
}

// Recount adds units, which may be negative, to the used units in the outcome of a period with a penalty.
func (o *Outcome) Recount(units int64) {
	o.setRemaining(o.Remaining + o.withheld.units - o.Excess - units)
	if o.RetryAfter > 0 {
		o.withheld.units = o.Remaining
		o.Remaining = 0
	}
}

// setAttempt sets whether peeks at the transaction's checks may start penalties, as their takes would.
func (t *Txn) setAttempt(attempt bool) {
	for i := range t.Checks {
		t.Checks[i].Attempt = attempt && t.Checks[i].Penalty != nil
	}
}
