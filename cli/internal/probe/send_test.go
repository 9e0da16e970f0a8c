package probe

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestBadOptionsSendNothing(t *testing.T) {
	for _, c := range []struct {
		options Options
		want    string
	}{
		{Options{URL: "http://shop.invalid/"}, "the host is not loopback"},
		{Options{URL: "http://127.0.0.1.invalid/"}, "the host is not loopback"},
		{Options{URL: "http://localhost:secret@192.0.2.1/"}, "the host is not loopback"},
		{Options{Method: "delete"}, "DELETE may change data"},
		{Options{Data: []string{"secret"}}, "POST may change data"},
		{Options{URL: "http://ann:secret@127.0.0.1:x/"}, "the URL is invalid"},
		{Options{URL: "ftp://127.0.0.1/"}, "the URL is invalid"},
		{Options{Method: "GET /"}, "-X needs a method"},
		{Options{Headers: []string{"Bearer secret"}}, "-H needs a header"},
		{Options{Other: []string{"A: secret\r\nB: 1"}}, "--other needs a header"},
		{Options{Expect: -1}, "--expect is negative"},
		{Options{Expect: 2000}, "give --max 4000"},
		{Options{Window: time.Hour}, "--window needs --expect"},
		{Options{Max: 1}, "--max must be at least 2"},
		{Options{Refused: []int{42}}, "--status needs"},
		{Options{Served: 42}, "--served needs"},
		{Options{Served: 429}, "must differ"},
	} {
		_, err := Run(t.Context(), complete(c.options, inMemory(func(http.ResponseWriter, *http.Request) { t.Fatal("sent:", c.want) })))
		contains(t, err, c.want)
		same(t, strings.Contains(fmt.Sprint(err), "secret"), false)
	}
	for _, o := range []Options{{URL: "http://[::1]:1"}, {URL: "http://localhost", Method: "HEAD"}, {URL: "http://shop.invalid", Yes: true}} {
		same(t, mustRun(t, o, inMemory(http.NotFound)).Requests, 1)
	}
}

// piped returns the real transport, but with connections in memory. The server answers with raw bytes, and never hangs up.
func piped(answer func(address string, r *http.Request) string) *http.Transport {
	transport := NewTransport(nil)
	transport.DialContext = func(_ context.Context, _, address string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			if r, err := http.ReadRequest(bufio.NewReader(server)); err == nil {
				io.WriteString(server, answer(address, r))
			}
			io.Copy(io.Discard, server)
		}()
		return client, nil
	}
	return transport
}

func TestOddServersEndTheRunInTime(t *testing.T) {
	for _, c := range []struct {
		answer, want string
		takes        time.Duration
	}{
		{"", "UNSURE no complete response within 1m0s", time.Minute},
		{"HTTP/1.1 200 OK\r\n\r\ndata: 1\n", "UNSURE no complete response within 1m0s", time.Minute},
		{"GET /?secret\x1b HTTP/1.1\r\n\r\n", "UNSURE the server hung up, or sent no valid HTTP response. Check the port", 0},
		{"HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n", "2 requests were served (101)", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			contains(t, mustRun(t, Options{Max: 2}, piped(func(string, *http.Request) string { return c.answer })), c.want)
			same(t, time.Since(start), c.takes)
		})
	}
}

func TestExplainsFailedConnections(t *testing.T) {
	for want, err := range map[string]error{
		"UNSURE dial: connection refused. Check the URL":       &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED},
		`UNSURE the certificate is not trusted: "for \x1b[2J"`: &tls.CertificateVerificationError{Err: errors.New("for \x1b[2J")},
	} {
		transport := NewTransport(nil)
		transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, err }
		contains(t, mustRun(t, Options{}, transport), want)
	}
}

func TestSendsSpellingsAsTheyStandAndOnlyToTheHost(t *testing.T) {
	for path, want := range map[string]string{
		"":       "/ /weir-probe-no-such-page/ // /./ /;x",
		"/a/b":   "/a/b /a/weir-probe-no-such-page //a/b /./a/b /a/b;x /a/b/ /a//b /a%2Fb /a/B /a/%62 /a/b.json",
		"/%2FB/": "/%2FB/ /weir-probe-no-such-page/ //%2FB/ /./%2FB/ /%2FB/;x /%2FB /%2fb/ /%2FB.json",
	} {
		var paths []string
		seen := map[string]bool{}
		connections := 0
		report := mustRun(t, Options{URL: "http://127.0.0.1:3000" + path, Yes: true}, piped(func(address string, r *http.Request) string {
			same(t, address, "127.0.0.1:3000")
			contains(t, "GET HEAD", r.Method)
			sent, _, _ := strings.Cut(r.RequestURI, "?")
			if !seen[sent] {
				paths = append(paths, sent)
			}
			seen[sent] = true
			connections++
			if connections == 1 {
				return "HTTP/1.1 302 Found\r\nLocation: http://other.invalid/\r\nContent-Length: 0\r\n\r\n"
			}
			return "HTTP/1.1 429 No\r\nContent-Length: 0\r\n\r\n"
		}))
		same(t, strings.Join(paths, " "), want)
		same(t, connections, report.Requests)
	}
}
