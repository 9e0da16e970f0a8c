package gateways

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// proxySet is a proxy of each kind, by name, in front of the same nodes.
type proxySet map[string]*proxied

// startProxies starts the proxies for the nodes at the first hosts of the network.
func startProxies(t *testing.T, net nodetest.Loopback, nodes int, edits func(proxyKind) [][2]string) proxySet {
	t.Helper()
	var hosts []string
	for i := range nodes {
		hosts = append(hosts, net.Host(1+i))
	}
	g := proxySet{}
	for name, kind := range proxyKinds() {
		g[name] = &proxied{t: t, net: nodetest.NewLoopback(t)}
		g[name].start(kind, hosts, edits(kind))
	}
	g.awaitPassing(1)
	return g
}

// awaitPassing waits until each proxy has passed so many requests in a row.
func (g proxySet) awaitPassing(requests int) {
	for name, p := range g {
		eventually(p.t, name+" passes requests", func() bool { return p.count(requests, http.StatusOK, 20, "/busy/probe") == requests })
	}
}

// underLoad runs the events while a client of each proxy sends requests. All must pass.
func (g proxySet) underLoad(t *testing.T, events ...func()) {
	var clients sync.WaitGroup
	var done atomic.Bool
	defer clients.Wait()
	defer done.Store(true)
	sent := map[string]*atomic.Int64{}
	for name, p := range g {
		n := new(atomic.Int64)
		sent[name] = n
		clients.Go(func() {
			for ; !done.Load(); time.Sleep(20 * time.Millisecond) {
				if status, body := nodetest.ReadAnswer(http.Get("http://" + p.proxy + "/busy/load")); status != http.StatusOK {
					t.Errorf("%s: a request under load gets %d %s", name, status, body)
				}
				n.Add(1)
			}
		})
	}
	for _, event := range events {
		event()
		goals := map[string]int64{}
		for name, n := range sent {
			goals[name] = n.Load() + 30 // outlasts two health checks
		}
		for name, n := range sent {
			eventually(t, name+" answers", func() bool { return n.Load() >= goals[name] })
		}
	}
}

func TestProxiesHideFailuresOfNodes(t *testing.T) {
	t.Parallel()
	net, policy := nodetest.NewLoopback(t), tempFile(t, "limits.yaml", yearlyPolicy)
	nodes := map[int]*nodetest.Process{}
	start := func(host int, flags ...string) {
		nodes[host] = nodetest.Run(t, nil, net.Flags(host, append(flags, "--policy", policy, "--forward-auth")...)...)
	}
	seeds := strings.Join([]string{net.At(1, 7946), net.At(2, 7946), net.At(3, 7946)}, ",")
	start(1)
	for host := 2; host <= 3; host++ {
		nodes[1].AwaitReady()
		start(host, "--join", seeds)
		nodes[host].AwaitReady()
	}
	signal := func(host int, s syscall.Signal) {
		if err := nodes[host].Cmd.Process.Signal(s); err != nil {
			t.Error(err)
		}
	}

	t.Run("rolling restart", func(t *testing.T) {
		restart := func(host int) func() {
			return func() {
				signal(host, syscall.SIGTERM)
				nodes[host].Wait()
				start(host, "--join", seeds)
				nodes[host].AwaitReady()
			}
		}
		g := startProxies(t, net, 3, func(k proxyKind) [][2]string { return k.patient })
		g.underLoad(t, restart(1), restart(2), restart(3))
	})

	t.Run("hung and dead nodes", func(t *testing.T) {
		g := startProxies(t, net, 3, func(k proxyKind) [][2]string { return k.brisk })
		signal(3, syscall.SIGSTOP)
		g.awaitPassing(4)
		signal(3, syscall.SIGKILL)
		g.awaitPassing(10)
		signal(1, syscall.SIGSTOP)
		signal(2, syscall.SIGSTOP)
		for name, p := range g {
			eventually(t, name+" gives up", p.fails)
		}
	})

	// As between two health checks: node 2 is starting, and the proxies believe that it is ready.
	t.Run("an unready node", func(t *testing.T) {
		for _, node := range nodes {
			node.Cmd.Process.Kill()
			node.Wait()
		}
		start(1)
		start(2, "--expect", "2", "--join", net.At(3, 7946))
		nodes[1].AwaitReady()
		eventually(t, "node 2 listens", func() bool {
			status, _ := nodetest.Get(t, "http://"+net.At(2, 8080)+"/readyz")
			return status == http.StatusServiceUnavailable
		})
		for name, p := range startProxies(t, net, 2, func(k proxyKind) [][2]string { return slices.Concat(k.patient, k.unaware) }) {
			for i := range 10 {
				checkOnlyRequest(t, p, fmt.Sprint("/once/", name, i, ".html"))
			}
		}
	})
}

// checkOnlyRequest checks that the first request for the path passes, and that the second is refused.
func checkOnlyRequest(t *testing.T, p *proxied, path string) {
	t.Helper()
	limits := func(resp *http.Response) string {
		return fmt.Sprint(resp.Header["Ratelimit-Limit"], resp.Header["Ratelimit-Remaining"], len(resp.Header["Ratelimit-Reset"]))
	}
	resp, body := p.ask(p.host(20), p.proxy, "GET", path)
	same(t, path, resp.Status+" "+body, "200 OK GET "+path+"  what is sent")
	if !p.kind.dropsHeaders {
		same(t, path+": headers", limits(resp), "[1] [0] 1")
	}
	resp, _ = p.ask(p.host(20), p.proxy, "GET", path)
	same(t, path+" again", fmt.Sprint(resp.StatusCode, resp.Header["Content-Type"], limits(resp)), "429 [application/json][1] [0] 1")
}
