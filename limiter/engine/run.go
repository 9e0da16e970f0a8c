package engine

import (
	"context"

	"weir/cluster/txn"
	"weir/leaky"
)

// Run executes transactions under the on_unreachable of p's namespace, and the policy's on_full.
func (e *Engine) Run(ctx context.Context, p *InForce, opts txn.Options, txns ...*txn.Txn) {
	opts.OnUnreachable = p.onUnreachable
	opts.OnFull = p.OnFull
	e.execute(ctx, opts, txns)
}

// RunAtHolders executes transactions without the policy's on_unreachable. A bucket whose holder does not answer stays undecided.
func (e *Engine) RunAtHolders(ctx context.Context, txns []*txn.Txn) {
	e.execute(ctx, txn.Options{OnUnreachable: txn.Allow}, txns)
}

// RunAtHoldersFirst is [Engine.RunAtHolders] for a caller that needs time for further transactions.
func (e *Engine) RunAtHoldersFirst(ctx context.Context, txns []*txn.Txn) {
	e.execute(ctx, txn.Options{OnUnreachable: txn.Allow, MoreFollows: true}, txns)
}

func (e *Engine) execute(ctx context.Context, opts txn.Options, txns []*txn.Txn) {
	executor := e.executors.Get().(*txn.Executor)
	chooseWindows(ctx, executor, txns, opts)
	executor.Run(ctx, txns, opts)
	e.executors.Put(executor)
}

// chooseWindows redirects each check with [leaky.Check].OtherWindows to the window that has its spent share, so that the share
// stays in the window of the customer's plan. That takes a round trip, which only such checks pay for.
func chooseWindows(ctx context.Context, e *txn.Executor, txns []*txn.Txn, opts txn.Options) {
	var unsure []*leaky.Check
	for _, t := range txns {
		for i := range t.Checks {
			if t.Checks[i].OtherWindows != nil {
				unsure = append(unsure, &t.Checks[i])
			}
		}
	}
	if len(unsure) == 0 {
		return
	}
	searches := make([]*txn.Txn, len(unsure))
	for i, c := range unsure {
		own := leaky.Check{Partition: c.Partition, Fingerprint: c.Fingerprint, Rule: c.Rule, Billed: c.Billed}
		searches[i] = &txn.Txn{Action: leaky.Peek, Checks: append([]leaky.Check{own}, *c.OtherWindows...)}
	}
	opts.MoreFollows = true
	e.Run(ctx, searches, opts)
	for i, c := range unsure {
		if found := firstInUse(searches[i]); found != nil {
			c.Fingerprint = found.Fingerprint
			c.Rule = found.Rule
			c.Former = leaky.Former{}
		}
		c.OtherWindows = nil
	}
}

// firstInUse returns the first check of a peek whose bucket is not empty, or nil.
func firstInUse(t *txn.Txn) *leaky.Check {
	for i := range t.Outcomes {
		if o := &t.Outcomes[i]; o.Computed() && o.ResetAfter > 0 {
			return &t.Checks[i]
		}
	}
	return nil
}
