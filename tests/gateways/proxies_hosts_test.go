package gateways

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// threeForEachHost returns a page's policy for hosts, with a limit that a test can reach and in which no unit returns.
func threeForEachHost(t *testing.T, page string) string {
	return strings.Replace(nodetest.Block(t, docs+page, "hosts"), "limit: 1000, window: 1m", "limit: 3, window: 5h", 1)
}

// startProxiedWith starts a node with a policy, and the proxy with its example configuration.
func startProxiedWith(t *testing.T, kind proxyKind, policy string, edits [][2]string) *proxied {
	t.Helper()
	p := &proxied{t: t, net: nodetest.NewLoopback(t)}
	p.node = nodetest.Run(t, nil, p.net.Flags(1, "--policy", tempFile(t, "limits.yaml", policy), "--forward-auth")...)
	p.node.AwaitReady()
	p.start(kind, []string{p.host(1)}, slices.Concat(kind.patient, edits))
	return p
}

// checkHosts checks that all spellings of a host share a limit of 3, whatever X-Forwarded-Host says, and that another host has its own.
func (p *proxied) checkHosts() {
	p.t.Helper()
	var statuses []int
	for i, host := range []string{
		"shop.example", "SHOP.example", "shop.example:8000", "shop.example", "shop.example.", "Shop.Example.:1", "blog.example",
	} {
		resp, _ := p.ask(p.host(20+i), p.proxy, "GET", "/", "Host", host, "X-Forwarded-Host", fmt.Sprint("forged", i, ".example"))
		statuses = append(statuses, resp.StatusCode)
	}
	same(p.t, "statuses", fmt.Sprint(statuses), "[200 200 200 429 429 429 200]")
}

func TestProxiesGiveEachHostOneCount(t *testing.T) {
	t.Parallel()
	for name, kind := range proxyKinds() {
		for _, header := range []string{"host", "x-forwarded-host"} {
			t.Run(name+"/"+header, func(t *testing.T) {
				t.Parallel()
				repeatsNginx(t, name)
				policy := strings.Replace(threeForEachHost(t, "proxies.md"), "site: host", "site: "+header, 1)
				startProxiedWith(t, kind, policy, nil).checkHosts()
			})
		}
		// With the optional lines, a proxy takes its clients for load balancers, and believes their X-Forwarded headers.
		t.Run(name+"/behind a load balancer", func(t *testing.T) {
			t.Parallel()
			repeatsNginx(t, name)
			startProxiedWith(t, kind, threeForEachHost(t, "proxies.md"), kind.others).checkHosts()
		})
	}
}

func TestWeirProxyGivesEachHostOneCount(t *testing.T) {
	t.Parallel()
	line := strings.TrimSpace(nodetest.Block(t, docs+"proxy.md", "nginx-host"))
	for program := range frontServers {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			weir := startWeirProxy(t, behindOneProxy+" --header params.site=Host", threeForEachHost(t, "proxy.md"), startEchoAPI(t))
			p := startFront(t, program, "127.0.0.1:8000", weir, "proxy_set_header", line+" proxy_set_header")
			p.checkHosts()
			probeHolds(t, 3, "-H", "Host: wiki.example", "http://"+p.proxy+"/")
		})
	}
}

// The page's plain lines for nginx pass on the visitor's X-Forwarded-Host.
func TestProbeFindsAHostThatNginxDoesNotOverwrite(t *testing.T) {
	t.Parallel()
	weir := startWeirProxy(t, behindOneProxy+" --header params.site=X-Forwarded-Host", threeForEachHost(t, "proxy.md"), startEchoAPI(t))
	url := "http://" + startFront(t, "nginx", "127.0.0.1:8000", weir).proxy
	probe := nodetest.Run(t, nil, "probe", "--max-time", "60", "--expect", "3", "-H", "X-Forwarded-Host: shop.example", url)
	if exit := probe.Wait(); exit != 1 || !strings.Contains(probe.Stdout.String(), "FAULT  a new X-Forwarded-Host gets around the limit") {
		t.Errorf("weir probe exits with %d:\n%s%s", exit, probe.Stdout, probe.Stderr)
	}
}

// nginx accepts a path and a host of 8 KB each. Together they must not exceed weir's bound on headers, which would be an error.
func TestNginxCountsARequestWithALongHost(t *testing.T) {
	t.Parallel()
	kind := proxyKinds()["nginx"]
	p := startProxied(t, kind, kind.open, 1)
	long := strings.Repeat("a", 8100)
	same(t, "allowed", fmt.Sprint(p.count(5, http.StatusOK, 20, orders)), "5")
	refused := p.count(3, http.StatusTooManyRequests, 20, orders+"?"+long, "Host", long, "Accept-Language", long[:500])
	same(t, "refused", fmt.Sprint(refused), "3")
}
