package proxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

type reader func([]byte) (int, error)

func (f reader) Read(p []byte) (int, error) { return f(p) }

// interceptReads lets a test choose the moment of each read of a body by the transport.
func (s *site) interceptReads(read func(body io.Reader, p []byte) (int, error)) {
	s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		body := r.Body
		r.Body = struct {
			io.Reader
			io.Closer
		}{reader(func(p []byte) (int, error) { return read(body, p) }), body}
		return s.upstream.RoundTrip(r)
	})
}

func TestStreamedAnswerSurvivesAReadAfterTheEndOfTheBody(t *testing.T) {
	t.Parallel()
	hasHead := make(chan struct{})
	lateRead := make(chan error, 1)
	s := startSite(t, generous, serveRaw(t, func(c *wire) {
		r, _ := http.ReadRequest(c.in)
		io.ReadAll(r.Body)
		c.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
		if err := <-lateRead; err == io.EOF { // otherwise the proxy half-closes, and Node.js gives up
			c.send("4\r\nrest\r\n0\r\n\r\n")
		}
	}))
	hasEnded := false
	s.interceptReads(func(body io.Reader, p []byte) (int, error) {
		if hasEnded {
			<-hasHead
		}
		n, err := body.Read(p)
		if hasEnded {
			lateRead <- err
		}
		hasEnded = err == io.EOF
		return n, err
	})
	resp := s.open("POST /", "Content-Length: 7").send(`{"a":1}`).response()
	close(hasHead)
	text, err := io.ReadAll(resp.Body)
	same(t, "the answer", fmt.Sprint(string(text), err), "rest<nil>")
}

func TestSmallRequestReachesTheApplicationInOnePiece(t *testing.T) {
	t.Parallel()
	app := serveRaw(t, func(c *wire) {
		piece := make([]byte, 4096) // uWSGI reads no more unless the application asks for the body
		n, _ := c.Read(piece)
		_, body, _ := strings.Cut(string(piece[:n]), "\r\n\r\n")
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	})
	s := startSite(t, generous, app, func(c *Config) { c.collectTime = forever })
	s.interceptReads(func(body io.Reader, p []byte) (int, error) {
		time.Sleep(20 * time.Millisecond) // in which the application reads a head that is sent alone
		return body.Read(p)
	})
	for framing, body := range map[string]string{"Content-Length: 1": "a", "Transfer-Encoding: chunked": "1\r\na\r\n0\r\n\r\n"} {
		_, received := dial(t, s.address).send(head("POST /", framing) + body).answer()
		same(t, framing, received, body)
	}
	c := s.open("POST /", "Content-Length: 1", "Expect: 100-continue")
	status := c.status()
	if status == http.StatusContinue { // the transport waits only a second for the application
		status = c.send("a").status()
	}
	same(t, "a head that expects an answer", status, 200)
	long := s.open("POST /", "Content-Length: 20000").send(strings.Repeat("x", 10000))
	same(t, "the start of a long body", long.response().StatusCode, 200)
}

// listenUnix returns a listener at a Unix socket.
func listenUnix(t *testing.T) net.Listener {
	dir, err := os.MkdirTemp("", "weir") // the path of a socket must be short
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "socket"))
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

// A watchedConn reports its failed writes.
type watchedConn struct {
	net.Conn
	failures chan error
}

func (c *watchedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil {
		c.failures <- err
	}
	return n, err
}

func TestAnswerSurvivesAFailedWriteOfTheLastChunk(t *testing.T) {
	t.Parallel()
	l := listenUnix(t)
	hasClosed := make(chan struct{})
	long := strings.Repeat("x", 5000) // more than the transport reads with the head
	go func() {
		defer close(hasClosed)
		if c, err := l.Accept(); err == nil {
			r, _ := http.ReadRequest(bufio.NewReader(c))
			io.ReadFull(r.Body, make([]byte, 1))
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 5000\r\n\r\n"+long)
			c.Close()
		}
	}()
	s := startSite(t, generous, "unix://"+l.Addr().String())
	failures := make(chan error, 10)
	s.upstream.fresh.DialContext = func(context.Context, string, string) (net.Conn, error) {
		c, err := net.Dial("unix", l.Addr().String())
		return newUpstreamConn(&watchedConn{c, failures}), err
	}
	s.reverse.ModifyResponse = func(resp *http.Response) error {
		<-failures
		time.Sleep(50 * time.Millisecond) // in which a transport that learns of the failure closes the connection
		return s.receive(resp)
	}
	c := s.open("POST /", "Transfer-Encoding: chunked").send("1\r\na\r\n")
	<-hasClosed
	text, err := io.ReadAll(c.send("0\r\n\r\n").response().Body)
	same(t, "bytes of the answer", fmt.Sprint(len(text), err), "5000 <nil>")
}

func TestStalledBodyEndsAfterTheApplicationHasGivenUp(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, buckets: {all: {limit: 10, window: 1h, refund_on: [4xx, 5xx]}, slots: {limit: 2, hold: 1h}},
		routes: {GET /slots: [slots], GET /: [all], "*": [slots, all]}}`
	hasRead := make(chan struct{})
	givesUp := make(chan struct{})
	resets := serveH2C(t, func(_ http.ResponseWriter, r *http.Request) {
		io.ReadFull(r.Body, make([]byte, 1))
		hasRead <- struct{}{}
		<-givesUp
		panic(http.ErrAbortHandler)
	})
	closes := serveRaw(t, func(c *wire) {
		r, _ := http.ReadRequest(c.in)
		io.ReadFull(r.Body, make([]byte, 1))
		hasRead <- struct{}{}
		<-givesUp
	})
	for application, want := range map[string]int{closes: 400, resets: 502} {
		s := startSite(t, policy, application)
		c := s.open("POST /", "Content-Length: 2").send("a")
		<-hasRead
		nodetest.Eventually(t, "the proxy waits for the next byte", func() bool { return s.listener.all()[0].isSilentFor(0) })
		givesUp <- struct{}{}
		same(t, "status", c.status(), want)
		awaitClosed(t, c)
		s.awaitRequests(0)
		same(t, "the visitor has caused it, and pays", s.remaining(), 9)
		same(t, "free slots", s.remainingAt("/slots"), 2)
	}
}

func TestApplicationThatFailsDuringAnUploadIsRefunded(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, refunding("5xx"), app.url, func(c *Config) { c.stallTime = forever })
	c := s.open("POST /", "Content-Length: 2").send("a")
	upstream := <-app.began
	upstream.CloseWrite()
	awaitClosed(t, upstream)
	same(t, "status", c.send("b").status(), 502)
	same(t, "remaining", s.remaining(), 10)
}
