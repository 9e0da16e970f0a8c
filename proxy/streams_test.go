package proxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

func (c *wire) expect(from io.Reader, want string) {
	c.t.Helper()
	got := make([]byte, len(want))
	_, err := io.ReadFull(from, got)
	must(c.t, err)
	same(c.t, "bytes", string(got), want)
}

const switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"

// echoSocket accepts an upgrade, and sends back what it gets.
func echoSocket(c *wire) {
	if r, err := http.ReadRequest(c.in); err == nil && r.Header.Get("Upgrade") == "websocket" {
		io.Copy(c.send(switching), c.in)
	}
}

func (s *site) openSocket() *wire {
	s.t.Helper()
	c := s.open("GET /", "Connection: Upgrade", "Upgrade: websocket")
	same(s.t, "handshake", c.response().StatusCode, 101)
	c.send("ping").expect(c.in, "ping")
	return c
}

func TestWebSocketHoldsItsSlotUntilItCloses(t *testing.T) {
	t.Parallel()
	app := serveRaw(t, echoSocket)
	for _, scheme := range []string{"http", "h2c"} {
		s := startSite(t, twoSlots, strings.Replace(app, "http", scheme, 1))
		first := s.openSocket()
		s.openSocket()
		same(t, "a third", s.status("GET /"), 429)
		first.Close()
		s.awaitRequests(1)
		same(t, "free slots", s.remaining(), 1)
	}
}

func TestWebSocketEndsAfterTheApplicationHasClosedIt(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, twoSlots, app.url, func(c *Config) { c.lingerTime = time.Millisecond })
	c := s.open("GET /", "Connection: Upgrade", "Upgrade: websocket")
	app.finish <- switching
	same(t, "handshake", c.response().StatusCode, 101)
	s.awaitRequests(0) // although the visitor keeps its side open
	same(t, "free slots", s.remaining(), 2)
}

func TestUpgradeToAListOfProtocolsClosesTheSocketAndIsNotRefunded(t *testing.T) {
	t.Parallel()
	closed := make(chan error, 1)
	s := startSite(t, refunding("5xx"), serveRaw(t, func(c *wire) {
		http.ReadRequest(c.in)
		c.SetDeadline(time.Now().Add(patience))
		_, err := io.Copy(io.Discard, c.send(switching))
		closed <- err
	}))
	same(t, "status", s.status("GET /", "Connection: Upgrade", "Upgrade: websocket, x"), 502)
	same(t, "remaining", s.remaining(), 9)
	must(t, <-closed)
}

func TestEventsArriveOneByOne(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{generous, twoSlots} {
		left := make(chan struct{})
		s := startSite(t, policy, serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, "data: 1\n\n")
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
			close(left)
		}))
		c := s.open("GET /")
		c.expect(c.response().Body, "data: 1\n\n")
		c.Close()
		<-left
		s.awaitRequests(0)
	}
}

func TestAnswerBeginsBeforeTheBodyEnds(t *testing.T) {
	t.Parallel()
	app := serveRaw(t, func(c *wire) {
		if r, err := http.ReadRequest(c.in); err == nil {
			io.Copy(c.send("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n"), r.Body)
		}
	})
	for _, policy := range []string{generous, twoSlots} {
		c := startSite(t, policy, app).open("POST /", "Content-Length: 6").send("one")
		body := c.response().Body
		c.expect(body, "one")
		c.send("two").expect(body, "two")
	}
}

func TestConnectionServesTheNextRequestAfterABody(t *testing.T) {
	t.Parallel()
	s := startSite(t, strict, serve(t, func(_ http.ResponseWriter, r *http.Request) { io.ReadAll(r.Body) }))
	c := dial(t, s.address)
	for _, want := range []int{200, 200, 429} {
		same(t, "status", c.send(head("POST /", "Content-Length: 1")+"a").status(), want)
	}
}

func TestResponseThatBreaksOffLooksBroken(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, twoSlots, app.url)
	for _, framing := range []string{"Transfer-Encoding: chunked", "Content-Length: 100"} {
		c := s.open("GET /")
		app.finish <- "HTTP/1.1 200 OK\r\n" + framing + "\r\n\r\n1\r\na\r\n"
		_, err := io.ReadAll(c.response().Body)
		same(t, framing, err, io.ErrUnexpectedEOF)
		same(t, "free slots", s.remaining(), 2)
	}
}

func TestGRPC(t *testing.T) {
	t.Parallel()
	l := listen(t)
	app := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(app, health.NewServer())
	go app.Serve(l)
	defer app.Stop()
	s := startSite(t, strings.Replace(strict, "limit: 2", "limit: 3", 1), "h2c://"+l.Addr().String())
	conn, err := grpc.NewClient(s.address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	must(t, err)
	defer conn.Close()
	client := grpc_health_v1.NewHealthClient(conn)
	check := func(service string) string {
		var trailer metadata.MD
		reply, err := client.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{Service: service}, grpc.Trailer(&trailer))
		return fmt.Sprint(reply.GetStatus(), status.Code(err), trailer["retry-after"])
	}
	same(t, "a call", check(""), "SERVING OK []")
	same(t, "the application's error", check("other"), "UNKNOWN NotFound []")

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := client.Watch(ctx, new(grpc_health_v1.HealthCheckRequest))
	must(t, err)
	reply, err := stream.Recv()
	same(t, "a stream", fmt.Sprint(reply.GetStatus(), err), "SERVING <nil>")
	same(t, "a refusal", check(""), "UNKNOWN ResourceExhausted [1200]")

	resp, body := s.open("POST /a.B/C", "Content-Type: application/grpc-web+proto").answer()
	same(t, "gRPC-Web", fmt.Sprint(resp.StatusCode, resp.Header["Grpc-Status"], body), "200 [8]")
}
