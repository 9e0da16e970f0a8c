package txn

import (
	"context"

	"weir/leaky"
)

func isSlots(c *leaky.Check) bool { return c.Rule.Traits().Tickets }

// releaseSlots frees the slots that the checks of a group have taken before another one refused.
func releaseSlots(in Counts, checks []leaky.Check, results []leaky.Result, at int64) {
	for i := range checks {
		if check := &checks[i]; isSlots(check) && check.Refundable(results[i]) {
			results[i] = in.Apply(leaky.Release, check, at)
		}
	}
}

// releaseRefused frees the slots that refused takes may still occupy. A ticket frees only its own slot,
// so this is safe even if the take has never arrived.
func (e *Executor) releaseRefused(ctx context.Context, txns []*Txn, opts Options) {
	for _, t := range txns {
		for i := 0; t.refused && i < len(t.Checks); i++ {
			if isSlots(&t.Checks[i]) && t.mayOccupy(i) {
				e.add(t, i, i+1)
			}
		}
	}
	if len(e.groups) == 0 {
		return
	}
	ctx, cancel := undoContext(ctx)
	defer cancel()
	for i, reply := range e.store.Decide(ctx, e.checks, Round{Options: opts, Action: leaky.Release, Undoes: true}) {
		g := e.groups[i]
		g.txn.Degraded = g.txn.Degraded || reply.Degraded
		if o := &g.txn.Outcomes[g.from]; o.Allowed && len(reply.Results) > 0 {
			o.setRemaining(reply.Results[0].Remaining)
			o.ResetAfter = reply.Results[0].ResetAfter
		}
	}
	e.groups, e.checks = e.groups[:0], e.checks[:0]
}

// mayOccupy reports whether a check of a refused transaction may have left a slot occupied. Without a failure, undo frees the
// slots of a TakeAll, and the store frees the slots of a group that it refuses.
func (t *Txn) mayOccupy(i int) bool {
	o := &t.Outcomes[i]
	if t.Checks[i].Queuing.KeepsPlace { // Such a check takes nothing, and a release would end its place.
		return false
	}
	if t.IsRetry {
		return true
	}
	if t.Degraded {
		return o.Cause == Unreachable || o.Allowed
	}
	return t.Action == leaky.Take && t.Checks[i].Refundable(o.Result) && !t.groupRefused(i)
}
