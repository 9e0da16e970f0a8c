package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func post(headers, body string) string {
	return "POST /v1/decide HTTP/1.1\r\nHost: x\r\n" + headers + "\r\n" + body
}

func chunked(body string) string { return fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(body), body) }

// The server answers a broken request with a problem and closes the connection. The log
// never contains parts of a request.
func TestRefusesBrokenRequests(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		const marker = "mArKeR"
		body := `{"route":"GET /plain","caller":{"account":"` + marker + `"}}`
		length := fmt.Sprintf("Content-Length: %d\r\n", len(body))
		const (
			unreadable = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"the request could not be read"}`
			twice      = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"Content-Length and Transfer-Encoding contradict each other"}`
			fields     = `{"type":"about:blank","title":"Request Header Fields Too Large","status":431,"detail":"more than 16384 bytes of headers"}`
			large      = `{"type":"about:blank","title":"Request Entity Too Large","status":413,"detail":"more than 4194304 bytes of body"}`
		)
		for _, broken := range []struct {
			name, text string
			line, body string
		}{
			{"headers beyond the bound", post("X-"+marker+": "+strings.Repeat("y", 16<<10)+"\r\n"+length, body), "431 Request Header Fields Too Large", fields},
			{"headers without end", "POST /" + strings.Repeat(marker, 5000), "431 Request Header Fields Too Large", fields},
			{"body beyond the bound", post("X: "+marker+"\r\nContent-Length: 4194305\r\n", strings.Repeat(" ", shortBody)), "413 Request Entity Too Large", large},
			{"chunk beyond the bound", post("X: "+marker+"\r\nTransfer-Encoding: chunked\r\n", "500000\r\n"+strings.Repeat(" ", MaxBodyBytes+1)), "413 Request Entity Too Large", large},
			{"not HTTP", "\x16\x03\x01" + marker + "\r\n\r\n", "400 Bad Request", unreadable},
			{"no version", "GET /" + marker + "\r\n\r\n", "400 Bad Request", unreadable},
			{"another version", "GET /" + marker + " HTTP/x\r\nHost: x\r\n\r\n", "400 Bad Request", unreadable},
			{"a header without colon", "GET / HTTP/1.1\r\nHost: x\r\n" + marker + "\r\n\r\n", "400 Bad Request", unreadable},
			{"a header with a space", "GET / HTTP/1.1\r\nHost: x\r\n" + marker + " : y\r\n\r\n", "400 Bad Request", unreadable},
			{"a header's control character", "GET / HTTP/1.1\r\nHost: x\r\nX: " + marker + "\x00\r\n\r\n", "400 Bad Request", unreadable},
			{"length twice", post(length+"Content-Length: 5\r\n", body), "400 Bad Request", unreadable},
			{"negative length", post("X: "+marker+"\r\nContent-Length: -5\r\n", body), "400 Bad Request", unreadable},
			{"length is no number", post("Content-Length: "+marker+"\r\n", body), "400 Bad Request", unreadable},
			{"bad chunk", post("Transfer-Encoding: chunked\r\n", marker+"\r\n"), "400 Bad Request", unreadable},
			{"chunk longer than said", post("Transfer-Encoding: chunked\r\n", "2\r\n"+marker+"\r\n0\r\n\r\n"), "400 Bad Request", unreadable},
			{"length, then chunked", post(length+"Transfer-Encoding: chunked\r\n", chunked(body)), "400 Bad Request", twice},
			{"chunked, then length", post("Transfer-Encoding: chunked\r\n"+length, chunked(body)), "400 Bad Request", twice},
			{"chunked, then length, in other letters", post("tRANSFER-eNCODING: CHUNKED\r\ncONTENT-lENGTH: 0\r\n", chunked(body)), "400 Bad Request", twice},
			{"length, and an encoding that is none", post(length+"Transfer-Encoding: identity\r\n", body), "400 Bad Request", twice},
			{"an encoding that is none", post("Transfer-Encoding: identity\r\n", body), "400 Bad Request", `{"type":"about:blank","title":"Bad Request","status":400,"detail":"Transfer-Encoding must be chunked"}`},
			{"chunked twice over", post("Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n", chunked(body)), "400 Bad Request", unreadable},
			{"another encoding", post("Transfer-Encoding: gzip, chunked\r\n", chunked(body)), "400 Bad Request", unreadable},
		} {
			c := n.dial(n.api)
			c.Send(broken.text)
			r := c.Receive()
			same(t, broken.name, r.Line, broken.line)
			same(t, broken.name, r.Body, broken.body)
			same(t, broken.name, r.Header.Get("Content-Type"), "application/problem+json")
			same(t, broken.name, r.Header.Get("Server"), "")
			if !r.Closes || !c.Ended() {
				t.Errorf("%s: the connection goes on", broken.name)
			}
			if _, err := http.ParseTime(r.Header.Get("Date")); err != nil {
				t.Errorf("%s: %v", broken.name, err)
			}
			c.Close()
		}
		same(t, "handled", n.echoed.Load(), 0)
		// A client that breaks off gets no answer.
		c := n.dial(n.api)
		c.Send(post(length, body[:40]))
		c.Close()

		// On the admin listener net/http answers, but with our log.
		for _, text := range []string{
			marker + "\r\n\r\n", "GET /" + marker + " HTTP/9.1\r\n\r\n", "GET / HTTP/1.1\r\nHost: " + marker + " " + marker + "\r\n\r\n",
			"GET / HTTP/1.1\r\nHost: x\r\n" + marker + "\r\n\r\n", "GET / HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat(marker, 10_000) + "\r\n\r\n",
			"POST /healthz HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: " + marker + "\r\n\r\n",
		} {
			c := n.dial(n.admin)
			c.Send(text)
			if r := c.Receive(); r.Status < 400 {
				t.Errorf("%.40q: HTTP %d", text, r.Status)
			}
		}

		n.close()
		log := n.log.String()
		if strings.Contains(strings.ToLower(log), strings.ToLower(marker)) {
			t.Errorf("the log holds what was sent:\n%s", log)
		}
		if !strings.Contains(log, `level=DEBUG msg="an API connection ended with an error"`) {
			t.Errorf("the log at debug level does not mention broken connections:\n%s", log)
		}
	})
}

func TestOnlyTheAdminPortLimitsHeaderLines(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		status := func(address string, lines int) int {
			c := n.dial(address)
			defer c.Close()
			c.Send("GET /healthz HTTP/1.1\r\nHost: n1\r\n" + strings.Repeat("A: b\r\n", lines-1) + "\r\n")
			return c.Receive().Status
		}
		same(t, "500 lines to the admin port", status(n.admin, 500), 200)
		same(t, "501 lines to the admin port", status(n.admin, 501), 431)
		same(t, "2000 lines to the API port", status(n.api, 2000), 200)
	})
}

// A client that still sends when its request is refused can read the answer. If the server
// reset the connection, a proxy might take the node for dead and let the request pass.
func TestReadsRestOfRefusedRequests(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		for name, text := range map[string]string{
			"headers beyond the bound": "GET /" + strings.Repeat("x", 20<<10),
			"body beyond the bound":    post("Content-Length: 4194305\r\n", strings.Repeat("x", 20<<10)),
			"framed in two ways":       post("Content-Length: 1\r\nTransfer-Encoding: chunked\r\n", "0\r\n\r\n"+strings.Repeat("x", 20<<10)),
		} {
			c := n.dial(n.api)
			c.Send(text)
			if r := c.Receive(); r.Status < 400 || !c.Ended() {
				t.Errorf("%s: HTTP %d", name, r.Status)
			}
			for range 3 {
				if _, err := c.Write(make([]byte, 10<<10)); err != nil {
					t.Fatalf("%s: %v", name, err)
				}
			}
		}
	})
}

// Pipelined requests with a length, with chunks and without a body do not run together.
func TestSeparatesPipelinedRequests(t *testing.T) {
	n := start(t, loopback{t}, 0)
	c := n.dial(n.api)
	length := fmt.Sprintf("Content-Length: %d\r\n", len(question))
	c.Send(post(length, question) + post("Transfer-Encoding: chunked\r\n", chunked(question)) + post(length, question) +
		"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n" + post("", "") + post("Content-Length: 0\r\n", ""))
	for range 3 {
		r := c.Receive()
		same(t, "status", r.Status, 200)
		same(t, "closes", r.Closes, false)
		same(t, "body", r.Body, question)
	}
	same(t, "healthz", c.Receive().Body, "ok\n")
	for range 2 {
		r := c.Receive()
		same(t, "without body", r.Status, 400)
		same(t, "without body", r.Body, `{"type":"about:blank","title":"Bad Request","status":400,"detail":"not JSON"}`)
	}
	c.Send("GET /healthz HTTP/1.0\r\n\r\n")
	r := c.Receive()
	same(t, "HTTP/1.0", r.Status, 200)
	if !r.Closes || !c.Ended() {
		t.Error("an HTTP/1.0 connection goes on")
	}
}

func TestGuardAnswersForPanickingHandler(t *testing.T) {
	n := newNode(t, loopback{t}, 0)
	a := Guard(n.server.config.Log, "/x", func(*Request) Answer { panic("a fault") }, &Request{})
	const want = `{"type":"about:blank","title":"Internal Server Error","status":500,"detail":"internal error; the log of this node has the details"}`
	if a.Status != 500 || a.ContentType != "application/problem+json" || string(a.Body) != want {
		t.Errorf("%+v", a)
	}
	if says := n.log.String(); !strings.Contains(says, "because of a bug") || !strings.Contains(says, "endpoint=/x") {
		t.Errorf("the log says %q", says)
	}
}

// Chunk extensions are no part of the body, so its bound does not cover them.
func TestBoundsChunkExtensions(t *testing.T) {
	const unread = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"the request could not be read"}`
	extended := func(n int) string { return "1;" + strings.Repeat("x", n) + "\r\n \r\n" }
	for _, c := range []struct {
		name, chunks string
		status       int
		body         string
	}{
		{"one long extension", extended(17 << 10), 400, unread},
		{"many short ones", strings.Repeat(extended(1<<10), 17), 400, unread},
		{"a few", strings.Repeat(extended(10), 2), 200, "  " + question},
	} {
		virtually(t, func(t *testing.T, lan network) {
			n := start(t, lan, 0)
			conn := n.dial(n.api)
			conn.Send(post("Transfer-Encoding: chunked\r\n", c.chunks+chunked(question)))
			r := conn.Receive()
			same(t, c.name, r.Status, c.status)
			same(t, c.name, r.Body, c.body)
			same(t, c.name, r.Closes, c.status == 400)
		})
	}
}
