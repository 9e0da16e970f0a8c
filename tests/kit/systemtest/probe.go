package systemtest

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// ProbedPolicy leaves other paths free, so a spelling that weir does not recognise is served.
const ProbedPolicy = `
version: 1
buckets:
  five: {limit: 5, window: 100d}
routes:
  GET /two: [five]
  GET /chat: [five]
  GET /runs: [five]
  POST /login: [five]
  POST /t.Two/Call: [five]
  POST /trpc/login: [five]
  GET /one/plain: [five]
  POST /one/plain: [five]
  POST /own/plain: [five]
  "*": []
`

// EnvoysKey is counted by Envoy's example, which leaves its verification to others.
const EnvoysKey = "X-Api-Key: a"

// ProbeHolds runs weir probe, which must find exactly that limit, and no way around it.
func ProbeHolds(t *testing.T, limit int, args ...string) {
	t.Helper()
	probe := nodetest.Run(t, nil, append([]string{"probe", "--yes", "--max-time", "60", "--expect", fmt.Sprint(limit)}, args...)...)
	note := ""
	if slices.Contains(args, EnvoysKey) {
		note = `note +a new X-API-Key .*\n`
	}
	clean := regexp.MustCompile(fmt.Sprintf(`^ok +%d requests were served.*\n%sok +\d+ (other )?disguises\n`+
		`Not examined: whether more than --expect .*; give --window\n`+
		`(Not examined: (keys from the body|method overrides|whether users).*\n)+$`, limit, note))
	if exit := probe.Wait(); exit != 0 || !clean.MatchString(probe.Stdout.String()) {
		t.Errorf("weir probe %s exits with %d:\n%s%s", args, exit, probe.Stdout, probe.Stderr)
	}
}

var probeVisitors atomic.Int32

// ProbeBehindProxy probes an application with each request, such as "GET /runs". Its proxy appends another visitor's
// address for each, so the second fails if the application counts the proxy.
func ProbeBehindProxy(t *testing.T, site string, requests ...string) {
	t.Helper()
	target, err := url.Parse(site)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	for _, line := range requests {
		n := probeVisitors.Add(1)
		front := ServeHandler(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.RemoteAddr = fmt.Sprintf("203.0.113.%d:1", n%256)
			proxy.ServeHTTP(w, r)
		}))
		method, path, _ := strings.Cut(line, " ")
		args := []string{"-X", method, front + path}
		if method == "POST" {
			args = append(args, "-H", "Content-Type: application/json", "-d", `{"username":"ann","password":"wrong"}`)
		}
		ProbeHolds(t, 5, args...)
	}
}

// StartProbedNode starts a node with [ProbedPolicy], and returns its URL.
func StartProbedNode(t *testing.T) string {
	return "http://" + nodetest.Start(t, 1, nodetest.ParsePolicy(t, ProbedPolicy), testclock.New()).Next()
}
