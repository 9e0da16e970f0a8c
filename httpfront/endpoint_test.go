package httpfront

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"weir/httpfront/internal/server"
	"weir/tests/kit/apitest"
)

// served lists all endpoints: method, path, listeners, role.
var served = []string{
	"POST /v1/decide api+admin decide",
	"POST /v1/allowances/{operation} api decide",
	"POST /v1/check api decide",
	"POST /v1/ping api decide",
	"GET /healthz api+admin none",
	"GET /readyz api+admin none",
	"GET /healthcheck api+admin none",
	"GET /rlconfig admin admin",
	"GET /openapi.json api none",
	"GET /metrics admin metrics",
	"GET / admin none",
	"GET /page.css admin none",
	"GET /page.js admin none",
	"GET /limits.js admin none",
	"GET /shared.js admin none",
	"GET /bars.js admin none",
	"GET /changes.js admin none",
	"GET /csv.js admin none",
	"GET /customer.js admin none",
	"GET /form.js admin none",
	"GET /history.js admin none",
	"GET /refund.js admin none",
	"GET /overrides.js admin none",
	"GET /quotas.js admin none",
	"GET /refusals.js admin none",
	"GET /search.js admin none",
	"GET /subjects.js admin none",
	"GET /top.js admin none",
	"GET /values.js admin none",
	"GET /v1/cluster admin admin",
	"GET /v1/activity admin admin",
	"GET /v1/top admin admin",
	"POST /v1/key-hash admin admin",
	"POST /v1/why admin admin",
	"POST /v1/correct admin admin",
	"POST /v1/counts admin admin",
	"POST /v1/inspect admin admin",
	"GET /v1/policy admin admin",
	"POST /v1/policy/reload admin admin",
	"POST /v1/policy/preview admin admin",
	"POST /v1/forget admin admin",
	"POST /v1/dismiss admin admin",
	"POST /v1/purge admin admin",
	"GET /v1/backup admin admin",
	"POST /v1/restore admin admin",
	"GET /v1/routes admin admin",
	"GET /v1/blocks admin admin",
	"POST /v1/block admin admin",
	"POST /v1/unblock admin admin",
	"GET /v1/overrides admin overrides",
	"POST /v1/overrides admin overrides",
	"DELETE /v1/overrides admin overrides",
	"GET /v1/usage admin overrides",
	"GET /v1/customers admin admin",
	"POST /v1/customers admin admin",
	"GET /v1/history admin overrides",
	"GET /v1/session admin admin",
	"GET /debug/pprof/ admin admin",
	"GET /debug/pprof/allocs admin admin",
	"GET /debug/pprof/block admin admin",
	"GET /debug/pprof/goroutine admin admin",
	"GET /debug/pprof/heap admin admin",
	"GET /debug/pprof/mutex admin admin",
	"GET /debug/pprof/threadcreate admin admin",
	"GET /debug/pprof/cmdline admin admin",
	"GET /debug/pprof/profile admin admin",
	"GET /debug/pprof/symbol admin admin",
	"GET /debug/pprof/trace admin admin",
	"ANY /v1/forward-auth api decide",
	"ANY /v1/forward-auth/{path} api decide",
}

func TestTableOfEndpoints(t *testing.T) {
	listeners := map[server.Listener]string{server.OnAPI: "api", server.OnAdmin: "admin", server.OnAPI | server.OnAdmin: "api+admin"}
	roles := map[server.Role]string{server.RoleNone: "none", server.RoleDecide: "decide", server.RoleMetrics: "metrics", server.RoleAdmin: "admin", server.RoleOverrides: "overrides"}
	var got []string
	for _, e := range newFront(t, setup{Rules: oneBucket, ForwardAuth: true}).Front.(*Front).endpoints() {
		got = append(got, fmt.Sprintf("%s %s %s %s", e.Method, e.Path, listeners[e.Listener], roles[e.Role]))
		if (e.Handle == nil) == (e.Raw == nil) {
			t.Errorf("%s: it needs either Handle or Raw", e.Path)
		}
		if e.Raw != nil && e.Listener != server.OnAdmin {
			t.Errorf("%s: only the admin listener can use Raw", e.Path)
		}
	}
	for _, row := range got {
		if !slices.Contains(served, row) {
			t.Errorf("served, in this file, lacks %q", row)
		}
	}
	for _, row := range served {
		if !slices.Contains(got, row) {
			t.Errorf("served, in this file, has %q, which does not exist", row)
		}
	}
}

// askAs returns the headers for a request by askOf. Other endpoints ignore those of a proxy.
func askAs(more ...string) []string {
	return append(more, "Content-Type", "application/json", "X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/", "X-Forwarded-For", "192.0.2.1")
}

// askOf returns a path with its query, and a body, that the endpoint accepts.
func askOf(method, path string) (ask, body string) {
	switch path {
	case "/v1/overrides":
		if method == "POST" {
			return path, `{"account":"2","limits":{"plain":5}}`
		}
		return path + "?account=2", ""
	case "/v1/customers":
		if method == "POST" {
			return path, `{"search":"2"}`
		}
	case "/v1/history":
		return path + "?account=2", ""
	case "/v1/decide", "/v1/inspect":
		return path, `{"route":"GET /plain","action":"peek","caller":{"account":"1"}}`
	case "/v1/allowances/{operation}":
		return "/v1/allowances/greet", `{"subject":{"account":"1"}}`
	case "/v1/check":
		return path, `{"checks":[{"key":"k","limit":1,"window":"1s"}]}`
	case "/v1/block":
		return path, `{"caller":{"account":"2"},"for":"1h"}`
	case "/v1/why":
		return path, `{"account":"2"}`
	case "/v1/policy/preview":
		return path, `{"policy":"version: 1"}`
	case "/v1/key-hash":
		return path, `{"key":"k"}`
	case "/v1/correct":
		return path, `{"action":"peek","bucket":"plain","key":{"account":"2","credential":"session"}}`
	case "/v1/counts":
		return path, `{"action":"refund","route":"GET /plain","caller":{"account":"2"}}`
	case "/v1/dismiss":
		return path, `{}`
	case "/v1/purge":
		return path, `{"up_to":1}`
	case "/v1/forget":
		return path, `{"member":"gone"}`
	case "/v1/unblock":
		return path, `{"caller":{"account":"2"}}`
	case "/debug/pprof/trace":
		return path + "?seconds=0.001", ""
	}
	return path, ""
}

// replace changes all endpoints before the front serves.
func replace(n *node, change func(*server.Endpoint)) {
	table := n.Front.(*Front).endpoints()
	for i := range table {
		change(&table[i])
	}
	front := n.Front.(*Front)
	front.server = server.New(server.Config{Endpoints: table, Log: front.config.Log, AdminHosts: []string{"admin.test"}, Tokens: &n.Tokens})
}

// labelled returns a node whose endpoints answer with their own method and path.
func labelled(t *testing.T, s setup) *node {
	t.Helper()
	n := newFront(t, s)
	replace(n, func(e *server.Endpoint) {
		label := []byte(e.Method + " " + e.Path)
		if e.Raw != nil {
			e.Raw = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(label) })
			return
		}
		e.Handle = func(*server.Request) server.Answer {
			return server.Answer{Status: 200, ContentType: server.TypeText, Body: label}
		}
	})
	n.Client.Transport = n.Client.Transport.(*apitest.Transport).Next // the answers do not match the API's description
	n.Serve()
	return n
}

// Each endpoint answers only on its listeners, and only to its method. TestDescribedStatuses
// checks the handlers.
func TestEndpointsAnswerOnlyOnTheirListeners(t *testing.T) {
	n := labelled(t, setup{Rules: oneBucket, ForwardAuth: true})
	const (
		nothing = `{"type":"about:blank","title":"Not Found","status":404,"detail":"this port has no such path; `
		another = `{"type":"about:blank","title":"Method Not Allowed","status":405,"detail":"this path allows only `
	)
	const anywhere = `/openapi.json on the API port describes all paths"}`
	elsewhere := map[string]string{"api": `ask the admin port, which --admin sets"}`, "admin": `ask the API port, which --http sets"}`}
	same(t, "a path of neither", n.Send("GET", n.API+"/nope", "").Body, nothing+anywhere)
	for _, row := range served {
		field := strings.Fields(row)
		method, path := field[0], field[1]
		for name, address := range map[string]string{"api": n.API, "admin": n.Admin} {
			what := method + " " + path + " on " + name
			r := n.SendAs(method, address+path, "{}", "Content-Type", "application/json")
			if !strings.Contains(field[2], name) {
				same(t, what, r.Status, 404)
				advice := elsewhere[name]
				if path == "/v1/forward-auth/{path}" { // a prefix, which no router has
					advice = anywhere
				}
				same(t, what, r.Body, nothing+advice)
				same(t, what, r.Header.Get("Content-Type"), "application/problem+json")
				continue
			}
			same(t, what, r.Status, 200)
			same(t, what, r.Body, method+" "+path)
			for _, other := range []string{"GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "BREW"} {
				allow := allowedOn(path)
				if strings.Contains(allow, other) || method == server.AnyMethod {
					continue
				}
				r := n.Send(other, address+path, "")
				same(t, other+" "+path, r.Status, 405)
				same(t, other+" "+path, strings.Join(r.Header["Allow"], "|"), allow)
				same(t, other+" "+path, r.Header.Get("Content-Type"), "application/problem+json")
				if other != "HEAD" {
					same(t, other+" "+path, r.Body, another+allow+`"}`)
				}
			}
		}
	}
}

// allowedOn returns the header Allow of a path.
func allowedOn(path string) string {
	var methods []string
	for _, row := range served {
		if field := strings.Fields(row); field[1] == path {
			methods = append(methods, strings.Replace(field[0], "GET", "GET, HEAD", 1))
		}
	}
	slices.Sort(methods)
	return strings.Join(methods, ", ")
}

// The answer to HEAD is that to GET without the body.
func TestHead(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	for _, at := range []struct{ address, path, length string }{
		{n.API, "/healthz", "3"}, {n.API, "/readyz", "6"}, {n.Admin, "/healthz", "3"}, {n.Admin, "/readyz", "6"},
	} {
		c := n.Dial(at.address)
		// A second request on the connection would find a stray body.
		for range 2 {
			c.Send("HEAD " + at.path + " HTTP/1.1\r\nHost: x\r\n\r\n")
			resp, err := http.ReadResponse(c.Reader, &http.Request{Method: "HEAD"})
			if err != nil {
				t.Fatal(err)
			}
			same(t, at.path, resp.StatusCode, 200)
			same(t, at.path, resp.Header.Get("Content-Length"), at.length)
			same(t, at.path, resp.Header.Get("Content-Type"), "text/plain; charset=utf-8")
		}
	}
	for _, path := range []string{"/metrics", "/v1/cluster", "/debug/pprof/"} {
		r := n.Send("HEAD", n.Admin+path, "")
		same(t, path, r.Status, 200)
		same(t, path, r.Body, "")
	}
	r := n.Send("HEAD", n.API+"/nope", "")
	same(t, "no such path", r.Status, 404)
	same(t, "no such path", r.Body, "")
}

// Another spelling of a path never reaches an endpoint of the other listener.
func TestSpellingsOfPaths(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	for _, path := range []string{
		"/", "/v1", "/v1/decide/", "/V1/decide", "/healthz/", "/metrics", "//metrics", "/%6detrics", "/healthz/../metrics",
		"/v1/cluster", "/healthz%00", "/healthz;x", "/debug/pprof/heap", "/healthz/..%2fmetrics", "/v1/%2e%2e/debug/pprof/",
	} {
		c := n.Dial(n.API)
		c.Send("GET " + path + " HTTP/1.1\r\nHost: x\r\n\r\n")
		r := c.Receive()
		if r.Status != 404 && r.Status != 400 || !strings.HasPrefix(r.Body, `{"type":"about:blank"`) {
			t.Errorf("%s: HTTP %d %s", path, r.Status, r.Body)
		}
	}
	same(t, "query", n.Send("GET", n.API+"/healthz?a=1", "").Status, 200)
	same(t, "query on admin", n.Send("GET", n.Admin+"/healthz?a=1", "").Status, 200)
}
