package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"weir/clients/go/weirtest"
)

var limitHeader = regexp.MustCompile(`(?mi)^(x-ratelimit-[\w-]+|retry-after):`)

// expectRaw compares the status and the names of the rate limit headers. It reads the connection, because net/http would respell them.
func expectRaw(t *testing.T, server *httptest.Server, token, line, want string) {
	t.Helper()
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: chat\r\nAuthorization: %s\r\nConnection: close\r\n\r\n", line, token)
	response, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Fields(string(response))[1]
	for _, match := range limitHeader.FindAllStringSubmatch(string(response), -1) {
		got += " " + match[1]
	}
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", line, got, want)
	}
}

func TestChatSendsThePublishedSpelling(t *testing.T) {
	node := weirtest.Start(t, "../../policy/file/default.yaml")
	server := httptest.NewServer(newAPI(node.Client()))
	defer server.Close()
	const counts = "X-RateLimit-Limit X-RateLimit-Remaining X-RateLimit-Reset X-RateLimit-Reset-After"

	const post = "POST /channels/general/messages?content=hi"
	for range 20 {
		expectRaw(t, server, bot, post, "200 X-RateLimit-Bucket "+counts)
	}
	expectRaw(t, server, bot, post, "429 Retry-After X-RateLimit-Bucket "+counts+" X-RateLimit-Scope")

	for range 29 { // the rest of the global limit
		expectRaw(t, server, bot, "GET /users/@me", "200 X-RateLimit-Bucket "+counts)
	}
	expectRaw(t, server, bot, "GET /users/@me", "429 Retry-After X-RateLimit-Global X-RateLimit-Scope")

	const guess = "POST /auth/login?email=eve@example.com&password=guess"
	for range 5 {
		expectRaw(t, server, "", guess, "401")
	}
	expectRaw(t, server, "", guess, "429 Retry-After "+counts+" X-RateLimit-Scope")
}

func TestSpellingHoldsHoweverAHandlerAnswers(t *testing.T) {
	for name, answer := range map[string]func(http.ResponseWriter){
		"status":  func(w http.ResponseWriter) { w.WriteHeader(http.StatusOK) },
		"body":    func(w http.ResponseWriter) { io.WriteString(w, "hi") },
		"flush":   func(w http.ResponseWriter) { http.NewResponseController(w).Flush() },
		"nothing": func(http.ResponseWriter) {},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(withPublishedSpelling(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("X-RateLimit-Limit", "5")
				answer(w)
			})))
			defer server.Close()
			expectRaw(t, server, "", "GET /", "200 X-RateLimit-Limit")
		})
	}
}
