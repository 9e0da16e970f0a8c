package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/overview"
	"weir/internal/query"
	"weir/ring"
)

// policyAgeQuery asks a member since when its policy is in force.
//
// A node knows when it has reloaded its policy. But a restart may or may not change the policy, and no file keeps the time of the
// last change. So a node asks the other members once, after it has joined.

var policyAgeQuery = query.New("policy age", query.Text, query.JSON[policyAge]())

// policyAge has the hash of a policy, and the time since which it is in force.
type policyAge struct {
	Hash string `json:"hash"`
	overview.PolicyAge
}

func (a *Admin) startPolicyAge() {
	a.firstPolicy.Store(&policyAge{a.Limiter.Policy().Hash(), overview.PolicyAge{Since: a.Now().UTC()}})
	policyAgeQuery.Handle(a.Cluster, func(context.Context, string) (policyAge, error) { return *a.policyAge(), nil })
}

// policyAge returns the age of the policy in force.
func (a *Admin) policyAge() *policyAge {
	if at := a.Engine.Reloads.ChangedAt.Load(); at != 0 {
		return &policyAge{a.Limiter.Policy().Hash(), overview.PolicyAge{Since: time.Unix(0, at).UTC(), Changed: true}}
	}
	return a.firstPolicy.Load()
}

// learnPolicyAge waits until the node is ready, and then asks the other members for the age of their policies. If none answers,
// the policy counts as in force since this node's start.
func (a *Admin) learnPolicyAge(ctx context.Context) {
	if a.Cluster.Await(ctx, func(*ring.View) bool { return a.Ready() }) != nil {
		return
	}
	a.Cluster.AwaitGreetings(ctx)
	ctx, cancel := context.WithTimeout(ctx, a.Cluster.QueryTimeout())
	defer cancel()
	others, _ := policyAgeQuery.AskAll(ctx, a.Cluster, "")
	a.firstPolicy.Store(new(a.firstPolicy.Load().reconcile(slices.Collect(maps.Values(others)))))
}

// reconcile returns the age of a starting node's policy, given the ages that the other members report. The member that has had
// the same policy longest determines it. If the members have only other policies, this node's start counts as the change.
func (own policyAge) reconcile(others []policyAge) policyAge {
	oldest := own
	for _, other := range others {
		if other.Hash != own.Hash && other.Since.Before(own.Since) {
			oldest.Changed = true
		}
	}
	for _, other := range others {
		if other.Hash == own.Hash && !other.Since.After(oldest.Since) {
			oldest = other
		}
	}
	return oldest
}
