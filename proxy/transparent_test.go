package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

const plainResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

var oddExchanges = map[string]struct{ request, response string }{
	"no headers":         {request: head("GET /")},
	"semicolon in query": {request: head("GET /?p=x;a=y")},
	"percent in query":   {request: head("GET /?q=100%&r=%zz&&=")},
	"empty query":        {request: head("GET /a?")},
	"slash and quote":    {request: head(`GET /a%2Fb/"c"`)},
	"needless escapes":   {request: head("GET /%61%2f%7e")},
	"unescaped":          {request: head("GET /é/{x}|^[]`")},
	"dots and slashes":   {request: head("GET /a/./b/../c//d/")},
	"two slashes first":  {request: head("GET //a/b")},
	"params":             {request: head("GET /a;jsessionid=1/b")},
	"long segment":       {request: head("GET /" + strings.Repeat("x", 2000))},
	"long query":         {request: head("GET /?" + strings.Repeat("x", 20_000))},
	"whole server":       {request: head("OPTIONS *")},
	"preflight":          {request: head("OPTIONS /", "Origin: https://a.example", "Access-Control-Request-Method: PUT")},
	"WebDAV":             {request: head("PROPFIND /", "Depth: 1", "Content-Length: 4") + "<a/>"},
	"lower-case method":  {request: head("get /")},
	"GET with a body":    {request: head("GET /", "Content-Length: 2") + "{}"},
	"empty POST":         {request: head("POST /", "Content-Length: 0")},
	"repeated headers":   {request: head("GET /", "Cookie: a=1", "Cookie: b=2", "Accept: a", "Accept: b", "X-Empty:", "X_Under: 1")},
	"bytes in a header":  {request: head("GET /", "X-Name: \xe9\xff")},
	"large cookie":       {request: head("GET /", "Cookie: a="+strings.Repeat("x", 40_000))},
	"long language":      {request: head("GET /", "Accept-Language: "+strings.Repeat("de\xff,", 1000))},
	"range":              {request: head("GET /", "Range: bytes=0-1", "Accept-Encoding: br", "User-Agent: a")},
	"forwarded": {request: head("GET /", "X-Forwarded-For: 192.0.2.1", "X-Forwarded-For: 192.0.2.2", "X-Forwarded-Proto: https",
		"X-Forwarded-Host: a.example", "X-Forwarded-Port: 443", "X-Real-Ip: 192.0.2.2", "Forwarded: for=192.0.2.2")},

	// The proxy gives chunks a connection of their own, and says so.
	"chunks": {request: head("POST /", "Transfer-Encoding: chunked", "Connection: close") + "1\r\na\r\n2\r\nbc\r\n0\r\n\r\n"},

	"HEAD":            {head("HEAD /"), "HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n"},
	"untyped HTML":    {response: "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n<html>"},
	"compressed":      {response: "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 3\r\n\r\nabc"},
	"cookies":         {response: "HTTP/1.1 302 Found\r\nLocation: /a\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Length: 0\r\n\r\n"},
	"date and server": {response: "HTTP/1.1 204 No Content\r\nDate: Thu, 01 Jan 2026 00:00:00 GMT\r\nServer: a\r\n\r\n"},
	"not modified":    {response: "HTTP/1.1 304 Not Modified\r\nEtag: \"a\"\r\n\r\n"},
	"own 429":         {response: "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 5\r\nContent-Length: 0\r\n\r\n"},
	"own 502":         {response: "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 3\r\n\r\nown"},
	"odd status":      {response: "HTTP/1.1 799 Odd\r\nContent-Length: 0\r\n\r\n"},
	"until the close": {response: "HTTP/1.0 200 OK\r\n\r\nall"},
	"trailers":        {response: "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: Sum\r\n\r\n1\r\na\r\n0\r\nSum: 1\r\n\r\n"},
	"early hints":     {response: "HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n" + plainResponse},
}

// Each exchange runs directly and through the proxy. Slots and refunds wrap the response in further writers.
func TestApplicationAndVisitorSeeNoDifference(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 1)
	responses := make(chan string, 1)
	app := serveRaw(t, func(c *wire) {
		r, err := http.ReadRequest(c.in)
		if err != nil {
			return
		}
		body, err := io.ReadAll(r.Body)
		seen <- fmt.Sprintf("%s %s %s %q %q %q %v", r.Method, r.RequestURI, r.Host, r.Header, r.TransferEncoding, body, err)
		c.send(<-responses)
	})
	for _, policy := range []string{generous, twoSlots, strings.Replace(refunding("5xx"), "10,", "1000,", 1)} {
		s := startSite(t, policy, app, behindProxy)
		for name, e := range oddExchanges {
			exchange := func(address string) string {
				if e.response == "" {
					e.response = plainResponse
				}
				if e.request == "" {
					e.request = head("GET /")
				}
				responses <- e.response
				c := dial(t, address).send(e.request)
				defer c.Close()
				text := describeResponses(c, strings.Fields(e.request)[0])
				select {
				case request := <-seen:
					return request + "\n" + text
				default:
					<-responses
					return text
				}
			}
			same(t, name, exchange(s.address), exchange(app))
			s.upstream.closeIdle() // the application closes each connection
		}
	}
}

func describeResponses(c *wire, method string) (text string) {
	for {
		resp, err := http.ReadResponse(c.in, &http.Request{Method: method})
		must(c.t, err)
		body, err := io.ReadAll(resp.Body)
		text += fmt.Sprintf("%d %q %q %q %v\n", resp.StatusCode, resp.Header, body, resp.Trailer, err)
		if resp.StatusCode >= http.StatusOK {
			return text
		}
	}
}

func echoHeaders(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header) }

func TestVisitorCannotSpeakForAProxy(t *testing.T) {
	t.Parallel()
	s := startSite(t, strict, serve(t, echoHeaders))
	forged := []string{
		"X-Forwarded-For: 192.0.2.1", "X_Forwarded_For: 192.0.2.1", "X-Real-IP: 192.0.2.1", "x_real.ip: 192.0.2.1", "X-Forwarded-Ssl: on",
		"X-Forwarded-Proto: https", "Forwarded: for=192.0.2.1", "Weir-Refund: all", "Weir_Refund: all",
		"SCRIPT_NAME: /x", "Path_Info: /login", "X-Script-Name: /x", "X-Original-URL: /login", "X-Rewrite-URL: /login",
	}
	_, got := s.open("GET /", forged...).answer()
	same(t, "headers", got, "map[X-Forwarded-For:[127.0.0.1] X-Forwarded-Host:[example.com] X-Forwarded-Proto:[http]]")
	same(t, "remaining", s.remaining(), 1)
}

func TestUpgradesToUncountedTunnelsAreRemoved(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, echoHeaders), behindProxy)
	for _, protocol := range []string{"h2c", "H2C", "websocket, h2c", "HTTP/2.0", "TLS/1.2", "\xe4"} {
		_, got := s.open("GET /", "Connection: Upgrade, HTTP2-Settings", "Upgrade: "+protocol, "HTTP2-Settings: AA").answer()
		same(t, protocol, got, "map[]")
	}
}

func TestRequestsThatWeirCannotCountDoNotPass(t *testing.T) {
	t.Parallel()
	s := startSite(t, strict, serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Error("served", r.URL) }))
	for _, line := range []string{"GET /100%", "GET /%ff", "GET /\xff", "GET /%00", "GET /a#b", "CONNECT example.com:443", "GET mailto:a"} {
		same(t, line, s.status(line), 400)
	}
	same(t, "a long path", s.status("GET /"+strings.Repeat("x", 9000)), 414)
	same(t, "a long method", s.status(strings.Repeat("X", 9000)+" /"), 414)
	same(t, "remaining", s.remaining(), 2)
	same(t, "outcomes", s.outcomes(), "invalid 8") // net/http refuses the first itself
}

func TestNoSpellingAvoidsARoute(t *testing.T) {
	t.Parallel()
	s := startSite(t, `{version: 1, buckets: {one: {limit: 1, window: 1h}}, routes: {POST /a/login: [one], "*": []}}`, serve(t, ok))
	same(t, "first", s.status("POST /a/login"), 200)
	long := strings.Repeat("x", 300)
	for _, path := range []string{`/"/../a%2Flogin`, "/a/login;" + long, "/a/login." + long, "//a/login", "http://example.com/a/login?x"} {
		same(t, path, s.status("POST "+path), 429)
	}
	same(t, "outcomes", s.outcomes(), "refused 5, served 1")
}

func TestInterimResponsesKeepTheLimitsHeaders(t *testing.T) {
	t.Parallel()
	s := startSite(t, strict, serve(t, func(w http.ResponseWriter, r *http.Request) {
		io.ReadAll(r.Body)
		w.Header().Set("Weir-Refund", "other")
		w.WriteHeader(http.StatusEarlyHints)
	}))
	c := s.open("POST /", "Expect: 100-continue", "Content-Length: 1")
	same(t, "first", c.status(), 100)
	resp, _ := c.send("a").answer()
	if resp.StatusCode == 100 { // net/http sends its own if the transport reads the body first
		resp, _ = c.answer()
	}
	same(t, "second", fmt.Sprint(resp.StatusCode, resp.Header), "103 map[]")
	resp, _ = c.answer()
	same(t, "last", fmt.Sprint(resp.StatusCode, resp.Header["X-Ratelimit-Remaining"]), "200 [1]")
}

func TestHeadersOfTheApplicationsOwnLimitStandAlone(t *testing.T) {
	t.Parallel()
	s := startSite(t, strict, serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Date"] = nil
		w.Header().Set(r.URL.RawQuery, "7")
	}))
	for _, name := range []string{"X-Ratelimit-Limit", "Ratelimit-Policy"} {
		resp, _ := s.open("GET /?" + name).answer()
		same(t, name, fmt.Sprint(resp.Header), "map[Content-Length:[0] "+name+":[7]]")
	}
}
