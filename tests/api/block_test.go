package api

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// operate blocks or unblocks a caller at one node, and returns when all nodes know.
func operate(c *nodetest.Cluster, node int, path, body string) {
	c.T.Helper()
	resp, err := c.HTTP.Post("http://"+c.Nodes[node].Self().Admin+path, "application/json", strings.NewReader(body))
	status, answer := nodetest.ReadAnswer(resp, err)
	if status != http.StatusOK {
		c.T.Fatalf("%s: HTTP %d %s", path, status, answer)
	}
	if strings.Contains(answer, `"unreached":0`) {
		return
	}
	nodetest.Eventually(c.T, "nodes that answered too slowly know the block", func() bool {
		for _, node := range c.Nodes {
			if len(node.Cluster().Blocks()) != len(c.Nodes[0].Cluster().Blocks()) {
				return false
			}
		}
		return true
	})
}

// Any node may receive the block, and another one its end.
func TestBlocksHoldOnEveryNode(t *testing.T) {
	t.Parallel()
	c := three(t)
	const (
		ask     = `{"route":"GET /users/@me","caller":{"account":"1","credential":"bot"},"locale":"de"}`
		refused = `{"allowed":false,"reason":"blocked","status":429,"headers":{"Retry-After":"5400","X-RateLimit-Scope":"user"},"body":{"code":"RATE_LIMITED",` +
			`"message":"Du hast dein Limit erreicht. Bitte versuche es später noch einmal.","global":false,"retry_after":5400},"effects":[],"degraded":false,"buckets":[]}`
	)
	for first := range c.Nodes {
		operate(c, first, "/v1/block", `{"caller":{"account":"1","credential":"bot"},"for":"1h30m"}`)
		for range c.Nodes { // each in turn
			same(t, "blocked", c.Decide(ask), refused)
		}
		operate(c, (first+1)%3, "/v1/unblock", `{"caller":{"account":"1","credential":"bot"}}`)
		for range c.Nodes {
			if a := nodetest.Parse[nodetest.Decision](t, c.Decide(ask)); !a.Allowed {
				t.Errorf("refused after the end of the block: %+v", a)
			}
		}
	}
	// Nine requests were allowed. The blocked ones spent nothing.
	same(t, "spent", strings.Fields(c.Left(ask))[0], "global=41")
}

// A block survives the death of the node that received it, and a restart of all nodes.
func TestBlocksOutliveNodes(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "snapshot")
	save := func(c *daemon.Config) { c.Snapshot = file }
	fail := func(c *daemon.Config) { c.FailAfter = time.Second }
	clock := testclock.New()
	c := nodetest.Start(t, 2, nodetest.DefaultPolicy(t), clock, fail)
	refused := func(what string, by *nodetest.Cluster, wait string) {
		t.Helper()
		for range by.Nodes {
			a := nodetest.Parse[nodetest.Decision](t, by.Decide(`{"route":"GET /users/@me","caller":{"account":"1"}}`))
			same(t, what, fmt.Sprint(a.Status, a.Headers["Retry-After"], len(a.Buckets)), "429"+wait+"0")
		}
	}
	operate(c, 0, "/v1/block", `{"caller":{"account":"1"},"for":"1h"}`)
	if err := c.Nodes[0].Kill(); err != nil {
		t.Fatal(err)
	}
	c.Nodes = c.Nodes[1:]
	refused("the node that received the block is dead", c, "3600")
	joined := c.Add(save)
	nodetest.Eventually(t, "the node that joins knows the block", func() bool { return len(joined.Cluster().Blocks()) == 1 })
	refused("another has joined", c, "3600")

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var closing sync.WaitGroup
	for _, node := range c.Nodes {
		closing.Go(func() {
			if err := node.Close(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	closing.Wait()
	clock.Advance(10 * time.Minute)
	refused("after all were stopped", nodetest.Start(t, 1, nodetest.DefaultPolicy(t), clock, save), "3000")
}
