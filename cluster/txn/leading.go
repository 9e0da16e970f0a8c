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
		*heads[i] = Txn{Action: leaky.Take, Checks: t.Checks[:t.Leading], Outcomes: t.Outcomes[:t.Leading], IsRetry: t.IsRetry}
	}
	first := opts
	first.MoreFollows = true
	e.takeInOrder(ctx, heads, first)

	tails := make([]*Txn, 0, len(txns))
	for i, t := range txns {
		halves[2*i+1] = Txn{Action: leaky.TakeAll, Checks: t.Checks[t.Leading:], Outcomes: t.Outcomes[t.Leading:], IsRetry: t.IsRetry}
		if !heads[i].refused {
			tails = append(tails, &halves[2*i+1])
		}
	}
	e.takeAll(ctx, tails, opts)

	both := make([]*Txn, 0, len(halves))
	for i, t := range txns {
		head, tail := heads[i], &halves[2*i+1]
		t.refused = head.refused || tail.refused
		head.refused, tail.refused = t.refused, t.refused // releaseRefused must free the slots of both halves.
		both = append(both, head, tail)
	}
	e.releaseRefused(ctx, both, opts)
	for i, t := range txns {
		t.Degraded = heads[i].Degraded || halves[2*i+1].Degraded
		for n := range t.Leading {
			t.Outcomes[n].Leads = true
		}
	}
}
