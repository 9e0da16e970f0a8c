package httpfront

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"weir/cluster"
	"weir/httpfront/internal/server"
	"weir/tests/kit/apitest"
	"weir/tests/kit/testclock"
)

// bannedOrders refuses one route, so the status shows which route a node has found.
const bannedOrders = "version: 1\nbuckets: {ban: {limit: 0, window: 1h}}\nroutes: {\"POST /shops/:id/orders\": [ban]}\n"

// extAuthz returns the call that Envoy makes for a client's request.
func extAuthz(method, target, headers, body string) string {
	return fmt.Sprintf("%s /v1/forward-auth%s HTTP/1.1\r\nHost: shop.example\r\nX-Forwarded-For: 192.0.2.1\r\n%sContent-Length: %d\r\n\r\n%s",
		method, target, headers, len(body), body)
}

func sendRaw(n *node, request string) apitest.Reply {
	c := n.Dial(n.API)
	c.Send(request)
	return c.Receive()
}

func TestExtAuthzReadsOnlyTheRequestLine(t *testing.T) {
	n := start(t, setup{Rules: bannedOrders, ForwardAuth: true})
	const forged = "X-Forwarded-Method: GET\r\nX-Forwarded-Uri: /\r\nX-Original-Method: PUT\r\nX-Original-URI: /x\r\nOrigin: https://shop.example\r\n"
	for line, want := range map[string]int{
		"POST /shops/1/orders":             429,
		"post /shops/1/orders":             429,
		"POST /shops/1/orders?refusal=403": 429,
		"POST /shops/1/orders?refusal=%zz": 429,
		"POST /shops/a%2Fb/orders":         429, // normalising would lose this route and the next ones
		"POST /shops/a%3Fb/orders":         429,
		"POST /shops/%25zz/orders":         429,
		"POST //host/shops/1/orders":       429,
		"POST /../../../shops/1/orders":    429,
		"GET /shops/1/orders":              200,
		"PROPFIND /shops/1/orders":         200,
		"CONNECT /":                        200,
		"OPTIONS *":                        200,
		"GET /http://host/healthz":         200,
		"POST /shops/%zz/orders":           400,
		"POST /shops/1/orders#x":           400,
		"POST #":                           400,
		"POST x/../forward-auth":           400,
	} {
		method, target, _ := strings.Cut(line, " ")
		same(t, line, sendRaw(n, extAuthz(method, target, "", "")).Status, want)
		same(t, line+" with forged headers", sendRaw(n, extAuthz(method, target, forged, "")).Status, want)
	}
}

func TestExtAuthzReachesNoOtherEndpoint(t *testing.T) {
	on, off := labelled(t, setup{Rules: bannedOrders, ForwardAuth: true}), labelled(t, setup{Rules: bannedOrders})
	for _, target := range []string{
		"/", "/../decide", "/%2e%2E/decide", "/..%2fcheck", "%2f../decide", "/%zz/../../decide", "//../decide", "x/../decide",
		"/../forward-auth?refusal=403", "/../../healthz", "/../allowances/greet", "/http://host/v1/decide",
	} {
		request := extAuthz("POST", target, "", "{}")
		same(t, target, sendRaw(on, request).Body, "ANY /v1/forward-auth/{path}")
		same(t, target+" without forward-auth", sendRaw(off, request).Status, 404)
	}
}

// Envoy can pass on the client's body, and uses one connection for many clients.
func TestExtAuthzNeverReadsABodyAsARequest(t *testing.T) {
	n := start(t, setup{Rules: bannedOrders, ForwardAuth: true})
	const smuggled = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"
	for _, method := range []string{"GET", "POST", "TRACE", "CONNECT", "BREW"} {
		c := n.Dial(n.API)
		c.Send(extAuthz(method, "/", "", smuggled))
		same(t, method, c.Receive().Status, 200)
		c.Send(extAuthz("POST", "/shops/1/orders", "", ""))
		same(t, "the call after "+method, c.Receive().Status, 429)
		c.Send(extAuthz(method, "/", "", strings.Repeat(smuggled, 300)))
		same(t, method+" with a long body", c.Receive().Status, 200)
		same(t, "the connection has ended", c.Ended(), true)
	}
}

func TestPathAfterAScriptSharesItsBucket(t *testing.T) {
	const rules = "version: 1\nbuckets: {login: {limit: 2, window: 1h}}\nroutes: {POST /login.php: [login]}\n"
	const decide = `{"method":"POST","path":%q,"caller":{"ip":"192.0.2.1"}}`
	for way, ask := range map[string]func(n *node, path string) bool{
		"forward auth": func(n *node, path string) bool { return forward(n, "POST", path).Status == 429 },
		"Envoy":        func(n *node, path string) bool { return sendRaw(n, extAuthz("POST", path, "", "")).Status == 429 },
		"decide": func(n *node, path string) bool {
			return strings.Contains(n.Send("POST", n.API+"/v1/decide", fmt.Sprintf(decide, path)).Body, `"status":429`)
		},
	} {
		t.Run(way, func(t *testing.T) {
			n := start(t, setup{Rules: rules, ForwardAuth: true})
			var refused []bool
			for _, path := range []string{"/login.php/x", "/login.php", "/login.php", "/login.php/x.php", "/a.php/../login.php/x"} {
				refused = append(refused, ask(n, path))
			}
			same(t, "refused", fmt.Sprint(refused), "[false false true true true]")
		})
	}
}

func TestAnswerNamesAScriptOnlyIfThePathHasNoRoute(t *testing.T) {
	const rules = "version: 1\nbuckets: {all: {limit: 1, window: 1h}}\nroutes: {POST /index.php: [all], POST /login: []}\n"
	n := start(t, setup{Rules: rules})
	for _, c := range []struct{ path, want string }{
		{"/index.php/login", "true POST /login"},
		{"/index.php/login", "false POST /login"},
		{"/index.php/x", "false POST /index.php"},
	} {
		var answer struct {
			Allowed bool
			Route   string
		}
		r := n.Send("POST", n.API+"/v1/decide", fmt.Sprintf(`{"method":"POST","path":%q,"known":true,"caller":{"ip":"192.0.2.1"}}`, c.path))
		same(t, "error", json.Unmarshal([]byte(r.Body), &answer), nil)
		same(t, c.path, fmt.Sprint(answer.Allowed, " ", answer.Route), c.want)
	}
}

func TestAccountInLatin1BreaksNoAnswer(t *testing.T) {
	const rules = `version: 1
forward_auth: {from: [127.0.0.1/32], identity_headers: [x-weir-account], params: {org: X-Org}}
buckets:
  seats: {limit: 1, period: month, key: [params.org, caller], report: true}
routes: {"*": [seats]}
`
	n := start(t, setup{Rules: rules, ForwardAuth: true, Change: func(c *cluster.Config) { c.Wall = testclock.New().Now }})
	for _, want := range []int{200, 429} {
		same(t, "the status", sendRaw(n, extAuthz("GET", "/", "X-Org: acme\r\nX-Weir-Account: J\xfcrgen\r\n", "")).Status, want)
	}
	why := n.SendAs("POST", n.Admin+"/v1/why", `{"params":{"org":"acme"}}`, "Content-Type", server.TypeJSON)
	same(t, "why: "+why.Body, fmt.Sprint(why.Status, strings.Contains(why.Body, "\"account\":\"J\ufffdrgen\"")), "200 true")
}
