// Package fronttest runs a front of package httpfront with a real cluster, whose membership the test dictates.
// The tests of httpfront import it, so it cannot import httpfront: their TestMain calls package frontmain, which joins the two.
package fronttest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/cluster"
	"weir/internal/admission"
	"weir/internal/socket"
	"weir/internal/tokens"
	"weir/limiter"
	"weir/policy"
	"weir/policy/file"
	"weir/ring"
	"weir/rpc"
	"weir/tests/kit/apitest"
	"weir/tests/kit/testclock"
)

// Front has the methods of httpfront.Front.
type Front interface {
	Serve(api, admin net.Listener)
	SetReady()
	Drain()
	Close(ctx context.Context) error
}

// Package frontmain sets these before the tests run.
var (
	Build       func(*Node, Setup, *slog.Logger) Front
	OpenAPIFile string
)

// English is the message of a refusal.
const English = "You are doing that too often. Please wait a moment and try again."

// dictated is a membership that the test controls.
type dictated struct {
	view    atomic.Pointer[ring.View]
	changed chan struct{}
	Missing []*ring.JoinError
}

func (d *dictated) View() *ring.View         { return d.view.Load() }
func (d *dictated) Changed() <-chan struct{} { return d.changed }
func (d *dictated) Refresh(string)           {}

func (d *dictated) JoinErrors() []*ring.JoinError { return d.Missing }

func (*dictated) Alone() bool             { return false }
func (*dictated) Forget(name string) bool { return name == "gone" }

// Member returns a member of a view. Its addresses do not exist.
func Member(name string, state ring.State) ring.Member {
	return ring.Member{
		Name: name, Boot: 7, State: state, Version: "v-" + name, Policy: "policy-" + name,
		Gossip: name + ":7946", RPC: name + ":7947", HTTP: name + ":8080", Admin: name + ":8081",
	}
}

// network is loopback, or a fabric in virtual time.
type network interface {
	Listen(address string) net.Listener
	Dialer(host string) func(ctx context.Context, address string) (net.Conn, error)
}

// loopback listens on free ports. It cannot resolve names.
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
		if _, err := netip.ParseAddrPort(address); err != nil {
			return nil, err
		}
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
}

// Setup configures a node under test. The zero value is a single node on loopback.
type Setup struct {
	Name        string        // default: n1
	Rules       string        // YAML
	Members     []ring.Member // default: the node itself, active
	Connections int           // MaxConnections
	Tokens      string        // a tokens file; empty: no tokens needed
	ForwardAuth bool
	NotReady    bool
	Queue       *admission.Queue
	Change      func(*cluster.Config)
	network     network
}

// Node is a front with a real cluster.
type Node struct {
	T       testing.TB
	Name    string
	Network network
	View    *dictated
	Front   Front
	Limiter *limiter.Limiter
	Keys    policy.Keys
	Cluster *cluster.Cluster
	Clock   *testclock.Clock
	Log     *apitest.Log
	API     string // addresses
	Admin   string
	Client  *http.Client

	// Tokens is the set that the front checks. As in the daemon, the front only reads it.
	Tokens tokens.Set

	ReloadPolicy func() ([]file.Problem, error) // default: there is no file

	conns [2]atomic.Int64 // connections, see countingListener
}

// NewFront returns a node whose front and cluster do not listen yet.
func NewFront(t testing.TB, s Setup) *Node {
	t.Helper()
	s.Name = cmp.Or(s.Name, "n1")
	if s.Members == nil {
		s.Members = []ring.Member{Member(s.Name, ring.Active)}
	}
	if s.network == nil {
		s.network = loopback{t}
	}
	n := &Node{
		T: t, Name: s.Name, Network: s.network, View: &dictated{changed: make(chan struct{})},
		Clock: testclock.New(), Log: new(apitest.Log), Keys: policy.NewKeys([16]byte{}, ring.Partitions),
	}
	n.View.view.Store(ring.NewView(s.Members))
	dial := n.Network.Dialer(Caller)
	n.Client = &http.Client{Transport: asDescribed(t, &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return dial(ctx, address)
	}})}
	log := slog.New(slog.NewTextHandler(n.Log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	config := cluster.Config{
		RPC: rpc.Config{
			Self:  rpc.Node{Name: s.Name, Boot: 7},
			Clock: n.Clock.Nanoseconds,
			Dial:  n.Network.Dialer(s.Name),
			Log:   log,
		},
		Members: n.View,
		Log:     log,
	}
	if s.Change != nil {
		s.Change(&config)
	}
	n.Cluster = cluster.New(config)
	rules, _, err := file.Parse("test.yaml", []byte(s.Rules))
	if err != nil {
		t.Fatal(err)
	}
	n.Limiter, err = limiter.New(limiter.Config{Policy: rules, Keys: n.Keys, Cluster: n.Cluster, Now: n.Clock.Now})
	if err != nil {
		t.Fatal(err)
	}
	n.ReloadPolicy = func() ([]file.Problem, error) { return nil, errors.New("no file") }
	n.Front = Build(n, s, log)
	if s.Tokens != "" {
		n.SetTokens(s.Tokens)
	}
	if !s.NotReady {
		n.Front.SetReady()
	}
	return n
}

// Start returns a node that serves until the test ends. Tests with several nodes or with
// timeouts need virtual time, and use [World.Start] instead.
func Start(t testing.TB, s Setup) *Node {
	t.Helper()
	n := NewFront(t, s)
	n.Open()
	n.Serve()
	return n
}

// Open opens the cluster until the test ends, without HTTP.
func (n *Node) Open() {
	n.T.Helper()
	n.Join()
	n.awaitOwn()
}

// Join opens the cluster until the test ends, and does not wait for partitions.
func (n *Node) Join() {
	n.T.Helper()
	n.Cluster.Open(n.Network.Listen(n.Name + ":7947"))
	n.T.Cleanup(func() {
		if err := n.Cluster.Close(); err != nil {
			n.T.Errorf("closing the cluster: %v", err)
		}
	})
}

// awaitOwn waits until the node has its partitions.
func (n *Node) awaitOwn() {
	n.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := n.Cluster.AwaitOwn(ctx); err != nil {
		n.T.Fatal(err)
	}
}

// Serve serves until the test ends.
func (n *Node) Serve() {
	n.T.Helper()
	n.listen()
	n.T.Cleanup(n.close)
}

func (n *Node) listen() {
	n.T.Helper()
	api, admin := n.Network.Listen(n.Name+":8080"), n.Network.Listen(n.Name+":8081")
	n.API, n.Admin = api.Addr().String(), admin.Addr().String()
	n.Front.Serve(countingListener{api, &n.conns[0]}, countingListener{admin, &n.conns[1]})
}

func (n *Node) close() {
	n.Client.CloseIdleConnections()
	for range 100 { // fasthttp checks only every 100 ms whether connections have ended
		if n.connections(0)+n.connections(1) == 0 {
			break
		}
		time.Sleep(100 * time.Microsecond)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := n.Front.Close(ctx); err != nil {
		n.T.Errorf("closing the front: %v", err)
	}
}

// connections returns the number of open connections to the API listener (0) or the admin
// listener (1).
func (n *Node) connections(listener int) int {
	return int(n.conns[listener].Load())
}

// countingListener counts open connections.
type countingListener struct {
	net.Listener
	open *atomic.Int64
}

func (l countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.open.Add(1)
		c = &countedConn{Conn: c, closed: sync.OnceFunc(func() { l.open.Add(-1) })}
	}
	return c, err
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c *countedConn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

func (c *countedConn) CloseWrite() error {
	return c.Conn.(interface{ CloseWrite() error }).CloseWrite()
}

// Document returns the description of the API.
var Document = sync.OnceValues(func() (*apitest.Document, error) {
	text, err := os.ReadFile(OpenAPIFile)
	if err != nil {
		return nil, err
	}
	return apitest.Read(text)
})

// asDescribed returns a transport that makes the test fail if a call does not match openapi.yaml.
func asDescribed(t testing.TB, next http.RoundTripper) http.RoundTripper {
	t.Helper()
	d, err := Document()
	if err != nil {
		t.Fatal(err)
	}
	return &apitest.Transport{Next: next, Document: d, Report: func(err error) { t.Errorf("differs from openapi.yaml: %v", err) }}
}

// Send sends a request without further headers.
func (n *Node) Send(method, address, body string) apitest.Reply {
	n.T.Helper()
	return n.SendAs(method, address, body)
}

// SendAs sends a request with headers, given as name, value, name, value.
func (n *Node) SendAs(method, address, body string, headers ...string) apitest.Reply {
	n.T.Helper()
	return apitest.Send(n.T, n.Client, method, address, body, headers...)
}

// Decide posts a body to /v1/decide and returns the answer, which must have status 200.
func (n *Node) Decide(body string) string {
	n.T.Helper()
	r := n.Send("POST", n.API+"/v1/decide", body)
	if r.Status != http.StatusOK {
		n.T.Fatalf("%.200s: HTTP %d: %s", body, r.Status, r.Body)
	}
	return r.Body
}

// Dial connects as a client.
func (n *Node) Dial(address string) *apitest.Conn {
	n.T.Helper()
	return n.dialFrom(Caller, address)
}

func (n *Node) dialFrom(host, address string) *apitest.Conn {
	n.T.Helper()
	conn, err := n.Network.Dialer(host)(context.Background(), address)
	if err != nil {
		n.T.Fatal(err)
	}
	return apitest.NewConn(n.T, conn)
}

// Parse reads JSON without unknown members.
func Parse[T any](t testing.TB, text string) T {
	t.Helper()
	var v T
	dec := json.NewDecoder(strings.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&v); err != nil {
		t.Fatalf("%v in %.500s", err, text)
	}
	return v
}

func (c *countedConn) Closed() bool { return socket.Closed(c.Conn) }

// Same fails the test if the values differ.
func Same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}
