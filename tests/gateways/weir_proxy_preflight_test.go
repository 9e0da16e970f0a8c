package gateways

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

const preflightPolicy = `version: 1
strip_prefixes: []
buckets:
  pages: {limit: 1000, window: 1h}
  team: {limit: 1000, window: 1h, key: [params.shop, params.team]}
  monthly: {limit: 1000, period: month, key: [params.shop], report: true}
routes:
  ANY /billed/:shop: [pages, team, monthly]
  ANY /teams/:shop: [team]
  "*": [team]
`

func TestPreflightPassesNoBlockAndEntersNoBill(t *testing.T) {
	t.Parallel()
	p := &proxied{t: t, net: nodetest.NewLoopback(t)}
	p.proxy = p.net.At(2, 8000)
	weir := runWeirProxy(t, behindOneProxy+" --header params.team=X-Team", preflightPolicy, startEchoAPI(t), p.proxy)
	admin := regexp.MustCompile(`admin=(\S+)`).FindStringSubmatch(weir.Stdout.String())[1]
	run := func(line string) string {
		t.Helper()
		command := nodetest.Run(t, nil, append(strings.Fields(line), "--admin", admin, "--timeout", "1m")...)
		same(t, line, fmt.Sprint(command.Wait()), "0")
		return command.Stdout.String()
	}
	preflight := func(address, path string) string {
		const headers = "Origin: https://app.example\r\nAccess-Control-Request-Method: PUT\r\nX-Forwarded-For: "
		status, _ := p.begin("OPTIONS "+path, headers+address+"\r\n")
		return fmt.Sprint(status)
	}

	same(t, "on a route with a bill", preflight("192.0.2.1", "/billed/acme"), "200")
	p.count(1, 200, 20, "/billed/beta", "X-Team", "a")
	if usage := run("usage"); strings.Contains(usage, "acme") || !strings.Contains(usage, "beta") {
		t.Errorf("only beta has sent a request:\n%s", usage)
	}

	run("block --ip 192.0.2.2 --for 1h")
	same(t, "a blocked address, if every bucket is skipped", preflight("192.0.2.2", "/x"), "429")
	same(t, "another address", preflight("192.0.2.1", "/x"), "200")
	run("block --param shop=acme --for 1h")
	same(t, "a blocked shop in a skipped bucket", preflight("192.0.2.1", "/teams/acme"), "429")
	same(t, "another shop", preflight("192.0.2.1", "/teams/beta"), "200")
}
