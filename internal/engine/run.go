package engine

import (
	"context"

	"weir/internal/txn"
	"weir/policy"
)

// Run executes transactions under the policy's on_unreachable and on_full.
func (e *Engine) Run(ctx context.Context, p *InForce, opts txn.Options, txns ...*txn.Txn) {
	opts.DecideAlone = p.OnUnreachable == policy.UnreachableDecideAlone
	opts.FailClosed = p.OnUnreachable == policy.UnreachableRefuse
	opts.RefuseFull = p.OnFull == policy.FullRefuse
	e.execute(ctx, opts, txns)
}

// RunAtHolders executes transactions whatever the policy says. A bucket whose holder does not answer stays undecided.
func (e *Engine) RunAtHolders(ctx context.Context, txns []*txn.Txn) {
	e.execute(ctx, txn.Options{}, txns)
}

func (e *Engine) execute(ctx context.Context, opts txn.Options, txns []*txn.Txn) {
	executor := e.executors.Get().(*txn.Executor)
	followShares(ctx, executor, txns, opts)
	executor.Run(ctx, txns, opts)
	e.executors.Put(executor)
}
