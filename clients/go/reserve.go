package weir

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
)

// Reserve takes an estimate for a request whose cost is known only afterwards. If the decision
// allows the request, do the work and call [Reservation.Settle].
//
// Reserve sets the request's Action, Cost and Mode; a refused reservation spends nothing. An
// estimate of 0 reserves one unit, because even a bucket in debt allows a cost of 0. Reserve
// fails as [Client.Decide] does. The reservation is never nil.
func (c *Client) Reserve(ctx context.Context, request Request, estimate int) (Decision, *Reservation, error) {
	estimate = cmp.Or(estimate, 1)
	request = request.clone() // Settle must send the same params, flags and limits
	request.Action, request.Cost, request.Mode = Take, &estimate, All
	d, err := c.Decide(ctx, request)
	r := &Reservation{estimate: estimate, allowed: d.Allowed, degraded: d.Degraded, away: d.Away}
	r.send = func(ctx context.Context, action Action, cost int) error {
		request.Action, request.Cost, request.Mode = action, &cost, ""
		_, err := c.Decide(ctx, request)
		return err
	}
	return d, r, err
}

// ReserveChecks is like [Client.Reserve] for limits that are not in the policy. Checks without
// a Cost take the estimate and are settled. The others take their Cost and are not settled, so
// a check with a Cost of 1 counts requests.
func (c *Client) ReserveChecks(ctx context.Context, estimate int, checks ...Check) (Checked, *Reservation, error) {
	estimate = cmp.Or(estimate, 1)
	result, err := c.Check(ctx, All, withCost(checks, estimate)...)
	estimated := slices.DeleteFunc(slices.Clone(checks), func(c Check) bool { return c.Cost != nil })
	r := &Reservation{estimate: estimate, allowed: result.Allowed, degraded: result.Degraded, away: result.Away}
	r.send = func(ctx context.Context, action Action, cost int) error {
		if len(estimated) == 0 {
			return nil
		}
		_, err := c.check(ctx, action, "", withCost(estimated, cost))
		return err
	}
	return result, r, err
}

// withCost returns a copy of the checks in which cost replaces each missing Cost.
func withCost(checks []Check, cost int) []Check {
	checks = slices.Clone(checks)
	for i := range checks {
		checks[i].Cost = cmp.Or(checks[i].Cost, &cost)
	}
	return checks
}

// Reservation is an estimate that waits for the real cost. It holds no resources: if it is
// never settled, the estimate stays spent and drains like any other units.
type Reservation struct {
	estimate                int
	allowed, degraded, away bool // of the answer to the take
	send                    func(ctx context.Context, action Action, cost int) error
	settled                 atomic.Bool
}

// Settle charges or refunds the difference between the units used and the estimate. It does so
// even if ctx has ended, so that a caller who disconnects still pays. [Config.Timeout] applies.
//
// Settle does nothing if the reservation was not allowed or Settle has run before. That includes
// a run that returned ErrAway, because a node may have processed its call.
//
// If the reservation was Away, Settle charges all units used. If it was only Degraded, weir may
// not have counted the estimate, so Settle charges an excess but refunds nothing.
func (r *Reservation) Settle(ctx context.Context, used int) error {
	if used < 0 {
		return fmt.Errorf("weir: cannot settle %d units; the number must not be negative", used)
	}
	if !r.allowed || r.settled.Swap(true) {
		return nil
	}
	taken := r.estimate
	if r.away {
		taken = 0
	}
	ctx = context.WithoutCancel(ctx)
	switch {
	case used > taken:
		return r.send(ctx, Charge, used-taken)
	case used < taken && !r.degraded:
		return r.send(ctx, Refund, taken-used)
	}
	return nil
}
