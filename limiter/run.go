package limiter

import (
	"context"

	"weir/internal/kinds"
	"weir/internal/txn"
	"weir/policy"
)

// run executes transactions under the policy's on_unreachable and on_full. Only a restore reaches
// the buckets without it.
func (l *Limiter) run(ctx context.Context, p *inForce, opts txn.Options, txns ...*txn.Txn) {
	opts.DecideAlone = p.OnUnreachable == policy.UnreachableDecideAlone
	opts.FailClosed = p.OnUnreachable == policy.UnreachableRefuse
	opts.RefuseFull = p.OnFull == policy.FullRefuse
	l.execute(ctx, opts, txns)
}

// execute is run with the caller's options in place of the policy's.
func (l *Limiter) execute(ctx context.Context, opts txn.Options, txns []*txn.Txn) {
	e := l.executors.Get().(*txn.Executor)
	followShares(ctx, e, txns, opts)
	e.Run(ctx, txns, opts)
	l.executors.Put(e)
}

// reasonOf returns why the outcome at that index refuses. It is empty for the index -1.
func reasonOf(t *txn.Txn, at int) Reason {
	switch {
	case at < 0:
		return ""
	case t.Outcomes[at].Cause == txn.Full:
		return ReasonFull
	case t.Outcomes[at].Cause == txn.Unreachable:
		return ReasonUnreachable
	case kinds.Of(t.Checks[at].Rule.Kind()).Tickets && !t.Checks[at].Rule.Bans():
		return ReasonConcurrency
	}
	return ReasonBucket
}

// upTo returns the outcomes that an answer lists: those of a take end with the refusal at that index.
func upTo(t *txn.Txn, refusal int) []txn.Outcome {
	if refusal >= 0 && t.Action.Takes() && !t.Each {
		return t.Outcomes[:refusal+1]
	}
	return t.Outcomes
}
