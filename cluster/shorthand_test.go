package cluster

import (
	"context"
	"slices"

	"weir/cluster/txn"
	"weir/leaky"
)

// Decide is [Cluster.DecideInto] with new memory.
func (c *Cluster) Decide(ctx context.Context, groups [][]leaky.Check, opts Options) []GroupResult {
	return c.DecideInto(ctx, new(Memory), groups, opts)
}

// TakeAll takes the checks of all groups, or none of them, and reports whether it has taken
// them. If not, the results are those of a peek, so they show every count.
func (c *Cluster) TakeAll(ctx context.Context, memory *Memory, groups [][]leaky.Check, opts Options) (results []GroupResult, taken bool) {
	t := txn.Txn{Action: leaky.TakeAll, Checks: slices.Concat(groups...)}
	txn.NewExecutor(&txnStore{cluster: c, memory: memory}).Run(ctx, []*txn.Txn{&t}, txn.Options{
		DecideAlone: opts.Unreachable == DecideAlone, FailClosed: opts.Unreachable == Refuse, MoreFollows: opts.MoreFollows,
	})
	results, outcomes := memory.reset(groups), t.Outcomes
	for i, g := range groups {
		r := &results[i]
		for j, o := range outcomes[:len(g)] {
			r.Degraded, r.Unreached = t.Degraded, o.Cause == txn.Unreachable || o.Cause == txn.DecidedAlone
			if o.Answered() && len(r.Results) == j {
				r.Results = append(r.Results, o.Result)
			}
		}
		outcomes = outcomes[len(g):]
	}
	return results, !t.Refused()
}
