package gateways

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// corsEdits returns the edits that docs/proxies.md links to for a proxy under "Browsers".
func corsEdits(t *testing.T, proxy, origin string) (edits [][2]string) {
	block := nodetest.ReadFile(t, docs+"proxies/cors/"+proxy+".txt")
	block = strings.ReplaceAll(block, "https://app.example", origin)
	for _, m := range regexp.MustCompile(`# (after|replace) "(.*)"\n((?:.+\n)+)`).FindAllStringSubmatch(block, -1) {
		line, added := m[2]+"\n", m[3]
		if m[1] == "after" {
			added = line + added
		}
		edits = append(edits, [2]string{line, added})
	}
	return edits
}

// threeCalls is a page that calls the URL in its query, and shows the results. Each call has a path of its own, and so a preflight.
const threeCalls = `<output></output><script>
document.querySelector("output").textContent = [1, 2, 3].map((page) => {
	const call = new XMLHttpRequest();
	call.open("PUT", new URLSearchParams(location.search).get("pages") + page, false);
	call.setRequestHeader("Authorization", "Bearer key");
	try { call.send(); } catch { return "blocked"; }
	return call.status + " " + (call.getResponseHeader("Retry-After") > 0);
}).join(", ");
</script>`

// outputOfPage loads a page in Chromium, and returns the text of its element output.
func outputOfPage(t *testing.T, address string) string {
	chromium := "chromium --headless --disable-gpu --disable-dev-shm-usage --no-proxy-server --no-first-run" +
		" --disable-background-networking --disable-component-update --user-data-dir=."
	if os.Getuid() == 0 {
		chromium += " --no-sandbox" // root cannot use it
	}
	page := shell(t, t.TempDir(), fmt.Sprintf("exec %s --dump-dom '%s'", chromium, address))
	_, rest, _ := strings.Cut(page, "<output>")
	text, _, _ := strings.Cut(rest, "</output>")
	return text
}

func TestPageOfAnotherOriginReadsRefusals(t *testing.T) {
	effort.Gate(t)
	needs(t, "chromium")
	origin := serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, threeCalls)
	}))
	for name, kind := range proxyKinds() {
		for _, apiHasCORS := range []bool{true, false} {
			t.Run(fmt.Sprint(name, " ", apiHasCORS), func(t *testing.T) {
				needs(t, kind.program)
				var runs atomic.Int32
				api := serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if strings.HasPrefix(r.URL.Path, "/pages/") {
						runs.Add(1)
					}
					if apiHasCORS {
						w.Header().Set("Access-Control-Allow-Origin", origin)
						w.Header().Set("Access-Control-Allow-Methods", "PUT")
						w.Header().Set("Access-Control-Allow-Headers", "Authorization")
					}
				}))
				pages := startBefore(t, api, kind, corsEdits(t, name, origin)) + "/pages/"
				same(t, "the script", outputOfPage(t, origin+"/?pages="+url.QueryEscape(pages)), "200 false, 200 false, 429 true")
				status, _ := request(t, "OPTIONS", pages, "")
				same(t, "OPTIONS that is no preflight", fmt.Sprint(status), "429")
				same(t, "requests at the API", fmt.Sprint(runs.Load()), "2")
			})
		}
	}
}

// startBefore starts a node that allows two requests, and a proxy for the API's URL. It returns the proxy's URL.
func startBefore(t *testing.T, api string, kind proxyKind, edits [][2]string) string {
	const rules = `{version: 1, buckets: {user: {limit: 2, window: 300d}}, routes: {GET /ready: [], "*": [user]}}`
	p := &proxied{t: t, net: nodetest.NewLoopback(t)}
	p.proxy = p.net.At(2, 8000)
	nodetest.Run(t, nil, p.net.Flags(1, "--policy", tempFile(t, "limits.yaml", rules), "--forward-auth")...).AwaitReady()
	port := netip.MustParseAddrPort(strings.TrimPrefix(api, "http://")).Port()
	p.startProxy(kind.files, kind.command, slices.Concat(edits, kind.patient, kind.bind(p.host(2)), [][2]string{
		{kind.address("127.0.0.1", 8080), kind.address(p.host(1), 8080)},
		{kind.address("127.0.0.1", 3000), kind.address("127.0.0.1", int(port))},
	}))
	awaitServer(t, "http://"+p.proxy+"/ready")
	return "http://" + p.proxy
}
