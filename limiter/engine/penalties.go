package engine

import (
	"context"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
)

// PenaltyEnds returns when the penalty of each check's key ends, or the zero time if none lasts.
func (e *Engine) PenaltyEnds(ctx context.Context, p *InForce, checks []leaky.Check) []time.Time {
	ends := make([]time.Time, len(checks))
	e.readPenalties(ctx, p, checks, func(i int, end time.Time) { ends[i] = end })
	return ends
}

// readPenalties calls found with the index of each check whose penalty lasts, and with its end.
func (e *Engine) readPenalties(ctx context.Context, p *InForce, checks []leaky.Check, found func(i int, end time.Time)) {
	const needsCapacity = false // Without needsCapacity, only a penalty refuses, even on a full node.
	e.peekAtCostZero(ctx, p, checks, needsCapacity, func(i int, wait time.Duration) {
		found(i, e.Now().Add(wait+time.Second-1).Truncate(time.Second).UTC())
	})
}

// peekAtCostZero peeks at each check with block_for at a cost of 0, and calls refused with the index and the wait of each
// refusal. With needsCapacity, a node that lacks capacity for the count or its penalty can refuse, too.
func (e *Engine) peekAtCostZero(
	ctx context.Context, p *InForce, checks []leaky.Check, needsCapacity bool, refused func(int, time.Duration),
) {
	t := txn.Txn{Action: leaky.Peek}
	var at []int
	for i, check := range checks {
		if check.Penalty != nil && !check.Rule.Bans() {
			check.Cost = 0
			check.PeekOnly = !needsCapacity
			t.Checks = append(t.Checks, check)
			at = append(at, i)
		}
	}
	e.Run(ctx, p, txn.Options{}, &t)
	for n, o := range t.Outcomes {
		if o.Computed() && o.RetryAfter > 0 {
			refused(at[n], o.RetryAfter)
		}
	}
}
