package gateways

import (
	"fmt"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// With the optional lines proxies fail open, so a refusal that they take for a failure would pass.
func TestProxiesPassOnRefusalWithStatus503(t *testing.T) {
	t.Parallel()
	net := nodetest.NewLoopback(t)
	policy := tempFile(t, "limits.yaml", yearlyPolicy+"response: {refusal: {status: 503, body: {error: busy}}}\n")
	nodetest.Run(t, nil, net.Flags(1, "--policy", policy, "--forward-auth")...).AwaitReady()
	for name, p := range startProxies(t, net, 1, func(k proxyKind) [][2]string { return append(k.patient, k.others...) }) {
		same(t, name+": allowed", fmt.Sprint(p.count(3, 200, 20, "/once/"+name)), "1")
		resp, body := p.ask(p.host(20), p.proxy, "GET", "/once/"+name)
		same(t, name+": refused", fmt.Sprint(resp.StatusCode, " ", strings.TrimSpace(body)), `503 {"error":"busy"}`)
	}
}

func TestProxiesPassOnRefusalWithText(t *testing.T) {
	t.Parallel()
	net := nodetest.NewLoopback(t)
	policy := tempFile(t, "limits.yaml", yearlyPolicy+"response: {refusal: {body: 'Zu \"spät\", $host.'}}\n")
	nodetest.Run(t, nil, net.Flags(1, "--policy", policy, "--forward-auth")...).AwaitReady()
	for name, p := range startProxies(t, net, 1, func(k proxyKind) [][2]string { return k.patient }) {
		same(t, name+": allowed", fmt.Sprint(p.count(3, 200, 20, "/once/"+name)), "1")
		resp, body := p.ask(p.host(20), p.proxy, "GET", "/once/"+name)
		same(t, name+": refused", fmt.Sprint(resp.StatusCode, resp.Header["Content-Type"], body), `429 [text/plain; charset=utf-8]Zu "spät", $host.`)
	}
}
