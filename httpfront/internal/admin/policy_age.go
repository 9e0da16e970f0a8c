package admin

import (
	"context"
	"time"

	"github.com/go-json-experiment/json"

	"weir/internal/overview"
	"weir/ring"
)

// A node knows when it has reloaded its policy. But a policy can also change by a restart, and a restart need not change
// it. So a node asks the others once, when it has joined. No disk has the answer.

// policyAgeSubject is the subject of that query.
const policyAgeSubject = "policy age"

// policyAge says since when the policy with a hash is in force.
type policyAge struct {
	Hash string `json:"hash"`
	overview.PolicyAge
}

func (a *Admin) startPolicyAge() {
	a.firstPolicy.Store(&policyAge{a.Limiter.Policy().Hash(), overview.PolicyAge{Since: a.Now().UTC()}})
	a.Cluster.HandleQueries(policyAgeSubject, func(context.Context, string) (string, error) {
		text, err := json.Marshal(a.policyAge())
		return string(text), err
	})
}

// policyAge returns the age of the policy in force.
func (a *Admin) policyAge() *policyAge {
	if at := a.Limiter.Reloads().ChangedAt.Load(); at != 0 {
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
	var others []policyAge
	for _, text := range a.Cluster.QueryAll(ctx, policyAgeSubject, "") {
		var other policyAge
		if json.Unmarshal([]byte(text), &other) == nil {
			others = append(others, other)
		}
	}
	a.firstPolicy.Store(new(a.firstPolicy.Load().among(others)))
}

// among returns the age of a starting node's policy: that of the member that has had it longest. If the members have
// only other policies, the start has changed it.
func (own policyAge) among(others []policyAge) policyAge {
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
