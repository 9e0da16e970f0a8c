package httpfront

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
	"time"

	"weir/httpfront/internal/server"
	"weir/tests/kit/apitest"
	"weir/tests/kit/fronttest"
)

// forwardRules has each kind of limit that can apply to forward-auth.
const forwardRules = `version: 1
global: {limit: 5, window: 10s, flags: {BIG: 50}}
bypass_flag: FREE
client_ip: {trusted_hops: 2}
forward_auth:
  from: [127.0.0.1/32]
  identity_headers: [x-weir-account, x-weir-credential, X-Weir-Application, x-weir-bot, x-weir-flags, x-weir-locale]
buckets:
  "orders::shop_id": {limit: 2, window: 10s}
  "bulk": {limit: 1, window: 10s}
  "mail": {limit: 1, window: 10s, keyed_by: email}
  "hook::webhook_id": {limit: 3, window: 30s, exempt_from_global: true}
routes:
  GET /shops/:shop_id/orders: ["orders::shop_id", "bulk?bulk", "mail"]
  POST /hooks/:webhook_id/:token: ["hook::webhook_id"]
  GET /health: []
`

// forward sends the request of a proxy for a client at 192.0.2.7, behind another proxy. It adds
// the given headers.
func forward(n *node, method, target string, headers ...string) apitest.Reply {
	n.T.Helper()
	return n.SendAs("GET", n.API+"/v1/forward-auth", "", append(headers,
		"X-Forwarded-Method", method, "X-Forwarded-Uri", target, "X-Forwarded-For", "203.0.113.9, 192.0.2.7, 10.0.0.1")...)
}

// limits returns the headers about limits that the answer has, as name=value.
func limits(r apitest.Reply) string {
	var found []string
	for _, name := range []string{"Retry-After", "X-RateLimit-Scope", "X-RateLimit-Global", "X-RateLimit-Limit", "X-RateLimit-Remaining",
		"X-RateLimit-Reset", "X-RateLimit-Reset-After", "X-RateLimit-Bucket", "RateLimit-Policy", "RateLimit",
		"RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset", "X-Weir-Status", "X-Weir-Body"} {
		for _, value := range r.Header.Values(name) {
			found = append(found, name+"="+value)
		}
	}
	return strings.Join(found, " ")
}

func TestForwardAuthIsOff(t *testing.T) {
	n := start(t, setup{Rules: forwardRules})
	same(t, "not switched on", forward(n, "GET", "/health").Status, 404)
}

func TestForwardAuthNotReady(t *testing.T) {
	n := start(t, setup{Rules: forwardRules, ForwardAuth: true, NotReady: true})
	r := n.SendAs("GET", n.API+"/v1/forward-auth?refusal=403", "")
	same(t, "status", r.Status, 503)
	same(t, "headers", limits(r), "Retry-After=1")
}

// The answer is the refusal for the client, or has only headers.
func TestForwardAuthAnswers(t *testing.T) {
	n := start(t, setup{Rules: forwardRules, ForwardAuth: true})
	const path = "/api/v1/shops/4%32/orders?page=2"
	for range 2 {
		r := forward(n, "GET", path)
		same(t, "allowed", r.Status, 200)
		same(t, "body", r.Body, "")
		same(t, "headers of who has no account", limits(r), "")
	}
	const body = `{"code":"RATE_LIMITED","message":"` + english + `","global":false,"retry_after":5}`
	r := forward(n, "HEAD", "/shops/42/orders")
	same(t, "refused", r.Status, 429)
	same(t, "body", r.Body, body)
	same(t, "type", r.Header.Get("Content-Type"), "application/json")
	same(t, "headers", limits(r), "Retry-After=5 X-RateLimit-Scope=user X-RateLimit-Limit=2 X-RateLimit-Remaining=0 "+
		"X-RateLimit-Reset=1767225610 X-RateLimit-Reset-After=10 X-RateLimit-Bucket=352864a12ec0d923")
	same(t, "another shop", forward(n, "GET", "/shops/43/orders").Status, 200)

	// An unknown route counts against the global bucket, and so did the requests before.
	same(t, "the fifth", forward(n, "GET", "/nowhere").Status, 200)
	r = forward(n, "GET", "/nowhere")
	same(t, "beyond the global limit", r.Status, 429)
	same(t, "headers", limits(r), "Retry-After=2 X-RateLimit-Scope=global X-RateLimit-Global=true")
	same(t, "a route without buckets", forward(n, "GET", "/health").Status, 200)
	same(t, "the same, written oddly", forward(n, "GET", "//health").Status, 429)

	// Answers for a webhook describe its limit.
	r = forward(n, "POST", "/hooks/7/secret")
	same(t, "headers", limits(r), "X-RateLimit-Limit=3 X-RateLimit-Remaining=2 X-RateLimit-Reset=1767225610 X-RateLimit-Reset-After=10 X-RateLimit-Bucket=75a0a462861c7723")
	same(t, "body", r.Body, "")
	same(t, "type", r.Header.Get("Content-Type"), "")
}

// Servers treat all these as one path, so they must share a bucket.
func TestSpellingsOfAPathShareItsBucket(t *testing.T) {
	const rules = `version: 1
buckets:
  "shop::shop_id": {limit: 1000, window: 1h}
  "orders::shop_id": {limit: 2, window: 1h}
routes:
  GET /shops/:shop_id: ["shop::shop_id"]
  GET /shops/:shop_id/orders: ["shop::shop_id", "orders::shop_id"]
`
	n := start(t, setup{Rules: rules, ForwardAuth: true})
	same(t, "first", forward(n, "GET", "/shops/42;1/orders").Status, 200)
	same(t, "second", forward(n, "GET", "/shops/42%2Forders").Status, 200)
	for _, path := range []string{"/shops/42/orders", "/shops/%34%32/orders", "/shops/42;1/orders", "/shops/42;2/orders", "/shops/42%3b3/orders",
		"/shops/42%2Forders", "/shops/42%2forders;x", "/shops%5C42/orders", "/shops//42/orders", "/shops/x/../42/orders", "/shops/42/orders;jsessionid=1",
		"/Shops/42/Orders", "/shops/42/orders/", "/shops/42/orders.json", "/index.php/shops/42/orders", "/shops/42/orders;/x/y"} {
		same(t, path, forward(n, "GET", path).Status, 429)
	}
	same(t, "another shop", forward(n, "GET", "/shops/43/orders").Status, 200)
	same(t, "another route", forward(n, "GET", "/shops/42").Status, 200)
}

// If servers may read a path as one of two routes, it counts against both, but only once
// against a shared bucket.
func TestPathOfTwoRoutesCountsAgainstBoth(t *testing.T) {
	const rules = `version: 1
ratelimit_headers: draft-10
global: {limit: 100, window: 1h}
buckets:
  "all": {limit: 10, window: 1h}
  "search": {limit: 20, window: 1h}
  "scoped": {limit: 30, window: 1h}
routes:
  GET /search/:text: ["all", "search"]
  GET /search/:scope/:text: ["all", "scoped"]
`
	n := start(t, setup{Rules: rules, ForwardAuth: true})
	r := forward(n, "GET", "/search/a%2Fb")
	same(t, "status", r.Status, 200)
	same(t, "left", r.Header.Get("RateLimit"), `"global";r=99;t=3564,"all";r=9;t=3240,"search";r=19;t=3420,"scoped";r=29;t=3480`)
}

// For proxies that understand only 403, headers have the real status and body, in ASCII.
func TestRefusalAs403(t *testing.T) {
	n := start(t, setup{Rules: forwardRules, ForwardAuth: true})
	ask := func(target string, headers ...string) apitest.Reply {
		t.Helper()
		return n.SendAs("GET", n.API+"/v1/forward-auth?refusal=403", "", append(headers, "X-Forwarded-Method", "GET", "X-Forwarded-Uri", target)...)
	}
	seen := []string{"X-Forwarded-For", "192.0.2.7, 10.0.0.1", "Accept-Language", "ja"}
	for range 2 {
		r := ask("/shops/1/orders", seen...)
		same(t, "allowed", r.Status, 200)
		same(t, "mark", r.Header.Get("X-Weir-Allowed"), "true")
	}
	r := ask("/shops/1/orders", seen...)
	same(t, "refused", r.Status, 403)
	same(t, "mark", r.Header.Get("X-Weir-Allowed"), "")
	same(t, "true status", r.Header.Get("X-Weir-Status"), "429")
	same(t, "wait", r.Header.Get("Retry-After"), "5")
	sent := r.Header.Get("X-Weir-Body")
	if strings.ContainsFunc(sent, func(c rune) bool { return c < ' ' || c > '~' }) {
		t.Errorf("the header has more than ASCII: %q", sent)
	}
	var header, body map[string]any
	if err := json.Unmarshal([]byte(sent), &header); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(r.Body), &body); err != nil {
		t.Fatal(err)
	}
	same(t, "message", header["message"], body["message"])
	if !strings.Contains(r.Body, "。") {
		t.Errorf("the message is not in Japanese: %s", r.Body)
	}

	r = ask("/health")
	same(t, "no address", r.Status, 403)
	same(t, "headers", limits(r), `X-Weir-Status=403 X-Weir-Body={"code":"FORBIDDEN","message":"You are not allowed to do that."}`)
	r = ask("/shops/%c0%ae/orders", seen...)
	same(t, "a malformed path", r.Status, 403)
	same(t, "headers", limits(r), `X-Weir-Status=400 X-Weir-Body={"type":"about:blank","title":"Bad Request","status":400,"detail":"the path is malformed"}`)
	r = n.SendAs("GET", n.API+"/v1/forward-auth?refusal=429", "")
	same(t, "another status", r.Status, 400)
	same(t, "beyond the BMP", asciiJSON([]byte(`"é😀"`)), `"\u00e9\ud83d\ude00"`)
}

// The address counts as trusted proxies have seen it, in any notation.
func TestForwardedAddress(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nglobal: {limit: 1, window: 1h}\nclient_ip: {header: X-Client, trusted_hops: 2}\n", ForwardAuth: true})
	ask := func(lines ...string) int {
		t.Helper()
		headers := []string{"X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/", "X-Forwarded-For", "198.51.100.1, 198.51.100.2"}
		for _, line := range lines {
			headers = append(headers, "X-Client", line)
		}
		return n.SendAs("GET", n.API+"/v1/forward-auth", "", headers...).Status
	}
	for _, c := range []struct {
		want  int
		lines []string
	}{
		{200, []string{"192.0.2.1, 10.0.0.1"}},
		{429, []string{"192.0.2.1,10.0.0.1"}},
		{429, []string{"203.0.113.1, 192.0.2.1, 10.0.0.1"}}, // the first one is forged
		{429, []string{"203.0.113.1", "192.0.2.1", "10.0.0.1"}},
		{429, []string{"203.0.113.1, 192.0.2.1:4711", "10.0.0.1"}},
		{429, []string{"::ffff:192.0.2.1, 10.0.0.1"}},
		{429, []string{"[::ffff:192.0.2.1]:4711, 10.0.0.2"}},
		{200, []string{"2001:db8::1, 10.0.0.1"}},
		{429, []string{"[2001:DB8::2]:443, 10.0.0.1"}}, // of the same /64
		{429, []string{"[2001:db8::3], 10.0.0.1"}},
		{403, nil},
		{403, []string{""}},
		{403, []string{"192.0.2.2"}}, // it did not pass both proxies
		{403, []string{"192.0.2.2, , 10.0.0.1"}},
		{403, []string{"192.0.2.2, unknown, 10.0.0.1"}},
		{403, []string{"192.0.2.2, 192.0.2.3:x, 10.0.0.1"}},
		{403, []string{"192.0.2.2, 192.0.2.3 192.0.2.4, 10.0.0.1"}},
		{200, []string{"garbage,,\"', 192.0.2.2, 10.0.0.1"}},
	} {
		if got := ask(c.lines...); got != c.want {
			t.Errorf("%q: HTTP %d, want %d", c.lines, got, c.want)
		}
	}
}

// Only headers that the policy lists count, and only from proxies that it lists.
func TestForwardedIdentity(t *testing.T) {
	bot := []string{"X-Weir-Account", "1001", "X-Weir-Credential", "bot"}
	const botHeaders = "X-RateLimit-Limit=2 X-RateLimit-Remaining=1 X-RateLimit-Reset=1767225605 X-RateLimit-Reset-After=5 X-RateLimit-Bucket=352864a12ec0d923"
	var n *node // the latest
	ask := func(t *testing.T, rules string, headers ...string) (first apitest.Reply, refused int) {
		t.Helper()
		n = start(t, setup{Rules: rules, ForwardAuth: true})
		first = forward(n, "GET", "/shops/1/orders", headers...)
		for range 7 {
			if forward(n, "GET", "/shops/1/orders", headers...).Status != 200 {
				refused++
			}
		}
		return first, refused
	}
	t.Run("believed", func(t *testing.T) {
		r, refused := ask(t, forwardRules, bot...)
		same(t, "a bot", limits(r), botHeaders)
		same(t, "refused", refused, 6)
		r, refused = ask(t, forwardRules, append(bot, "X-Weir-Bot", "false")...)
		same(t, "none after all", limits(r), "")
		same(t, "refused", refused, 6)
		_, refused = ask(t, forwardRules, append(bot, "X-Weir-Flags", "OTHER, FREE")...)
		same(t, "refused though exempt", refused, 0)
		r, _ = ask(t, forwardRules, append(bot, "X-Weir-Credential", "session")...)
		same(t, "two credentials", r.Body, undecidable)
		loggedBy(n, `field=x-weir-credential error="sent with several values"`)
		r, _ = ask(t, forwardRules, "X-Weir-Account", "1", "X-Weir-Credential", "cookie")
		same(t, "no such credential", r.Body, undecidable)
		loggedBy(n, `field=x-weir-credential error="unknown credential \"cookie\"; use session, bot, bearer or admin_api_key"`)
		r, _ = ask(t, forwardRules, "X-Weir-Bot", "1")
		same(t, "no boolean", r.Body, undecidable)
		loggedBy(n, `field=x-weir-bot error="true or false is wanted"`)
	})
	forged := append(bot, "X-Weir-Flags", "FREE", "X-Weir-Bot", "true", "X-Weir-Locale", "ja")
	for what, edit := range map[string][2]string{
		"another proxy": {"from: [127.0.0.1/32]", "from: [127.0.0.2/32]"},
		"no proxy":      {"from: [127.0.0.1/32]", "from: []"},
		"no header":     {"identity_headers: [x-weir-account, x-weir-credential, X-Weir-Application, x-weir-bot, x-weir-flags, x-weir-locale]", "identity_headers: []"},
	} {
		t.Run(what, func(t *testing.T) {
			rules := strings.Replace(forwardRules, edit[0], edit[1], 1)
			if rules == forwardRules {
				t.Fatal("the replacement changed nothing")
			}
			r, refused := ask(t, rules, forged...)
			same(t, "status", r.Status, 200)
			same(t, "headers", limits(r), "")
			same(t, "refused", refused, 6)
		})
	}
}

// A client cannot get another limit with forged headers.
func TestForgedForwards(t *testing.T) {
	n := start(t, setup{Rules: forwardRules, ForwardAuth: true})
	for what, headers := range map[string][]string{
		"another path":     {"X-Forwarded-Uri", "/health"},
		"another method":   {"X-Forwarded-Method", "POST"},
		"the other path":   {"X-Original-URI", "/health"},
		"the other method": {"X-Original-Method", "POST"},
		"another spelling": nil,
	} {
		target := "/shops/1/orders"
		if headers == nil {
			target = "/hooks/7/../8/x/../../../shops/1/orders"
			headers = []string{"X-Original-URI", "/shops/1/orders"}
		}
		same(t, what, forward(n, "GET", target, headers...).Status, 400)
	}
	same(t, "without method", n.SendAs("GET", n.API+"/v1/forward-auth", "", "X-Original-URI", "/").Body,
		`{"type":"about:blank","title":"Bad Request","status":400,"detail":"missing; the proxy is to send the request's method","field":"x-forwarded-method"}`)
	same(t, "without path", n.SendAs("GET", n.API+"/v1/forward-auth", "", "X-Original-Method", "GET").Body,
		`{"type":"about:blank","title":"Bad Request","status":400,"detail":"missing; the proxy is to send the request's path","field":"x-forwarded-uri"}`)
}

// The request of a proxy may have the headers and the body of the client's request.
func TestHeadersOfSubRequests(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\n", ForwardAuth: true})
	for _, method := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "PROPFIND"} {
		r := n.SendAs(method, n.API+"/v1/forward-auth", "no JSON", "Host", "shop.example", "Origin", "https://shop.example",
			"Content-Type", "multipart/form-data; boundary=x", "Authorization", "Basic Zm9vOmJhcg==", "Cookie", "a=b",
			"X-Original-Method", "POST", "X-Original-URI", "/", "X-Forwarded-For", "192.0.2.1")
		same(t, method, r.Status, 200)
	}
}

const fieldRules = `version: 1
ratelimit_headers: DRAFT
global: {limit: 100, window: 10s}
bypass_flag: FREE
buckets:
  "a::id": {limit: 4, window: 10s}
  "B\"\\": {limit: 60, window: 1500ms}
  "b\"\\": {limit: 10, window: 1h}
  "trial": {limit: 1, window: 1s, enforce: false}
  "mail": {limit: 2, window: 1m, keyed_by: email}
routes:
  GET /a/:id: ["a::id", "trial", "mail"]
  GET /b: ["B\"\\", "b\"\\"]
  GET /none: []
`

// The headers of the IETF draft agree with X-RateLimit-*.
func TestRateLimitFields(t *testing.T) {
	decide := func(n *node, request string) string {
		n.T.Helper()
		headers := fronttest.Parse[struct {
			Allowed, Degraded      bool
			Reason                 string
			Status                 int
			Headers                map[string]string
			Body, Effects, Buckets any
		}](n.T, n.Decide(request)).Headers
		var lines []string
		for _, name := range []string{"Retry-After", "RateLimit-Policy", "RateLimit", "RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset"} {
			if value, ok := headers[name]; ok {
				lines = append(lines, name+": "+value)
			}
		}
		return strings.Join(lines, "\n")
	}
	const (
		a = `{"route":"GET /a/:id","params":{"id":"ann@example.com"},"email":"x@example.com","caller":{"account":"1"}}`
		b = `{"route":"GET /b","caller":{"account":"2"}}`
	)
	for draft, want := range map[string][]string{
		"none": {"", "", "", "Retry-After: 3", "Retry-After: 30"},
		"draft-06": {
			"RateLimit-Limit: 4\nRateLimit-Remaining: 3\nRateLimit-Reset: 8",
			"RateLimit-Limit: 10\nRateLimit-Remaining: 9\nRateLimit-Reset: 3240",
			"RateLimit-Limit: 4\nRateLimit-Remaining: 4\nRateLimit-Reset: 10",
			"Retry-After: 3\nRateLimit-Limit: 4\nRateLimit-Remaining: 0\nRateLimit-Reset: 3",
			"Retry-After: 30\nRateLimit-Limit: 2\nRateLimit-Remaining: 0\nRateLimit-Reset: 30",
		},
		"draft-10": {
			"RateLimit-Policy: \"global\";q=100;w=10,\"a::id\";q=4;w=10\nRateLimit: \"global\";r=99;t=10,\"a::id\";r=3;t=8",
			"RateLimit-Policy: \"global\";q=100;w=10,\"f446ebdf4e12a6da\";q=60,\"cbcb3c2691ae3158\";q=10;w=3600\nRateLimit: \"global\";r=99;t=10,\"f446ebdf4e12a6da\";r=59;t=2,\"cbcb3c2691ae3158\";r=9;t=3240",
			"RateLimit-Policy: \"global\";q=100;w=10,\"a::id\";q=4;w=10\nRateLimit: \"global\";r=100,\"a::id\";r=4",
			"Retry-After: 3\nRateLimit-Policy: \"a::id\";q=4;w=10\nRateLimit: \"a::id\";r=0;t=3",
			"Retry-After: 30\nRateLimit-Policy: \"mail\";q=2;w=60\nRateLimit: \"mail\";r=0;t=30",
		},
		"draft-12": {
			"RateLimit-Policy: \"global\";q=100;w=10,\"a::id\";q=4;w=10\nRateLimit: \"global\";a=99;w=10,\"a::id\";a=3;w=8",
			"RateLimit-Policy: \"global\";q=100;w=10,\"f446ebdf4e12a6da\";q=60,\"cbcb3c2691ae3158\";q=10;w=3600\nRateLimit: \"global\";a=99;w=10,\"f446ebdf4e12a6da\";a=59;w=2,\"cbcb3c2691ae3158\";a=9;w=3240",
			"RateLimit-Policy: \"global\";q=100;w=10,\"a::id\";q=4;w=10\nRateLimit: \"global\";a=100,\"a::id\";a=4",
			"Retry-After: 3\nRateLimit-Policy: \"a::id\";q=4;w=10\nRateLimit: \"a::id\";a=0;w=3",
			"Retry-After: 30\nRateLimit-Policy: \"mail\";q=2;w=60\nRateLimit: \"mail\";a=0;w=30",
		},
	} {
		t.Run(draft, func(t *testing.T) {
			n := start(t, setup{Rules: strings.Replace(fieldRules, "DRAFT", draft, 1)})
			same(t, "one of four", decide(n, a), want[0])
			same(t, "two buckets whose names are alike", decide(n, b), want[1])
			same(t, "a look at full buckets", decide(n, strings.Replace(peek(a), `"account":"1"`, `"account":"3"`, 1)), want[2])
			other := strings.Replace(a, "x@example.com", "", 1)
			for range 3 {
				decide(n, other)
			}
			same(t, "the fifth", decide(n, other), want[3])
			decide(n, strings.Replace(a, `"account":"1"`, `"account":"4"`, 1))
			same(t, "an address that others have used up", decide(n, strings.Replace(a, `"account":"1"`, `"account":"5"`, 1)), want[4])
			same(t, "exempt", decide(n, strings.Replace(a, `"account":"1"`, `"account":"1","flags":["FREE"]`, 1)), "")
			same(t, "a route without buckets", decide(n, `{"route":"GET /none","caller":{"account":"1"}}`), "")
			n.Clock.Advance(2600 * time.Millisecond)
			same(t, "who has waited", decide(n, other) != "", draft != "none")
		})
	}
}

// forwardedHead has the headers of a request from a local proxy that needs refusals as 403. The
// names are in lower case.
type forwardedHead map[string]string

func (h forwardedHead) Headers(name string) []string {
	if value, ok := h[strings.ToLower(name)]; ok {
		return []string{value}
	}
	return nil
}
func (forwardedHead) Query(string) string { return "403" }
func (forwardedHead) Peer() netip.Addr    { return netip.AddrFrom4([4]byte{127, 0, 0, 1}) }

// FuzzForwardAuth sends any headers. The answer must be an empty 200, or a 403 whose headers have
// the refusal.
func FuzzForwardAuth(f *testing.F) {
	n := newFront(f, setup{Rules: forwardRules, ForwardAuth: true})
	n.Open()
	f.Add("GET", "/shops/1/orders", "192.0.2.1, 10.0.0.1", "1001", "bot", "FREE,BIG")
	f.Add("", "/%2e%2e//;/x", ",,", "", "x", ",")
	f.Fuzz(func(t *testing.T, method, target, address, account, credential, flags string) {
		head := make(forwardedHead)
		for name, value := range map[string]string{
			"X-Forwarded-Method": method, "X-Forwarded-Uri": target, "X-Forwarded-For": address,
			"X-Weir-Account": account, "X-Weir-Credential": credential, "X-Weir-Flags": flags,
		} {
			head[strings.ToLower(name)] = value
		}
		a := n.Front.(*Front).forwardAuth(&server.Request{Context: t.Context(), Received: time.Now(), Head: head})
		headers := make(map[string]string)
		for _, h := range a.Headers {
			headers[h.Name] = h.Value
		}
		switch status := headers["X-Weir-Status"]; {
		case a.Status == 200 && len(a.Body) == 0 && status == "":
		case a.Status == 403 && (status == "400" || status == "403" || status == "429") && json.Valid([]byte(headers["X-Weir-Body"])):
		default:
			t.Fatalf("HTTP %d %v: %s", a.Status, a.Headers, a.Body)
		}
	})
}

func TestForwardedHeaderNamesTheClient(t *testing.T) {
	n := start(t, setup{ForwardAuth: true, Rules: `version: 1
client_ip: {header: Forwarded, trusted_hops: 2}
buckets: {one: {limit: 1, window: 1h}}
routes: {GET /a: [one]}
`})
	for _, c := range []struct {
		want  int
		lines []string
	}{
		{200, []string{`for=192.0.2.1, for=10.0.0.1`}},
		{429, []string{`proto=https; For="192.0.2.1:4711";by=10.0.0.1`, `for=unknown`}},
		{429, []string{`for="192.0.2.\1:_port",for=_proxy`}},
		{429, []string{`192.0.2.1, 10.0.0.1`}},
		{200, []string{`for="[2001:db8::1]:443", for=10.0.0.1`}},
		{429, []string{`for=2001:db8::1, for=10.0.0.1`}},
		// The client chooses the start of the header, and the host.
		{429, []string{`for=203.0.113.1, for=192.0.2.1, for=10.0.0.1`}},
		{429, []string{`for=203.0.113.2, for=a;x="`, `for="192.0.2.1", for=10.0.0.1`}},
		{429, []string{`for=192.0.2.1;host="a\";for=203.0.113.3;\\", for=10.0.0.1;host=",for=203.0.113.4,"`}},
		{403, []string{`for=192.0.2.1;host=a;for=203.0.113.5, for=10.0.0.1`}},
		{403, []string{`for=203.0.113.6, proto=https, for=10.0.0.1`}},
		{403, []string{`for=unknown, for=10.0.0.1`}},
		{403, []string{`for=192.0.2.2`}},
		{403, nil},
	} {
		headers := []string{"X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/a"}
		for _, line := range c.lines {
			headers = append(headers, "Forwarded", line)
		}
		if got := n.SendAs("GET", n.API+"/v1/forward-auth", "", headers...).Status; got != c.want {
			t.Errorf("%q: HTTP %d, want %d", c.lines, got, c.want)
		}
	}
}
