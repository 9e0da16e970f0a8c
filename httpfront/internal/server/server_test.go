package server

import (
	"context"
	"encoding/json/jsontext"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"weir/internal/tokens"
	"weir/tests/kit/apitest"
	"weir/tests/kit/fabric"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const caller = "caller" // the host of the clients

// network is loopback, or a fabric in virtual time.
type network interface {
	Listen(address string) net.Listener
	Dialer(host string) func(ctx context.Context, address string) (net.Conn, error)
}

type loopback struct{ t testing.TB }

func (l loopback) Listen(string) net.Listener {
	l.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		l.t.Fatal(err)
	}
	return listener
}

func (loopback) Dialer(string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
}

// virtually runs a test in virtual time, with a network in memory.
func virtually(t *testing.T, test func(*testing.T, network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * idleWorker) }) // until fasthttp's cleanup ends
		test(t, fabric.New())
	})
}

// node is a server with a few endpoints.
type node struct {
	t       testing.TB
	network network
	server  *Server
	tokens  tokens.Set
	log     *apitest.Log
	api     string // addresses
	admin   string
	client  *http.Client
	echoed  atomic.Int64 // bodies that reached the handler of /v1/decide
}

// newNode returns a server that does not serve yet.
func newNode(t testing.TB, network network, maxConnections int) *node {
	n := &node{t: t, network: network, log: new(apitest.Log)}
	text := func(body string) func(*Request) Answer {
		return func(*Request) Answer { return Answer{Status: 200, ContentType: TypeText, Body: []byte(body)} }
	}
	n.server = New(Config{
		Endpoints: []Endpoint{
			{Method: "POST", Path: "/v1/decide", Listener: OnAPI, Role: RoleDecide, Handle: n.echo},
			{Method: "GET", Path: "/healthz", Listener: OnAPI | OnAdmin, Role: RoleNone, Handle: text("ok\n")},
			{Method: "GET", Path: "/v1/cluster", Listener: OnAdmin, Role: RoleAdmin, Handle: text("n1\n")},
			{Method: "GET", Path: "/metrics", Listener: OnAdmin, Role: RoleMetrics, Raw: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "metrics\n") })},
		},
		Log:            slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		AdminHosts:     []string{"n1", "admin.test"},
		MaxConnections: maxConnections,
		Tokens:         &n.tokens,
	})
	n.client = &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return network.Dialer(caller)(ctx, address)
	}}}
	return n
}

// echo answers with the body if it is JSON.
func (n *node) echo(r *Request) Answer {
	if p := r.ValidateJSON(); p != nil {
		return p.Answer()
	}
	if !jsontext.Value(r.Body).IsValid() {
		return (&Problem{Status: 400, Detail: "not JSON"}).Answer()
	}
	n.echoed.Add(1)
	r.Scratch = append(r.Scratch[:0], r.Body...)
	return JSON(r.Scratch)
}

// start returns a server that serves until the test ends.
func start(t testing.TB, network network, maxConnections int) *node {
	t.Helper()
	n := newNode(t, network, maxConnections)
	n.listen()
	t.Cleanup(n.close)
	return n
}

func (n *node) listen() {
	n.t.Helper()
	api, admin := n.network.Listen("n1:8080"), n.network.Listen("n1:8081")
	n.api, n.admin = api.Addr().String(), admin.Addr().String()
	n.server.Serve(api, admin)
}

func (n *node) close() {
	n.client.CloseIdleConnections()
	for range 100 { // fasthttp checks only every 100 ms whether connections have ended
		if n.connections(OnAPI)+n.connections(OnAdmin) == 0 {
			break
		}
		time.Sleep(100 * time.Microsecond)
	}
	if err := n.server.Close(context.Background()); err != nil {
		n.t.Errorf("closing the server: %v", err)
	}
}

// connections returns the number of open connections.
func (n *node) connections(on Listener) int {
	l := n.server.listeners[on-1]
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open)
}

// answered returns how often the endpoint has answered with the status.
func (n *node) answered(endpoint string, status int) (count int) {
	n.server.VisitAnswers(func(e string, s int, c uint64) {
		if e == endpoint && s == status {
			count = int(c)
		}
	})
	return count
}

// send sends a request with headers, given as name, value, name, value.
func (n *node) send(method, address, body string, headers ...string) apitest.Reply {
	n.t.Helper()
	return apitest.Send(n.t, n.client, method, address, body, headers...)
}

func (n *node) dial(address string) *apitest.Conn {
	n.t.Helper()
	return n.dialFrom(caller, address)
}

func (n *node) dialFrom(host, address string) *apitest.Conn {
	n.t.Helper()
	conn, err := n.network.Dialer(host)(context.Background(), address)
	if err != nil {
		n.t.Fatal(err)
	}
	return apitest.NewConn(n.t, conn)
}

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

const question = `{"route":"GET /plain","caller":{"account":"1"}}`
