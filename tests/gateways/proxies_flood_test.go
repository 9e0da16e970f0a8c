package gateways

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// slowNode stands in for a node behind a proxy. It holds each call for /held until the test gives it a status.
type slowNode struct {
	*proxied
	statuses chan int // for the held calls
	answers  chan int // of the proxy

	calls       atomic.Int64 // for /held
	connections sync.Map     // their remote addresses
	closed      atomic.Int64 // of these connections
	unready     atomic.Bool  // two health checks fail, and the next never ends
	checks      atomic.Int64 // since then
	foreign     atomic.Int64 // the status of the next call, as another server would send it
}

// startSlowNode also starts a proxy that is behind a load balancer, and fails open if it can.
func startSlowNode(t *testing.T, kind proxyKind, edits ...[2]string) *slowNode {
	t.Helper()
	n := &slowNode{proxied: &proxied{t: t, net: nodetest.NewLoopback(t)}, statuses: make(chan int, 100), answers: make(chan int, 100)}
	listener, err := net.Listen("tcp", n.net.At(1, 8080))
	if err != nil {
		t.Fatal(err)
	}
	server := http.Server{Handler: n, ConnState: func(conn net.Conn, state http.ConnState) {
		if _, used := n.connections.Load(conn.RemoteAddr().String()); used && state == http.StateClosed {
			n.closed.Add(1)
		}
	}}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	n.start(kind, []string{n.host(1)}, slices.Concat(kind.patient, kind.others, edits))
	return n
}

func (n *slowNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/readyz" && n.unready.Load() {
		if n.checks.Add(1) > 2 {
			<-r.Context().Done()
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	if !strings.HasSuffix(r.URL.Path+r.Header.Get("X-Forwarded-Uri"), "/held") {
		w.Header().Set("X-Weir-Allowed", "true")
		return
	}
	n.connections.Store(r.RemoteAddr, true)
	n.calls.Add(1)
	if status := n.foreign.Swap(0); status != 0 {
		w.WriteHeader(int(status))
		return
	}
	select {
	case status := <-n.statuses:
		if status == http.StatusForbidden {
			w.Header().Set("X-Weir-Status", "403")
			http.Error(w, "a refusal has a body", status)
			return
		}
		if status == http.StatusOK {
			w.Header().Set("X-Weir-Allowed", "true")
		}
		w.WriteHeader(status)
	case <-r.Context().Done():
	}
}

// send starts requests of a visitor.
func (n *slowNode) send(requests int, visitor string) {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	for range requests {
		req, _ := http.NewRequestWithContext(n.t.Context(), "GET", "http://"+n.proxy+"/held", nil)
		req.Header.Set("X-Forwarded-For", visitor)
		go func() {
			status, _ := nodetest.ReadAnswer(client.Do(req))
			n.answers <- status
		}()
	}
}

func (n *slowNode) awaitCalls(calls int64) {
	n.t.Helper()
	eventually(n.t, fmt.Sprint("the node has got ", calls, " calls"), func() bool { return n.calls.Load() == calls })
}

// answer gives so many calls a status, which their clients must get.
func (n *slowNode) answer(requests, status int) {
	n.t.Helper()
	for range requests {
		n.statuses <- status
	}
	for range requests {
		same(n.t, "status", fmt.Sprint(<-n.answers), fmt.Sprint(status))
	}
}

func TestProxiesRefuseRequestsBeyondTheirBounds(t *testing.T) {
	t.Parallel()
	small := map[string][][2]string{
		"nginx":   {{"address 500", "address 2"}, {"all 2048", "all 3"}},
		"traefik": {{"amount: 500", "amount: 2"}, {"amount: 2048", "amount: 3"}},
		"envoy":   {{"500, tokens_per_fill: 500, fill_interval: 1s", "2, tokens_per_fill: 1, fill_interval: 3600s"}, {": 2048", ": 3"}, {"default_value: false", "default_value: true"}},
	}
	for name, kind := range proxyKinds() {
		if small[name] == nil {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			repeatsNginx(t, name)
			n := startSlowNode(t, kind, small[name]...)
			refused := func(visitor string) string {
				return fmt.Sprint(n.count(1, http.StatusTooManyRequests, 20, "/", "X-Forwarded-For", visitor) == 1)
			}
			n.send(2, "192.0.2.1")
			n.awaitCalls(2)
			same(t, "an address's third request is refused", refused("192.0.2.1"), "true")
			same(t, "also with a forged address", refused("203.0.113.9, 192.0.2.1"), "true")
			n.send(1, "192.0.2.2")
			n.awaitCalls(3)
			same(t, "the fourth of all is refused", refused("192.0.2.3"), "true")
			n.answer(3, http.StatusOK)
		})
	}
}

// Google's load balancer appends the visitor's address and its own. The numbers are those of the manual's table.
func TestEnvoyAndWeirFindTheVisitorBehindTwoHops(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	p := startProxied(t, proxyKinds()["envoy"], [][2]string{
		{"# xff_num_trusted_hops: 1", "xff_num_trusted_hops: 2"},
		{"500, tokens_per_fill: 500, fill_interval: 1s", "8, tokens_per_fill: 1, fill_interval: 3600s"},
	}, 3)
	for _, visitor := range []string{"192.0.2.1", "192.0.2.2"} {
		hops := "203.0.113.9, " + visitor + ",198.51.100.1"
		same(t, "allowed by weir", fmt.Sprint(p.count(6, http.StatusOK, 20, orders, "X-Forwarded-For", hops)), "5")
		same(t, "left of Envoy's bound", fmt.Sprint(p.count(3, http.StatusOK, 20, "/", "X-Forwarded-For", hops)), "2")
	}
}

func TestCaddyQueuesRequestsBeyondItsConnections(t *testing.T) {
	t.Parallel()
	n := startSlowNode(t, proxyKinds()["caddy"], [2]string{"max_conns_per_host 128", "max_conns_per_host 2"})
	n.send(10, "192.0.2.1")
	for i := range int64(10) {
		n.awaitCalls(min(i+2, 10))
		n.answer(1, http.StatusOK)
	}
}

// Before 2.11.5, a late dial can put a connection to the API among those to a node.
func TestCaddyTakesNoAnswerOfTheAPIForADecision(t *testing.T) {
	t.Parallel()
	n := startSlowNode(t, proxyKinds()["caddy"])
	for _, status := range []int64{http.StatusOK, http.StatusFound, http.StatusUnauthorized, http.StatusNotFound} {
		for _, decision := range []int{http.StatusForbidden, http.StatusOK} {
			n.foreign.Store(status)
			n.send(1, "192.0.2.1")
			n.answer(1, decision)
		}
	}
	same(t, "calls", fmt.Sprint(n.calls.Load()), "16")
}

func TestProxiesKeepTheirConnectionsAndTheirLastNode(t *testing.T) {
	t.Parallel()
	for name, kind := range proxyKinds() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			repeatsNginx(t, name)
			n := startSlowNode(t, kind)
			for i, status := range []int{http.StatusForbidden, http.StatusOK} {
				n.send(40, "192.0.2.1")
				n.awaitCalls(int64(i+1) * 40)
				n.answer(40, status)
			}
			// Go's transport closes a connection if the goroutine that wrote the request is 50 ms late, as on a busy machine.
			// A pool of the default size would close 38 in each round.
			var tolerated int64
			if name == "caddy" || name == "traefik" {
				tolerated = 3
			}
			if closed := n.closed.Load(); closed > tolerated {
				t.Errorf("the proxy has closed %d connections, want at most %d", closed, tolerated)
			}

			busy := http.StatusServiceUnavailable
			if name == "traefik" {
				busy = http.StatusBadGateway
			}
			n.statuses <- busy
			n.send(1, "192.0.2.1")
			n.answer(1, http.StatusOK)
			same(t, "calls, with one that was repeated", fmt.Sprint(n.calls.Load()), "82")
		})
	}
}

func TestProxiesAskTheLastNodeAfterTwoFailedChecks(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	for name, kind := range proxyKinds() {
		if name == "nginx" || name == "caddy" { // one has no checks, and the other waits for the next
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startSlowNode(t, kind)
			n.unready.Store(true)
			eventually(t, "two checks have failed", func() bool { return n.checks.Load() > 2 })
			n.send(1, "192.0.2.1")
			n.answer(1, http.StatusOK)
			same(t, "calls", fmt.Sprint(n.calls.Load()), "1")
		})
	}
}

func TestTraefikCanStopAskingNodesThatFailTheirChecks(t *testing.T) {
	effort.Gate(t)
	needs(t, "traefik")
	t.Parallel()
	n := startSlowNode(t, proxyKinds()["traefik"], [2]string{"fallback: weir-any", "fallback: weir-none"})
	n.unready.Store(true)
	eventually(t, "two checks have failed", func() bool { return n.checks.Load() > 2 })
	n.send(1, "192.0.2.1")
	same(t, "status and calls", fmt.Sprint(<-n.answers, n.calls.Load()), "200 0")
}
