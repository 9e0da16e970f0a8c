package weir

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// primaryCluster is the nodes a, b and c with a client.
type primaryCluster struct {
	t      *testing.T
	client *Client

	mu                     sync.Mutex
	primary, owner, broken string
	delay                  time.Duration // of each answer
	asked                  string
}

func newPrimaryCluster(t *testing.T, w *world) *primaryCluster {
	c := &primaryCluster{t: t, primary: "b"}
	for _, name := range []string{"a", "b", "c"} {
		w.serve(name, func(rw http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/check" {
				respond(http.StatusOK, "application/json", peekedJSON)(rw, r)
				return
			}
			time.Sleep(c.writeHead(rw, name))
			allowAll(rw, r)
		})
	}
	c.client = w.client(Config{}, "a", "b", "c")
	c.client.nodes.next = 0
	return c
}

func (c *primaryCluster) writeHead(rw http.ResponseWriter, name string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked += name
	if name == c.primary {
		rw.Header().Set("Weir-Hop", name+" "+name)
	} else if name == c.owner {
		rw.Header().Set("Weir-Shared", name+" "+name)
	}
	if name == c.broken {
		rw.WriteHeader(http.StatusInternalServerError)
	}
	return c.delay
}

// thrice makes three calls, which brings the turn back to a, and returns the nodes that got them.
func (c *primaryCluster) thrice(call func()) string {
	c.asked = ""
	for range 3 {
		call()
	}
	return c.asked
}

func (c *primaryCluster) single(action Action) func() {
	return func() {
		if d, err := c.client.Decide(c.t.Context(), Request{Route: "GET /", Action: action}); err != nil || d.Away {
			c.t.Error(d, err)
		}
	}
}

func (c *primaryCluster) batch() {
	if all, err := c.client.DecideAll(c.t.Context(), []Request{request, request}); err != nil || all[0].Away {
		c.t.Error(all, err)
	}
}

func TestEveryCallPrefersThePrimary(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		c := newPrimaryCluster(t, w)
		c.owner = "a"
		same(t, "a hint of the ring", c.thrice(c.single(Take)), "aaa")
		same(t, "batches", c.thrice(c.batch), "abb")
		same(t, "takes", c.thrice(c.single(Take)), "bbb")
		same(t, "charges", c.thrice(c.single(Charge)), "bbb")
		c.broken = "b"
		same(t, "it fails", c.thrice(c.batch), "bacc")
		c.broken = ""
		time.Sleep(skipTime)
		same(t, "charges do not test it", c.thrice(c.single(Charge)), "acc")
		same(t, "it is back", c.thrice(c.batch), "bbb")
		c.primary = ""
		same(t, "it stops saying so", c.thrice(c.batch), "bbc")
		c.primary = "a"
		same(t, "another one", c.thrice(c.batch), "aaa")
	})
}

func TestOnlyOverdueCallsPileUpAtThePrimary(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		c := newPrimaryCluster(t, w)
		c.thrice(c.batch)
		c.asked = ""
		c.delay = 100 * time.Millisecond
		var calls sync.WaitGroup
		for range 15 {
			calls.Go(c.batch)
			time.Sleep(4 * time.Millisecond)
		}
		calls.Wait()
		same(t, "the first calls", c.asked[:3], "bbb")
		same(t, "later calls at the primary", strings.Count(c.asked[3:], "b"), 0)
		same(t, "after its answers", c.thrice(c.batch), "bbb")
	})
}

// The other nodes get no further call that could correct what the client knows of them.
func TestUnusedNodesDoNotSlowCallsToThePrimary(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		c := newPrimaryCluster(t, w)
		c.primary = "c"
		c.delay = 20 * time.Millisecond
		c.batch()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := c.client.DecideAll(ctx, []Request{request})
		same(t, "a call is abandoned", err != nil, true)
		time.Sleep(c.delay)
		synctest.Wait()
		c.delay = 0
		c.batch()
		same(t, "requests with calls of their own", c.client.queue.singles.Load(), 0)
		same(t, "callers may make their own calls", c.client.nodes.allAnswer(), true)
	})
}
