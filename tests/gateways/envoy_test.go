package gateways

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// shopDomain has limits of which no unit drains during a test. A fixed window could end.
const shopDomain = `
domain: shop
fixed_windows: false
descriptors:
  - {key: api_key, rate_limit: {unit: day, requests_per_unit: 3}}
  - {key: api_key, value: "busy*", rate_limit: {unit: year, requests_per_unit: 50000}}
`

// envoy is an Envoy with docs/proxies/envoy.yaml, in front of an API.
type envoy struct {
	proxied
	flags []string
	nodes map[int]*nodetest.Process // by host, from 1 to 3
}

var denyOnFailure = [2]string{"failure_mode_deny: false", "failure_mode_deny: true"}

func envoyAddress(host string, port int) string {
	return fmt.Sprintf("{address: %s, port_value: %d}", host, port)
}

func envoyCommand(_ *proxied, file string) *exec.Cmd {
	return exec.Command("envoy", "-c", file, "--concurrency", "1", "--disable-hot-restart", "--log-level", "warn")
}

// startEnvoy starts Envoy and some of its three nodes. Timeouts are long, so that the speed of the
// machine does not matter.
func startEnvoy(t *testing.T, nodes int, flags []string, edits ...[2]string) *envoy {
	t.Helper()
	needs(t, "envoy")
	e := &envoy{proxied: proxied{t: t, net: nodetest.NewLoopback(t)}, nodes: map[int]*nodetest.Process{}}
	e.proxy = e.net.At(2, 8000)
	e.flags = append(flags, "--forward-timeout", "20s", "--envoy-config", filepath.Dir(tempFile(t, "shop.yaml", shopDomain)))
	for i := range nodes {
		e.startNode(1 + i)
	}
	e.startAPI()
	e.startProxy([]string{"envoy.yaml"}, envoyCommand, append(edits, [][2]string{
		{envoyAddress("127.0.0.1", 3000), envoyAddress(e.host(3), 3000)},
		{"0.0.0.0", e.host(2)}, {"127.0.0.1", e.host(1)}, {"127.0.0.2", e.host(2)}, {"127.0.0.3", e.host(3)},
		{"timeout: 5s", "timeout: 60s"}, {"timeout: 3s", "timeout: 60s"}, {"timeout: 0.5s", "timeout: 60s"},
		{"tokens_per_fill: 500", "tokens_per_fill: 50000"}, // underLoad sends 800 requests a second from one address
	}...))
	e.awaitHealthy(nodes)
	return e
}

func (e *envoy) startNode(host int) {
	flags := slices.Concat(e.net.Flags(host, "--envoy", e.net.At(host, 8082), "--expect", "1"), e.flags)
	for other := range e.nodes {
		flags = append(flags, "--join", e.net.At(other, 7946))
	}
	e.nodes[host] = nodetest.Run(e.t, nil, flags...)
	e.nodes[host].AwaitReady()
}

func (e *envoy) stopNode(host int, signal syscall.Signal) {
	if err := e.nodes[host].Cmd.Process.Signal(signal); err != nil {
		e.t.Fatal(err)
	}
	e.nodes[host].Wait()
	delete(e.nodes, host)
	e.awaitHealthy(len(e.nodes))
}

// stat returns one of Envoy's statistics.
func (e *envoy) stat(name string) string {
	_, text := nodetest.Get(e.t, "http://"+e.net.At(1, 9901)+"/stats?filter="+name+"$")
	_, value, _ := strings.Cut(strings.TrimSpace(text), ": ")
	return value
}

func (e *envoy) awaitHealthy(nodes int) {
	e.t.Helper()
	eventually(e.t, fmt.Sprint("Envoy sees ", nodes, " healthy nodes"), func() bool {
		return e.stat("cluster.weir.membership_healthy") == strconv.Itoa(nodes)
	})
}

func (e *envoy) get(key string) (*http.Response, string) {
	e.t.Helper()
	return e.ask(e.host(20), e.proxy, "GET", "/orders", "X-Api-Key", key)
}

// statuses sends requests with the key, and returns the statuses of the answers.
func (e *envoy) statuses(times int, key string) string {
	e.t.Helper()
	var all []string
	for range times {
		resp, _ := e.get(key)
		all = append(all, strconv.Itoa(resp.StatusCode))
	}
	return strings.Join(all, " ")
}

// rateLimitHeaders returns all values of some X-RateLimit- headers.
func rateLimitHeaders(resp *http.Response, names ...string) string {
	var values []string
	for _, name := range names {
		values = append(values, resp.Header.Values("X-RateLimit-"+name)...)
	}
	return strings.Join(values, " | ")
}

func TestEnvoyLimitsAnAPI(t *testing.T) {
	t.Parallel()
	e := startEnvoy(t, 1, []string{"--envoy-headers"})
	resp, body := e.get("a")
	same(t, "allowed", resp.Status+" "+body, "200 OK GET /orders  what is sent")
	same(t, "its headers", rateLimitHeaders(resp, "Limit", "Remaining", "Reset-After"), "3 | 2 | 28800")
	same(t, "the rest of the limit", e.statuses(2, "a"), "200 200")

	resp, body = e.get("a")
	same(t, "refused", resp.Status+body, "429 Too Many Requests")
	same(t, "its headers", rateLimitHeaders(resp, "Limit", "Remaining", "Scope"), "3 | 0 | user")
	if wait, _ := strconv.Atoi(resp.Header.Get("Retry-After")); wait < 28000 || wait > 28800 {
		t.Errorf("Retry-After is %d, want nearly a third of a day", wait)
	}
	same(t, "another key", e.statuses(4, "b"), "200 200 200 429")
	same(t, "a key that is not UTF-8", e.statuses(4, "a\xff\xc0"), "200 200 200 429")
	same(t, "the longest key that Envoy accepts", e.statuses(4, strings.Repeat("k", 11<<10)), "200 200 200 429")

	e.stopNode(1, syscall.SIGKILL)
	same(t, "without weir", e.statuses(2, "a"), "200 200")
	same(t, "passed without an answer", e.stat("ratelimit.failure_mode_allowed"), "2")
}

func TestEnvoyWritesItsOwnHeaders(t *testing.T) {
	t.Parallel()
	e := startEnvoy(t, 1, nil, [2]string{"# enable_", "enable_"})
	began := time.Now()
	resp, _ := e.get("a")
	same(t, "allowed", rateLimitHeaders(resp, "Limit", "Remaining", "Reset"), "3, 3;w=86400 | 2 | 28800")
	same(t, "the rest of the limit", e.statuses(2, "a"), "200 200")

	resp, _ = e.get("a")
	same(t, "refused", rateLimitHeaders(resp, "Limit", "Remaining", "Reset"), "3, 3;w=86400 | 0 | "+resp.Header.Get("Retry-After"))
	wait, _ := time.ParseDuration(resp.Header.Get("Retry-After") + "s")
	// Envoy rounds the wait down.
	if due := 8*time.Hour - time.Since(began); wait < due.Truncate(time.Second) || wait >= 8*time.Hour {
		t.Errorf("Retry-After is %s, but the next request is due in %s", wait, due)
	}
}

func TestEnvoyAsksWithTokenOverTLS(t *testing.T) {
	t.Parallel()
	for token, want := range map[string]string{nodetest.DecideToken: "200 200 200 429", "wrong": "500 500 500 500"} {
		files := nodetest.NewCredentials(t)
		e := startEnvoy(t, 1, files.Flags(true), [][2]string{
			denyOnFailure, {"# initial_metadata", "initial_metadata"}, {"TOKEN", token},
			{"# transport_socket", "transport_socket"}, {"#   ", "  "}, {"/etc/weir/ca.pem", files.Path("ca")},
		}...)
		same(t, token, e.statuses(4, "a"), want)
	}
}

// busyKeys is the number of keys in the requests of [envoy.underLoad].
const busyKeys = 16

// underLoad runs the event while clients send requests, all of which must pass. It returns their number.
func (e *envoy) underLoad(event func()) int {
	var passed atomic.Int64
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(e.t.Context())
	defer clients.Wait()
	defer stop()
	for i := range busyKeys {
		clients.Go(func() {
			client := http.Client{Transport: new(http.Transport)}
			defer client.CloseIdleConnections()
			req, _ := http.NewRequest("GET", "http://"+e.proxy, nil)
			req.Header.Set("X-Api-Key", fmt.Sprint("busy", i))
			for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
				if status, body := nodetest.ReadAnswer(client.Do(req)); status != http.StatusOK {
					e.t.Errorf("a request under load gets %d %s", status, body)
				}
				passed.Add(1)
			}
		})
	}
	awaitRequests := func() {
		goal := passed.Load() + 100
		eventually(e.t, "100 more requests have passed", func() bool { return passed.Load() >= goal })
	}
	awaitRequests()
	event()
	awaitRequests()
	stop()
	clients.Wait()
	return int(passed.Load())
}

// With failure_mode_deny, each call that no node answers would be a 500.
func TestEnvoyLosesNoRequestWhenNodesRestartOrDie(t *testing.T) {
	t.Parallel()
	e := startEnvoy(t, 3, []string{"--envoy-headers"}, denyOnFailure)
	same(t, "three nodes share a limit", e.statuses(4, "a"), "200 200 200 429")

	passed := e.underLoad(func() {
		e.stopNode(1, syscall.SIGTERM)
		e.startNode(1)
		e.awaitHealthy(3)
	})
	counted := 0
	for i := range busyKeys {
		resp, _ := e.get(fmt.Sprint("busy", i))
		left, _ := strconv.Atoi(rateLimitHeaders(resp, "Remaining"))
		counted += 50000 - 1 - left
	}
	same(t, "requests counted across a restart", fmt.Sprint(counted), fmt.Sprint(passed))
	same(t, "a spent limit after it", e.statuses(3, "a"), "429 429 429")

	e.underLoad(func() { e.stopNode(2, syscall.SIGKILL) })

	e.stopNode(1, syscall.SIGKILL)
	e.stopNode(3, syscall.SIGKILL)
	same(t, "without weir", e.statuses(1, "b"), "500")
}
