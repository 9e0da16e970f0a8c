package cluster

import (
	"context"

	"weir/internal/query"
	"weir/ring"
)

// forgetQuery asks a node to forget the member that it names. The answer is the constant forgotten, or empty.
var forgetQuery = query.New("forget", query.Text, query.Text)

// Forget removes a failed or awaited member from the lists of all members, and reports whether any of them had
// it. unreached is the number of living members that did not answer.
func (c *Cluster) Forget(ctx context.Context, name string) (found bool, unreached int) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	found = c.forget(name)
	answers, silent := forgetQuery.AskAll(ctx, c, name)
	for _, answer := range answers {
		found = found || answer == forgotten
	}
	// Wait for the new View, so that this node's own answers no longer show the member.
	_ = c.Await(ctx, func(v *ring.View) bool {
		m, listed := v.Member(name)
		return !listed || m.State != ring.Failed
	})
	return found, len(silent)
}

// forget removes a failed or awaited member on this node, and reports whether there was one.
func (c *Cluster) forget(name string) (found bool) {
	failed := c.config.Members.Forget(name)
	awaited := c.roster.Forget(name)
	return failed || awaited
}

// forgotten is the answer of a node that has forgotten a member.
const forgotten = "forgotten"

func (c *Cluster) answerForget(_ context.Context, name string) (string, error) {
	if !c.forget(name) {
		return "", nil
	}
	c.config.Log.Info("a failed node is forgotten, as an operator asked another node", "node", name)
	return forgotten, nil
}
