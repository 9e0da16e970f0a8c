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

// A node knows when it has reloaded its policy. But a policy can also change by a restart, and a restart need not change
// it. So a node asks the others once, when it has joined. No disk has the answer.

var policyAgeQuery = query.New("policy age", query.Text, query.JSON[policyAge]())

// policyAge says since when the policy with a hash is in force.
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

// learnPolicyAge waits until the node is ready, and asks the other members. Without answers, the age is that of the node.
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

// reconcile returns the age of a starting node's policy: that of the member that has had it longest. If the members have
// only other policies, the start has changed it.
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
