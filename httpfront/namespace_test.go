package httpfront

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/ring"
	"weir/tests/kit/apitest"
	"weir/tests/kit/foldertest"
)

// application returns the file of a namespace. Its limit tells in an answer which file has decided.
func application(limit int) string {
	return fmt.Sprintf(`version: 1
shared_buckets: [team]
buckets: {user: {limit: %[1]d, window: 1h}}
routes: {GET /team: [user, team], "*": [user]}
allowances: {login: {tries: {kind: quota, key: account, limit: %[1]d, window: 1h}}}
response: {headers: always}
`, limit)
}

var applications = foldertest.Files{
	"default": "version: 1\nbuckets: {team: {limit: 100, window: 1h, key: [account]}}",
	"shop":    application(20),
	"blog":    application(30),
}

const (
	shopToken    = "shop-token-of-a-test"
	orphanToken  = "orphan-token-of-a-test"
	supportToken = "support-token-of-a-test"

	namespaceTokens = someTokens + "\ndecide:shop " + shopToken + "\ndecide:wiki " + orphanToken + "\nsupport " + supportToken

	getRoot  = `{"route":"GET /","caller":{"account":"1"}}`
	getTeam  = `{"route":"GET /team","caller":{"account":"1"}}`
	oneLogin = `{"subject":{"account":"1"}}`
	checkOfK = `{"checks":[{"key":"k","limit":5,"window":"1h"}]}`
)

func startApplications(w *world, files foldertest.Files) *node {
	n := w.Start(setup{Rules: "version: 1", ForwardAuth: true, Tokens: namespaceTokens})
	n.Limiter.SetPolicy(files.Policy(w.T))
	w.Settle(n)
	return n
}

// namespacedCall is a valid call, apart from its namespace.
type namespacedCall struct {
	onAdmin            bool
	method, path, body string
}

var (
	decideCalls = []namespacedCall{
		{false, "POST", "/v1/decide", getRoot},
		{false, "POST", "/v1/decide", "[" + getRoot + "]"},
		{false, "POST", "/v1/check", checkOfK},
		{false, "POST", "/v1/check", "[" + checkOfK + "]"},
		{false, "POST", "/v1/allowances/login", oneLogin},
		{false, "POST", "/v1/allowances/login", "[" + oneLogin + "]"},
		{false, "POST", "/v1/ping", "{}"},
		{true, "POST", "/v1/decide", getRoot},
	}
	forwardCalls = []namespacedCall{{false, "GET", "/v1/forward-auth", ""}, {false, "GET", "/v1/forward-auth/page", ""}}
	probeCalls   = []namespacedCall{
		{false, "GET", "/readyz", ""},
		{false, "GET", "/healthcheck", ""},
		{true, "GET", "/readyz", ""},
	}
	adminCalls = []namespacedCall{
		{true, "POST", "/v1/inspect", getRoot},
		{true, "POST", "/v1/counts", `{"route":"GET /","caller":{"account":"1"},"action":"refund"}`},
	}
)

func (c namespacedCall) send(n *node, prefix, token string) apitest.Reply {
	n.T.Helper()
	address := n.API
	if c.onAdmin {
		address = n.Admin
	}
	return n.SendAs(c.method, address+prefix+c.path, c.body, "Authorization", "Bearer "+token, "Content-Type", "application/json",
		"X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/", "X-Forwarded-For", "192.0.2.1")
}

// expectAll sends each call, and compares the summaries of the answers.
func expectAll(n *node, calls []namespacedCall, prefix, token, want string) {
	n.T.Helper()
	for _, c := range calls {
		same(n.T, fmt.Sprint(prefix, c), summarize(c.send(n, prefix, token)), want)
	}
}

// summarize returns the status of an answer, followed by the field and the detail if it is a problem.
func summarize(r apitest.Reply) string {
	var problem struct{ Field, Detail string }
	if json.Unmarshal([]byte(r.Body), &problem) != nil || problem.Detail == "" {
		return fmt.Sprint(r.Status)
	}
	return fmt.Sprintf("%d %s: %s", r.Status, problem.Field, problem.Detail)
}

// remainingIn posts a body to the API listener, and returns what each bucket has left, as in "user=19", or else the problem.
func remainingIn(n *node, target, token, body string) string {
	n.T.Helper()
	r := namespacedCall{method: "POST", body: body}.send(n, target, token)
	var decision struct {
		Buckets []struct {
			Bucket    string
			Remaining int
		}
	}
	if json.Unmarshal([]byte(r.Body), &decision) != nil || len(decision.Buckets) == 0 {
		return summarize(r)
	}
	var words []string
	for _, b := range decision.Buckets {
		words = append(words, fmt.Sprint(b.Bucket, "=", b.Remaining))
	}
	return strings.Join(words, " ")
}

func misdirected(n *node) string { return strings.Join(n.Limiter.Engine().Misdirected(), "; ") }

// hiddenFromVisitors is the answer of forward auth to every mistake in a namespace.
const hiddenFromVisitors = "400 namespace: the proxy names no valid namespace; the log of weir says why"

func TestEveryEndpointServesAKnownNamespace(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		for _, calls := range [][]namespacedCall{decideCalls, forwardCalls, probeCalls} {
			expectAll(n, calls, "/ns/blog", decideToken, "200")
			expectAll(n, calls, "/ns/shop", shopToken, "200")
			expectAll(n, calls, "", shopToken, "200")
		}
		expectAll(n, adminCalls, "/ns/shop", adminToken, "200")
		for prefix, want := range map[string]string{"/ns/shop": "user=14 login/tries=16", "/ns/blog": "user=27 login/tries=28"} {
			got := remainingIn(n, prefix+"/v1/decide", decideToken, peek(getRoot)) + " " +
				remainingIn(n, prefix+"/v1/allowances/login", decideToken, peek(oneLogin))
			same(t, "the counts under "+prefix, got, want)
		}
		same(t, "the mistakes", misdirected(n), "")
	})
}

func TestKeysOfChecksFollowThePrefixOrTheToken(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		for i, c := range []struct {
			prefix, token, body string
			remaining           int
		}{
			{"/ns/shop", decideToken, checkOfK, 4},
			{"", shopToken, checkOfK, 3},
			{"", shopToken, "[" + checkOfK + "]", 2},
			{"/ns/blog", decideToken, "[" + checkOfK + "]", 4},
			{"", decideToken, checkOfK, 4}, // checks need no routes, so the default namespace serves them
			{"/ns/default", decideToken, checkOfK, 3},
		} {
			answer := namespacedCall{false, "POST", "/v1/check", c.body}.send(n, c.prefix, c.token).Body
			if !strings.Contains(answer, fmt.Sprintf(`"remaining":%d,`, c.remaining)) {
				t.Errorf("call %d should leave %d, but the answer is %s", i, c.remaining, answer)
			}
		}
	})
}

func TestUnknownNamespaceGets400AtEveryEndpoint(t *testing.T) {
	const rule = " is malformed; a namespace has up to 32 lower-case letters, digits, - and _, beginning with a letter"
	long := strings.Repeat("a", 33)
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		for name, detail := range map[string]string{
			"shpo": `unknown namespace "shpo"`, "Shop": `"Shop"` + rule, "sh%6fp": `"sh%6fp"` + rule, long: `"` + long + `"` + rule,
		} {
			for _, calls := range [][]namespacedCall{decideCalls, probeCalls, adminCalls} {
				expectAll(n, calls, "/ns/"+name, adminToken, "400 namespace: "+detail)
			}
			expectAll(n, forwardCalls, "/ns/"+name, decideToken, hiddenFromVisitors)
		}
		expectAll(n, decideCalls, "", orphanToken, `400 namespace: unknown namespace "wiki"`)
		expectAll(n, forwardCalls, "", orphanToken, hiddenFromVisitors)

		r := namespacedCall{false, "GET", "/v1/forward-auth?refusal=403", ""}.send(n, "/ns/shpo", decideToken)
		same(t, "the answer for nginx", fmt.Sprint(r.Status, " ", r.Header.Get("X-Weir-Status")), "403 400")
	})
}

func TestNodeWithASingleFileKnowsNoNamespace(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	same(t, "a namespace", remainingIn(n, "/ns/shop/v1/decide", "", question), `400 namespace: unknown namespace "shop"`)
	same(t, "the default one", remainingIn(n, "/ns/default/v1/decide", "", question), "plain=1")
}

func TestTokenCannotLeaveItsNamespace(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		for _, name := range []string{"blog", "default", "unknown"} {
			expectAll(n, decideCalls, "/ns/"+name, shopToken, "400 namespace: this token is only for the namespace shop, not for "+name)
			expectAll(n, forwardCalls, "/ns/"+name, shopToken, hiddenFromVisitors)
		}
		same(t, "the blog's count", remainingIn(n, "/ns/blog/v1/decide", decideToken, getRoot), "user=29")
		for body, want := range map[string]string{
			`{"buckets":["blog/user"],"caller":{"account":"1"},"action":"reset"}`: `400 buckets: unknown bucket "blog/user"`,
			`{"buckets":["user"],"caller":{"account":"1"},"action":"reset"}`:      "user=20",
		} {
			same(t, body, remainingIn(n, "/v1/decide", shopToken, body), want)
		}
		r := sendRaw(n, rawPost("/v1/decide", shopToken, `{"namespace":"blog","route":"GET /","caller":{"account":"1"}}`))
		same(t, "a field in the body", r.Status, 400)
		for _, operation := range []string{"blog/login", "blog%2Flogin"} {
			same(t, operation, sendRaw(n, rawPost("/v1/allowances/"+operation, shopToken, oneLogin)).Status, 404)
		}
		for _, c := range adminCalls {
			same(t, c.path, c.send(n, "/ns/shop", shopToken).Status, 403)
		}
		same(t, "the blog's count afterwards", remainingIn(n, "/ns/blog/v1/decide", decideToken, peek(getRoot)), "user=29")
	})
}

func rawPost(target, token, body string) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\n"+
		"Content-Length: %d\r\n\r\n%s", target, token, len(body), body)
}

func TestMistypedPrefixNeverGets404(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		for _, target := range []string{
			"/ns//v1/decide", "/ns/v1/decide", "/ns/shop", "/ns/shop//v1/decide", "/ns/shop/ns/shop/v1/decide", "//ns/shop/v1/decide",
			"/ns/shop/../blog/v1/decide", "/ns/shop/%2e%2e/blog/v1/decide", "/%6es/shop/v1/decide", "/x/../ns/shop/v1/decide",
			"/ns/shop/v1/overrides",
		} {
			for _, address := range []string{n.API, n.Admin} {
				c := n.Dial(address)
				c.Send(rawPost(target, adminToken, getRoot))
				got, _, _ := strings.Cut(summarize(c.Receive()), ":")
				same(t, address+target, got, "400 namespace")
			}
		}
	})
}

func TestNodeThatMayOnlyLackAFileAnswers503(t *testing.T) {
	const lacks = "503 namespace: this node has no valid file for the namespace wiki, and other nodes have another policy; see weir status"
	const unknown = `400 namespace: unknown namespace "wiki"`
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		self := member("n1", ring.Active)
		n.Sees(self, member("n2", ring.Joining))
		for _, calls := range [][]namespacedCall{decideCalls, forwardCalls, probeCalls, adminCalls} {
			expectAll(n, calls, "/ns/wiki", adminToken, lacks)
		}
		expectAll(n, decideCalls, "", orphanToken, lacks)
		same(t, "the mistakes", misdirected(n), "")
		expectAll(n, decideCalls, "/ns/shop", shopToken, "200")
		expectAll(n, decideCalls, "/ns/wiki", shopToken, "400 namespace: this token is only for the namespace shop, not for wiki")

		agreeing := member("n2", ring.Joining)
		agreeing.Policy = self.Policy
		n.Sees(self, agreeing)
		expectAll(n, decideCalls, "/ns/wiki", adminToken, unknown)
		n.Sees(self, member("n2", ring.Failed))
		expectAll(n, decideCalls, "/ns/wiki", adminToken, unknown)
	})
}

func TestNamespaceWithoutAValidFileAnswers503(t *testing.T) {
	const unavailable = "namespace: this node has no valid file for the namespace shop; see weir status"
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications.With("shop", foldertest.Broken))
		for _, calls := range [][]namespacedCall{decideCalls, forwardCalls, probeCalls, adminCalls} {
			expectAll(n, calls, "/ns/shop", adminToken, "503 "+unavailable)
			expectAll(n, calls, "/ns/blog", adminToken, "200")
		}
		expectAll(n, decideCalls, "", shopToken, "503 "+unavailable)
		expectAll(n, probeCalls, "", "", "200")
		expectAll(n, []namespacedCall{{false, "GET", "/v1/forward-auth?unready=502", ""}}, "/ns/shop", shopToken, "502 "+unavailable)
		same(t, "an operator's name", remainingIn(n, "/v1/decide", adminToken, `{"buckets":["shop/user"]}`), "503 "+unavailable)
		same(t, "the mistakes", misdirected(n), "")
	})
}

func TestForgottenPrefixGets400UnlessDefaultHasRoutes(t *testing.T) {
	const missing = "missing, and default.yaml has no routes; end the node's address with /ns/NAME"
	for _, c := range []namespacedCall{
		{false, "POST", "/v1/decide", getRoot},
		{false, "POST", "/v1/decide", "[" + getRoot + "]"},
		{false, "POST", "/v1/allowances/login", oneLogin},
		{false, "POST", "/v1/allowances/login", "[" + oneLogin + "]"},
		forwardCalls[0],
		forwardCalls[1],
	} {
		virtually(t, func(t *testing.T, w *world) {
			n := startApplications(w, applications)
			r := c.send(n, "", decideToken)
			want := "400 namespace: " + missing
			if element, isArray := strings.CutPrefix(r.Body, `[{"error":`); isArray {
				r.Body = strings.TrimSuffix(element, "}]")
				r.Status = statusIn(t, r.Body)
			}
			if c.method == "GET" {
				want = hiddenFromVisitors
				same(t, "the log has the reason", strings.Contains(n.Log.String(), missing), true)
			}
			same(t, fmt.Sprint(c), summarize(r), want)
			same(t, fmt.Sprint("the mistake of ", c), misdirected(n), "without a namespace")

			const ownTeam = "buckets: {team: {limit: 9, window: 1h}, "
			withRoutes := strings.Replace(application(40), "shared_buckets: [team]\nbuckets: {", ownTeam, 1)
			n.Limiter.SetPolicy(applications.With("default", withRoutes).Policy(t))
			r = c.send(n, "", decideToken)
			same(t, fmt.Sprint(c, " with routes"), fmt.Sprint(r.Status, strings.Contains(r.Body, "error")), "200 false")
		})
	}
}

// statusIn returns the status in the text of a problem.
func statusIn(t *testing.T, problem string) int {
	var p struct{ Status int }
	if err := json.Unmarshal([]byte(problem), &p); err != nil {
		t.Fatal(err)
	}
	return p.Status
}

func TestVisitorChoosesNoNamespace(t *testing.T) {
	const headers = "X-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Prefix: /ns/blog\r\nX-Weir-Namespace: blog\r\nReferer: /ns/blog/\r\n"
	// limitOf returns the limit of the file that has decided, or else the problem.
	limitOf := func(n *node, target, token, more string) string {
		r := sendRaw(n, "GET "+target+" HTTP/1.1\r\nHost: blog\r\nAuthorization: Bearer "+token+"\r\n"+headers+more+"\r\n")
		if limit := r.Header.Get("X-RateLimit-Limit"); limit != "" {
			return limit
		}
		return summarize(r)
	}
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		for _, path := range []string{
			"/ns/blog/", "/ns/blog/v1/forward-auth", "/?namespace=blog&x=/ns/blog/", "/../../ns/blog/v1/forward-auth",
			"/../../../../ns/blog/v1/forward-auth/x", "/../../../blog/v1/decide", "/%2e%2e/%2E%2E/%2e%2e/%2e%2e/ns/blog/v1/forward-auth",
			"/..%2f..%2f..%2f..%2fns%2fblog%2fv1%2fforward-auth", "/%6es/%62log/", "//ns/blog/", "/./ns/./blog/",
		} {
			forwarded := "X-Forwarded-Method: GET\r\nX-Forwarded-Uri: " + path + "\r\n"
			for _, site := range []struct{ prefix, token, want string }{
				{"/ns/shop", decideToken, "20"}, {"", shopToken, "20"}, {"", decideToken, hiddenFromVisitors},
			} {
				endpoint := site.prefix + "/v1/forward-auth"
				same(t, endpoint+path, limitOf(n, endpoint+path, site.token, ""), site.want)
				same(t, endpoint+" for "+path, limitOf(n, endpoint, site.token, forwarded), site.want)
			}
		}
		const root = "X-Forwarded-Method: GET\r\nX-Forwarded-Uri: /\r\n"
		same(t, "a visitor's query", limitOf(n, "/ns/shop/v1/forward-auth?/ns/blog/&namespace=blog", decideToken, root), "20")
		const visitor = `{"route":"GET /","caller":{"ip":"192.0.2.1"},"action":"peek"}`
		same(t, "the blog's count", remainingIn(n, "/ns/blog/v1/decide", decideToken, visitor), "user=30")
	})
}

func TestNoEndpointResetsASharedBucketWithinANamespace(t *testing.T) {
	const (
		byName  = `{"buckets":["team"],"caller":{"account":"1"},"action":"reset"}`
		byRoute = `{"route":"GET /team","caller":{"account":"1"},"action":"reset"}`
		refusal = `the bucket \"team\" is shared, so only an operator can reset it, without a namespace`
	)
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		same(t, "in the shop", remainingIn(n, "/v1/decide", shopToken, getTeam), "user=19 team=99")
		same(t, "in the blog", remainingIn(n, "/ns/blog/v1/decide", decideToken, getTeam), "user=29 team=98")
		expectRefusal := func(c namespacedCall, prefix, token string) {
			t.Helper()
			if answer := c.send(n, prefix, token).Body; !strings.Contains(answer, refusal) {
				t.Errorf("%s%v with %s: %s", prefix, c, token, answer)
			}
		}
		for _, body := range []string{byName, byRoute, "[" + byName + "]", "[" + getRoot + "," + byRoute + "]"} {
			for _, c := range []namespacedCall{
				{false, "POST", "/v1/decide", body}, {false, "POST", "/v1/decide?by=anna", body}, {true, "POST", "/v1/decide", body},
			} {
				expectRefusal(c, "", shopToken)
				expectRefusal(c, "/ns/shop", decideToken)
				expectRefusal(c, "/ns/shop", adminToken)
			}
		}
		expectRefusal(namespacedCall{true, "POST", "/v1/decide", byName}, "/ns/shop", supportToken)
		expectRefusal(namespacedCall{true, "POST", "/v1/counts", byName}, "/ns/shop", adminToken)
		expectAll(n, []namespacedCall{
			{false, "POST", "/v1/check", `{"action":"reset","checks":[{"key":"team","limit":100,"window":"1h"}]}`},
			{false, "POST", "/v1/allowances/login", `{"action":"reset","subject":{"account":"1"}}`},
		}, "", shopToken, "200")
		same(t, "afterwards", remainingIn(n, "/ns/blog/v1/decide", decideToken, peek(getTeam)), "user=29 team=98")

		same(t, "a refund", remainingIn(n, "/v1/decide", shopToken, strings.Replace(byName, "reset", "refund", 1)), "team=99")
		same(t, "an operator's reset", remainingIn(n, "/v1/decide", adminToken, byName), "team=100")
	})
}

func TestNodeRemembersAFewMisdirectedCallsForAMinute(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := startApplications(w, applications)
		decide := decideCalls[0]
		for _, calls := range [][]namespacedCall{probeCalls, adminCalls, {{true, "POST", "/v1/decide", getRoot}}} {
			expectAll(n, calls, "/ns/shpo", adminToken, `400 namespace: unknown namespace "shpo"`)
		}
		same(t, "a call without a token", decide.send(n, "/ns/shpo", "").Status, 401)
		same(t, "after probes, operators and strangers", misdirected(n), "")

		decide.send(n, "/ns/shpo", decideToken)
		n.Clock.Advance(30 * time.Second)
		forwardCalls[0].send(n, "/ns/blog", shopToken)
		sendRaw(n, rawPost("/ns/\u202e\u00e4"+strings.Repeat("x", 1000)+"/v1/decide", decideToken, getRoot))
		const token = "for blog with a token of shop; "
		odd := `for the unknown namespace "\u202e\u00e4` + strings.Repeat("x", 38) + `"`
		const typo = `; for the unknown namespace "shpo"`
		const others = "; with other mistakes in their namespace"
		same(t, "three mistakes", misdirected(n), token+odd+typo)
		for i := range 200 {
			decide.send(n, fmt.Sprint("/ns/unheard", i), decideToken)
		}
		same(t, "many mistakes", misdirected(n), token+odd+typo+others)
		metrics := n.SendAs("GET", n.Admin+"/metrics", "", "Authorization", "Bearer "+adminToken).Body
		same(t, "names in the metrics", strings.Contains(metrics, "unheard") || strings.Contains(metrics, "shpo"), false)

		n.Clock.Advance(29 * time.Second)
		forwardCalls[0].send(n, "/ns/blog", shopToken)
		same(t, "after 59 s", misdirected(n), token+odd+typo+others)
		n.Clock.Advance(time.Second)
		same(t, "after 60 s", misdirected(n), token+odd+others)
		n.Clock.Advance(30 * time.Second)
		same(t, "the mistake that was repeated", misdirected(n), "for blog with a token of shop")
		n.Clock.Advance(29 * time.Second)
		same(t, "a minute after the last call", misdirected(n), "")
	})
}
