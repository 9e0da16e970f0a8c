package limiter

import (
	"context"
	"time"

	"weir/internal/txn"
	"weir/leaky"
)

// blockEnds returns when the block of each check's key ends, see block_for. It is zero if there is none.
func (l *Limiter) blockEnds(ctx context.Context, p *inForce, checks []leaky.Check) []time.Time {
	t := txn.Txn{Action: leaky.Peek}
	var at []int
	for i, check := range checks {
		if check.Block != nil && !check.Rule.Bans() {
			check.Cost = 0 // only a block refuses that
			t.Checks = append(t.Checks, check)
			at = append(at, i)
		}
	}
	l.run(ctx, p, txn.Options{}, &t)
	ends := make([]time.Time, len(checks))
	for n, o := range t.Outcomes {
		if o.Computed() && o.RetryAfter > 0 {
			ends[at[n]] = l.now().Add(o.RetryAfter + time.Second - 1).Truncate(time.Second).UTC()
		}
	}
	return ends
}
