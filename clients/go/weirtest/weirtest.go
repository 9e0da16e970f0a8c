// Package weirtest runs a real node inside a test, with a clock that only the test moves.
//
//	node := weirtest.Start(t, "limits.yaml")
//	api := newAPI(node.Client())
//	node.Advance(15 * time.Minute)
//
// Each node has its own ports and counts, so tests can run in parallel.
package weirtest

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/httpfront"
	"weir/node"
	"weir/policy"
)

// patience replaces the timeouts of the node and the client, so that a busy machine changes no answer.
const patience = time.Minute

// Node is a node on the loopback interface. It is safe for concurrent use.
type Node struct {
	URL      string // URL is the address of the API, such as http://127.0.0.1:41873.
	AdminURL string // AdminURL is the address of the admin API, for overrides and blocks.

	t      testing.TB
	node   *node.Node
	client *weir.Client
	now    atomic.Int64 // now is the node's clock, in Unix nanoseconds.
}

// Start starts a node with the policy in a file, and stops it when the test ends. Its clock begins on 1 January 2026
// at 00:00 UTC. An invalid policy fails the test.
func Start(t testing.TB, policyFile string) *Node {
	t.Helper()
	return StartAt(t, policyFile, time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC))
}

// StartAt is like [Start], with a clock that begins at the given instant.
func StartAt(t testing.TB, policyFile string, at time.Time) *Node {
	t.Helper()
	if at.Year() < 2000 || at.Year() > 2090 {
		t.Fatalf("weirtest: cannot start at %v; choose a year from 2000 to 2090", at)
	}
	n := &Node{t: t}
	n.now.Store(at.UnixNano())
	var err error
	n.node, err = node.Open(t.Context(), node.Config{PolicyFile: policyFile, Now: n.Now, ForwardTimeout: patience, Front: n.newFront})
	if err != nil {
		t.Fatalf("weirtest: %v", err)
	}
	t.Cleanup(n.Stop)
	n.URL = "http://" + n.node.Self().HTTP
	n.AdminURL = "http://" + n.node.Self().Admin
	n.client, err = weir.New(weir.Config{Nodes: []string{n.URL}, WhenAway: weir.Failing, Timeout: patience})
	if err != nil {
		t.Fatalf("weirtest: %v", err)
	}
	t.Cleanup(n.client.Close)
	return n
}

// Client returns a client of the node. Without an answer it returns [weir.ErrAway], so that no test passes without its limits.
func (n *Node) Client() *weir.Client { return n.client }

// Now returns the time on the node's clock.
func (n *Node) Now() time.Time { return time.Unix(0, n.now.Load()).UTC() }

// Advance moves the node's clock forward. Clients keep the real time, so a request that waits for its turn really sleeps.
func (n *Node) Advance(d time.Duration) {
	if d < 0 {
		panic("weirtest: the clock cannot go back")
	}
	n.now.Add(int64(d))
}

// Stop ends the node at once, as in an outage. It may be called again.
func (n *Node) Stop() {
	if err := n.node.Kill(); err != nil {
		n.t.Errorf("weirtest: %v", err)
	}
}

// front adapts the HTTP API to [node.Front].
type front struct{ *httpfront.Front }

func (f front) Serve(l node.Listeners)            { f.Front.Serve(l.HTTP, l.Admin) }
func (front) ValidatePolicy(*policy.Policy) error { return nil }
func (front) SetTokens([]byte) error              { return errors.ErrUnsupported } // the node has no tokens file
func (front) Overloaded(time.Duration) bool       { return false }

func (n *Node) newFront(of *node.Node) node.Front {
	return front{httpfront.New(httpfront.Config{
		Limiter: of.Limiter(), Cluster: of.Cluster(), Self: of.Self, Now: n.Now, Log: of.Log(), ReloadPolicy: of.ReloadPolicy,
	})}
}
