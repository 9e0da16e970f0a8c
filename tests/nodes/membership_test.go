package nodes

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// The seed of each node is the next one, and that of the last the first. The first node to start
// finds no seed.
func TestNodesStartedBeforeTheirSeedsBecomeOneCluster(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c, l := nodetest.Start(t, 0, nodetest.DefaultPolicy(t), testclock.New()), nodetest.NewLoopback(t)
	for node := range 3 {
		c.Add(func(config *daemon.Config) {
			config.Gossip, config.Join, config.JoinTimeout = l.At(node+1, 7946), []string{l.At((node+1)%3+1, 7946)}, 100*time.Millisecond
		})
	}
	nodetest.Eventually(t, "each partition has one holder, its owner", func() bool {
		held := 0
		for _, node := range c.Nodes {
			if err := node.Cluster().AwaitOwn(t.Context()); err != nil {
				t.Fatal(err)
			}
			held += node.Cluster().Replication().Held
		}
		return held == ring.Partitions
	})
	allowed := 0
	for range 9 {
		if nodetest.Parse[nodetest.Decision](t, c.Decide(`{"route":"POST /auth/forgot","caller":{"ip":"192.0.2.1"}}`)).Allowed {
			allowed++
		}
	}
	same(t, "allowed of nine, by five a minute", fmt.Sprint(allowed), "5")
}

func TestLeavingNodeLosesNoDecisionAndNoCount(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := three(t)
	leaver := c.Nodes[2]
	stays := nodetest.NewClient(t, c.Addresses()[:2]...)
	var five []string // requests of sixty callers, each of which has used its limit
	for caller := range 60 {
		for range 5 {
			five = append(five, fmt.Sprintf(`{"route":"POST /auth/forgot","caller":{"ip":"192.0.2.%d"}}`, caller))
		}
	}
	allowed := func(of *nodetest.Client) (n int) {
		for _, a := range nodetest.Parse[[]nodetest.Decision](t, of.Decide("["+strings.Join(five, ",")+"]")) {
			if a.Allowed {
				n++
			}
		}
		return n
	}
	same(t, "allowed before", fmt.Sprint(allowed(c.Client)), "300")

	done := make(chan struct{})
	var callers sync.WaitGroup
	for caller := range 4 {
		callers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				default:
				}
				request := fmt.Sprintf(`{"route":"GET /users/@me","caller":{"account":"%d of %d","credential":"bot"}}`, i, caller)
				if status, answer := stays.Post("/v1/decide", "application/json", request); status != http.StatusOK || !strings.HasPrefix(answer, `{"allowed":true,`) {
					t.Errorf("HTTP %d %s", status, answer)
				}
			}
		})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := leaver.Close(ctx); err != nil {
		t.Errorf("Close: %v", err)
	}
	close(done)
	callers.Wait()
	for _, node := range c.Nodes[:2] {
		nodetest.Eventually(t, "it is gone from the views", func() bool { return len(node.Cluster().View().Members()) == 2 })
	}
	same(t, "allowed after", fmt.Sprint(allowed(stays)), "0")
}

func TestDrainingNodeSendsCallersElsewhere(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New(), func(c *daemon.Config) { c.DrainDelay = time.Hour })
	node := c.Nodes[0]
	ctx, cancel := context.WithCancel(t.Context())
	closed := make(chan error, 1)
	go func() { closed <- node.Close(ctx) }()
	url := "http://" + node.Self().HTTP
	nodetest.Eventually(t, "it is unready", func() bool {
		resp, err := c.HTTP.Get(url + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusServiceUnavailable
	})
	resp, err := c.HTTP.Post(url+"/v1/decide", "application/json", strings.NewReader(`{"route":"GET /users/@me","caller":{"ip":"192.0.2.1"}}`))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK || !resp.Close {
		t.Errorf("a decision while draining: HTTP %d, Connection: close is %t", resp.StatusCode, resp.Close)
	}
	if state := node.Self().State; state != ring.Active {
		t.Errorf("the node is %s before --drain-delay is over", state)
	}
	cancel() // cuts the drain off
	err = <-closed
	if err == nil {
		t.Error("Close returns no error although its context ended")
	}
	if again := node.Close(t.Context()); again != err {
		t.Errorf("the second Close: %v, want %v", again, err)
	}
	c.Nodes = nil
}
