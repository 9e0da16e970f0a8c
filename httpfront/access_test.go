package httpfront

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/httpfront/internal/server"
	"weir/tests/kit/apitest"
)

// Each endpoint accepts only tokens with its role, and those for admin.
func TestRoles(t *testing.T) {
	n := labelled(t, setup{Rules: oneBucket, Tokens: someTokens, ForwardAuth: true})
	tokens := map[string]string{"decide": decideToken, "metrics": metricsToken, "admin": adminToken}
	forSupport := strings.Fields("/v1/decide /v1/why /v1/routes /v1/block /v1/unblock /v1/overrides /v1/usage /v1/customers " +
		"/v1/history /v1/session /v1/key-hash /v1/counts /v1/correct")
	wantedRoles := map[string]string{
		"decide": "decide or admin", "metrics": "metrics or admin", "admin": "admin",
		"decide support": "decide, support or admin", "overrides support": "overrides, support or admin", "admin support": "support or admin",
	}
	for _, row := range served {
		field := strings.Fields(row)
		method, path, needs := field[0], field[1], field[3]
		for name, address := range map[string]string{"api": n.API, "admin": n.Admin} {
			if !strings.Contains(field[2], name) {
				continue
			}
			ask := func(authorization string) apitest.Reply {
				return n.SendAs(method, address+path, "{}", "Authorization", authorization, "Content-Type", "application/json")
			}
			sufficient := []string{needs}
			if name == "admin" && slices.Contains(forSupport, path) {
				sufficient = append(sufficient, "support")
			}
			wanted := wantedRoles[strings.Join(sufficient, " ")]
			for role, token := range tokens {
				r, what := ask("Bearer "+token), fmt.Sprintf("%s on %s as %s", row, name, role)
				if needs == "none" || needs == role || role == "admin" {
					same(t, what, r.Body, method+" "+path)
					continue
				}
				same(t, what, r.Status, 403)
				same(t, what, r.Body, `{"type":"about:blank","title":"Forbidden","status":403,"detail":"this needs a token with the role `+wanted+`"}`)
			}
			for what, value := range map[string]string{
				"nothing": "", "another scheme": "Basic " + adminToken, "no scheme": adminToken, "an unknown token": "Bearer of-something-else",
				"an empty token": "Bearer ", "a part of a token": "Bearer " + adminToken[1:], "two tokens": "Bearer " + adminToken + " " + adminToken,
			} {
				r, what := ask(value), fmt.Sprintf("%s on %s with %s", row, name, what)
				if needs == "none" {
					same(t, what, r.Body, method+" "+path)
					continue
				}
				same(t, what, r.Status, 401)
				same(t, what, r.Header.Get("WWW-Authenticate"), `Bearer realm="weir"`)
				same(t, what, r.Header.Get("Content-Type"), "application/problem+json")
			}
		}
	}
	if said := n.Log.String(); strings.Contains(said, "token-of-a-test") || strings.Contains(said, "of-something-else") {
		t.Error("the log holds a token")
	}
}

// With an image, a script or a link, a foreign page can make a browser request any address
// without an Origin. Links to the status page itself are allowed, because it contains no data.
func TestForeignPagesGetNothingFromAdminListener(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	open := []string{"/", "/page.css", "/healthz", "/readyz", "/healthcheck"}
	for _, e := range n.Front.(*Front).endpoints() {
		if e.Listener&server.OnAdmin == 0 {
			continue
		}
		want := 403
		if slices.Contains(open, e.Path) || strings.HasSuffix(e.Path, ".js") {
			want = 200
		}
		for _, site := range []string{"cross-site", "same-site", "", "something-new"} {
			r := n.SendAs(e.Method, n.Admin+e.Path, "", "Sec-Fetch-Site", site, "Content-Type", "application/json")
			same(t, fmt.Sprintf("%s %s for Sec-Fetch-Site %q", e.Method, e.Path, site), r.Status, want)
		}
	}
	for _, path := range append(open, "/v1/cluster", "/metrics", "/debug/pprof/cmdline") {
		for _, site := range []string{"same-origin", "none"} {
			same(t, path+" for Sec-Fetch-Site "+site, n.SendAs("GET", n.Admin+path, "", "Sec-Fetch-Site", site).Status, 200)
		}
		twice := n.SendAs("GET", n.Admin+path, "", "Sec-Fetch-Site", "none", "Sec-Fetch-Site", "cross-site").Status
		same(t, path+" for two values", twice == 200, slices.Contains(open, path))
	}
}

// A foreign page can make a browser post to a node without tokens, and even read the answer if
// its host name points here. If tokens are set, the page has none.
func TestRefusesDecisionsForPages(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	for _, origin := range []string{"https://attacker.example", "null", "http://" + n.API} {
		for _, path := range []string{"/v1/decide", "/v1/allowances/login"} {
			r := n.SendAs("POST", n.API+path, question, "origin", origin)
			same(t, path+" for a page of "+origin, r.Status, 403)
			same(t, path, r.Header.Get("Content-Type"), "application/problem+json")
		}
		same(t, "healthz", n.SendAs("GET", n.API+"/healthz", "", "Origin", origin).Status, 200)
	}
	same(t, "nothing was consumed", n.Decide(peek(question)),
		`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"plain","allowed":true,"limit":2,"remaining":2,"retry_after":0,"reset_after":0}]}`)
	n.SetTokens("decide a-token-of-this-test")
	r := n.SendAs("POST", n.API+"/v1/decide", question, "Origin", "https://console.example", "Authorization", "Bearer a-token-of-this-test")
	same(t, "who has a token", r.Status, 200)
}

func TestSupportReachesOnlyItsEndpointsOnTheAdminPort(t *testing.T) {
	const token = "support-of-the-test"
	n := labelled(t, setup{Rules: oneBucket, Tokens: someTokens + "\nsupport " + token + "\n", ForwardAuth: true})
	var reached []string
	for _, row := range served {
		field := strings.Fields(row)
		for listener, prefix := range map[string]string{"api": "api ", "admin": ""} {
			if field[3] == "none" || !strings.Contains(field[2], listener) {
				continue
			}
			address := map[string]string{"api": n.API, "admin": n.Admin}[listener]
			if n.SendAs(field[0], address+field[1], "{}", "Content-Type", server.TypeJSON, "Authorization", "Bearer "+token).Status != 403 {
				reached = append(reached, prefix+field[0]+" "+field[1])
			}
		}
	}
	slices.Sort(reached)
	same(t, "endpoints", strings.Join(reached, ", "), "DELETE /v1/overrides, GET /v1/customers, GET /v1/history, GET /v1/overrides, GET /v1/routes, "+
		"GET /v1/session, GET /v1/usage, POST /v1/block, POST /v1/correct, POST /v1/counts, POST /v1/customers, POST /v1/decide, "+
		"POST /v1/key-hash, POST /v1/overrides, POST /v1/unblock, POST /v1/why")
}
