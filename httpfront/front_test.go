package httpfront

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weir/cluster"
	"weir/internal/admission"
	"weir/limiter"
	"weir/policy"
	"weir/policy/file"
	"weir/ring"
	"weir/rpc"
	"weir/tests/kit/apitest"
	"weir/tests/kit/testclock"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const english = "You are doing that too often. Please wait a moment and try again."

// dictated is a membership that the test controls.
type dictated struct {
	view    atomic.Pointer[ring.View]
	changed chan struct{}
	missing []*ring.JoinError
}

func (d *dictated) View() *ring.View         { return d.view.Load() }
func (d *dictated) Changed() <-chan struct{} { return d.changed }
func (d *dictated) Doubt(string)             {}

func (d *dictated) JoinErrors() []*ring.JoinError { return d.missing }

func (*dictated) Alone() bool             { return false }
func (*dictated) Forget(name string) bool { return name == "gone" }

// member returns a member of a view. Its addresses do not exist.
func member(name string, state ring.State) ring.Member {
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

// setup configures a node under test. The zero value is a single node on loopback.
type setup struct {
	name        string        // default: n1
	rules       string        // YAML
	members     []ring.Member // default: the node itself, active
	connections int           // MaxConnections
	tokens      string        // a tokens file; empty: no tokens needed
	forwardAuth bool
	notReady    bool
	queue       *admission.Queue
	change      func(*cluster.Config)
	network     network
}

// node is a front with a real cluster.
type node struct {
	t       testing.TB
	name    string
	network network
	view    *dictated
	front   *Front
	limiter *limiter.Limiter
	keys    policy.Keys
	cluster *cluster.Cluster
	clock   *testclock.Clock
	log     *apitest.Log
	api     string // addresses
	admin   string
	client  *http.Client
	conns   [2]atomic.Int64 // connections, see countingListener
}

// newFront returns a node whose front and cluster do not listen yet.
func newFront(t testing.TB, s setup) *node {
	t.Helper()
	s.name = cmp.Or(s.name, "n1")
	if s.members == nil {
		s.members = []ring.Member{member(s.name, ring.Active)}
	}
	if s.network == nil {
		s.network = loopback{t}
	}
	n := &node{t: t, name: s.name, network: s.network, view: &dictated{changed: make(chan struct{})}, clock: testclock.New(), log: new(apitest.Log), keys: policy.NewKeys([16]byte{}, ring.Partitions)}
	n.view.view.Store(ring.NewView(s.members))
	dial := n.network.Dialer(caller)
	n.client = &http.Client{Transport: asDescribed(t, &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return dial(ctx, address)
	}})}
	log := slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	config := cluster.Config{
		RPC: rpc.Config{
			Self:  rpc.Node{Name: s.name, Boot: 7},
			Clock: n.clock.Nanoseconds,
			Dial:  n.network.Dialer(s.name),
			Log:   log,
		},
		Members: n.view,
		Log:     log,
	}
	if s.change != nil {
		s.change(&config)
	}
	n.cluster = cluster.New(config)
	rules, _, err := file.Parse("test.yaml", []byte(s.rules))
	if err != nil {
		t.Fatal(err)
	}
	n.limiter, err = limiter.New(limiter.Config{Policy: rules, Keys: n.keys, Cluster: n.cluster, Now: n.clock.Now})
	if err != nil {
		t.Fatal(err)
	}
	n.limiter.ServeCalendars()
	n.limiter.ServeNames()
	n.front = New(Config{
		Limiter:        n.limiter,
		Cluster:        n.cluster,
		Label:          "test",
		Self:           func() ring.Member { return member(s.name, ring.Active) },
		Now:            n.clock.Now,
		Log:            log,
		MaxConnections: s.connections,
		Queue:          s.queue,
		ForwardAuth:    s.forwardAuth,
		AdminHosts:     []string{s.name, "admin.test"},
		ReloadPolicy:   func() ([]file.Problem, error) { return nil, errors.New("no file") },
	})
	if s.tokens != "" {
		n.setTokens(s.tokens)
	}
	if !s.notReady {
		n.front.SetReady()
	}
	return n
}

// start returns a node that serves until the test ends. Tests with several nodes or with
// timeouts need virtual time, and use [world.start] instead.
func start(t testing.TB, s setup) *node {
	t.Helper()
	n := newFront(t, s)
	n.open()
	n.serve()
	return n
}

// open opens the cluster until the test ends, without HTTP.
func (n *node) open() {
	n.t.Helper()
	n.join()
	n.awaitOwn()
}

func (n *node) join() {
	n.t.Helper()
	n.cluster.Open(n.network.Listen(n.name + ":7947"))
	n.t.Cleanup(func() {
		if err := n.cluster.Close(); err != nil {
			n.t.Errorf("closing the cluster: %v", err)
		}
	})
}

// awaitOwn waits until the node has its partitions.
func (n *node) awaitOwn() {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := n.cluster.AwaitOwn(ctx); err != nil {
		n.t.Fatal(err)
	}
}

// serve serves until the test ends.
func (n *node) serve() {
	n.t.Helper()
	n.listen()
	n.t.Cleanup(n.close)
}

func (n *node) listen() {
	n.t.Helper()
	api, admin := n.network.Listen(n.name+":8080"), n.network.Listen(n.name+":8081")
	n.api, n.admin = api.Addr().String(), admin.Addr().String()
	n.front.Serve(countingListener{api, &n.conns[0]}, countingListener{admin, &n.conns[1]})
}

func (n *node) close() {
	n.client.CloseIdleConnections()
	for range 100 { // fasthttp checks only every 100 ms whether connections have ended
		if n.connections(0)+n.connections(1) == 0 {
			break
		}
		time.Sleep(100 * time.Microsecond)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := n.front.Close(ctx); err != nil {
		n.t.Errorf("closing the front: %v", err)
	}
}

// connections returns the number of open connections to the API listener (0) or the admin
// listener (1).
func (n *node) connections(listener int) int {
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

// document returns the description of the API.
var document = sync.OnceValues(func() (*apitest.Document, error) { return apitest.Read(openAPI) })

// asDescribed returns a transport that makes the test fail if a call does not match openapi.yaml.
func asDescribed(t testing.TB, next http.RoundTripper) http.RoundTripper {
	t.Helper()
	d, err := document()
	if err != nil {
		t.Fatal(err)
	}
	return &apitest.Transport{Next: next, Document: d, Report: func(err error) { t.Errorf("differs from openapi.yaml: %v", err) }}
}

func (n *node) send(method, address, body string) apitest.Reply {
	n.t.Helper()
	return n.sendAs(method, address, body)
}

// sendAs sends a request with headers, given as name, value, name, value.
func (n *node) sendAs(method, address, body string, headers ...string) apitest.Reply {
	n.t.Helper()
	return apitest.Send(n.t, n.client, method, address, body, headers...)
}

// decide posts a body to /v1/decide and returns the answer, which must have status 200.
func (n *node) decide(body string) string {
	n.t.Helper()
	r := n.send("POST", n.api+"/v1/decide", body)
	if r.Status != http.StatusOK {
		n.t.Fatalf("%.200s: HTTP %d: %s", body, r.Status, r.Body)
	}
	return r.Body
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

// parse reads JSON without unknown members.
func parse[T any](t testing.TB, text string) T {
	t.Helper()
	var v T
	dec := json.NewDecoder(strings.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&v); err != nil {
		t.Fatalf("%v in %.500s", err, text)
	}
	return v
}
