package txn

import (
	"context"

	"weir/leaky"
)

// takeLeadingFirst runs each transaction as two: a Take of its leading checks and, if these allow it, a TakeAll of the rest.
//
// The leading checks of all transactions run first. That admits the same transactions as running them one after another would, as
// long as no count is among the leading checks of one transaction and in the rest of another.
func (e *Executor) takeLeadingFirst(ctx context.Context, txns []*Txn, opts Options) {
	halves := make([]Txn, 2*len(txns))
	heads := make([]*Txn, len(txns))
	for i, t := range txns {
		heads[i] = &halves[2*i]
		*heads[i] = Txn{Action: leaky.Take, Checks: t.Checks[:t.Leading], Outcomes: t.Outcomes[:t.Leading]}
	}
	first := opts
	first.MoreFollows = true
	e.takeInOrder(ctx, heads, first)

	tails := make([]*Txn, 0, len(txns))
	for i, t := range txns {
		if !heads[i].refused {
			halves[2*i+1] = Txn{Action: leaky.TakeAll, Checks: t.Checks[t.Leading:], Outcomes: t.Outcomes[t.Leading:]}
			tails = append(tails, &halves[2*i+1])
		}
	}
	e.takeAll(ctx, tails, opts)

	for i, t := range txns {
		t.refused = heads[i].refused || halves[2*i+1].refused
		heads[i].refused = t.refused // releaseRefused must also free the slots of the leading checks.
	}
	e.releaseRefused(ctx, append(tails, heads...), opts)
	for i, t := range txns {
		t.Degraded = heads[i].Degraded || halves[2*i+1].Degraded
		for n := range t.Leading {
			t.Outcomes[n].Leads = true
		}
	}
}
