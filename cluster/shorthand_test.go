package cluster

import (
	"context"
	"slices"

	"weir/cluster/txn"
	"weir/leaky"
)

// atHolder returns a round that leaves a group undecided if no holder answers.
func atHolder(action leaky.Action) txn.Round {
	return txn.Round{Action: action, OnUnreachable: txn.Allow}
}

// orAlone returns a round in which the asking node decides if no holder answers.
func orAlone(action leaky.Action) txn.Round {
	return txn.Round{Action: action, OnUnreachable: txn.Local}
}

// withCache returns the round with cached refusals.
func withCache(round txn.Round) txn.Round {
	round.Cached = true
	return round
}

// Decide decides a round with a new store.
func (c *Cluster) Decide(ctx context.Context, groups [][]leaky.Check, round txn.Round) []txn.Reply {
	return c.NewStore().Decide(ctx, groups, round)
}

// TakeAll takes the checks of all groups, or none of them, and reports whether it has taken
// them. If not, the results are those of a peek, so they show every count.
func (c *Cluster) TakeAll(ctx context.Context, groups [][]leaky.Check) (replies []txn.Reply, taken bool) {
	t := txn.Txn{Action: leaky.TakeAll, Checks: slices.Concat(groups...)}
	txn.NewExecutor(c.NewStore()).Run(ctx, []*txn.Txn{&t}, txn.Options{OnUnreachable: txn.Allow})
	replies, outcomes := make([]txn.Reply, len(groups)), t.Outcomes
	for i, g := range groups {
		r := &replies[i]
		for j, o := range outcomes[:len(g)] {
			r.Degraded, r.Unreached = t.Degraded, o.Cause == txn.Unreachable
			if o.Answered() && len(r.Results) == j {
				r.Results = append(r.Results, o.Result)
			}
		}
		outcomes = outcomes[len(g):]
	}
	return replies, !t.Refused()
}
