package rpc_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weir/leaky"
	"weir/rpc"
	"weir/tests/kit/fabric"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// a and b are two nodes of one cluster.
var (
	nodeA = rpc.Node{Name: "a", Boot: 11}
	nodeB = rpc.Node{Name: "b", Boot: 22}
)

type later = func(ctx context.Context, reply *rpc.DecideReply) error

type handlerFunc func(ctx context.Context, peer rpc.Node, req *rpc.DecideRequest, reply *rpc.DecideReply) error

func (f handlerFunc) Decide(ctx context.Context, peer rpc.Node, req *rpc.DecideRequest, reply *rpc.DecideReply) (later, error) {
	return nil, f(ctx, peer, req, reply)
}

func (f handlerFunc) Receive(rpc.Node, []rpc.Message) {}

func (f handlerFunc) Query(_ context.Context, peer rpc.Node, subject, text string) (string, error) {
	switch subject {
	case "endless":
		return strings.Repeat("x", rpc.MaxQuery+1), nil
	case "unknown":
		return "", &rpc.Error{Code: rpc.CodeInvalid, Text: "nothing is known of it"}
	}
	return peer.Name + " asks about " + subject + ": " + text, nil
}

// echo allows every check, and returns its partition as Remaining.
var echo = handlerFunc(func(_ context.Context, _ rpc.Node, req *rpc.DecideRequest, reply *rpc.DecideReply) error {
	for _, seq := range req.Groups {
		o := reply.Add()
		for _, c := range seq {
			o.Results = append(o.Results, leaky.Result{Allowed: true, Remaining: int64(c.Partition)})
		}
	}
	return nil
})

func mustRule(tb testing.TB, kind leaky.Kind, limit int64, window time.Duration) leaky.Rule {
	tb.Helper()
	rule, err := leaky.NewRule(kind, limit, window)
	if err != nil {
		tb.Fatal(err)
	}
	return rule
}

// request returns a request with one check of the partition.
func request(tb testing.TB, partition uint32) *rpc.DecideRequest {
	tb.Helper()
	rule := mustRule(tb, leaky.Bucket, 60, 10*time.Second)
	return &rpc.DecideRequest{Groups: [][]leaky.Check{{{Partition: partition, Fingerprint: 1, Rule: rule, Cost: 1}}}}
}

// MustServe serves as b at the address until the test ends or the server is
// closed.
func MustServe(tb testing.TB, listener net.Listener, cfg rpc.Config, handler rpc.Handler) *rpc.Server {
	tb.Helper()
	if cfg.Self == (rpc.Node{}) {
		cfg.Self = nodeB
	}
	server := rpc.NewServer(cfg, handler)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	tb.Cleanup(func() {
		server.Close()
		if err := <-served; err != nil {
			tb.Errorf("Serve: %v", err)
		}
	})
	return server
}

// NewClient returns a client of node a for node b, which has the address "b".
func NewClient(tb testing.TB, n *fabric.Network, cfg rpc.Config) *rpc.Client {
	tb.Helper()
	if cfg.Self == (rpc.Node{}) {
		cfg.Self = nodeA
	}
	cfg.Dial = n.Dialer("a")
	client := rpc.NewClient(cfg, nodeB, "b")
	tb.Cleanup(func() { client.Close() })
	return client
}

// after returns a context with a timeout.
func after(tb testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	tb.Cleanup(cancel)
	return ctx
}

// wantCode checks that the error is an *rpc.Error with the code, and returns it.
func wantCode(tb testing.TB, err error, want rpc.Code) *rpc.Error {
	tb.Helper()
	e, ok := err.(*rpc.Error)
	if !ok || e.Code != want {
		tb.Errorf("got error %v, want code %v", err, want)
		return new(rpc.Error)
	}
	return e
}

// wantEcho makes a call and checks the reply.
func wantEcho(tb testing.TB, client *rpc.Client, partition uint32) {
	tb.Helper()
	reply, err := client.Decide(after(tb, time.Minute), request(tb, partition))
	if err != nil {
		tb.Error(err)
		return
	}
	if got := reply.Groups[0].Results[0].Remaining; got != int64(partition) {
		tb.Errorf("partition %d was answered as %d", partition, got)
	}
}

// journal is a log that can be read.
type journal struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.buf.Write(p)
}

func (j *journal) text() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.buf.String()
}

// logger logs lines without the time.
func (j *journal) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(j, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}

// want checks the lines that were logged since the last call. Their level is WARN and left out.
func (j *journal) want(tb testing.TB, lines ...string) {
	tb.Helper()
	j.mu.Lock()
	defer j.mu.Unlock()
	var got []string
	for line := range strings.Lines(j.buf.String()) {
		got = append(got, strings.TrimPrefix(strings.TrimSuffix(line, "\n"), "level=WARN "))
	}
	if !slices.Equal(got, lines) {
		tb.Errorf("log:\n got %s\nwant %s", strings.Join(got, "\n     "), strings.Join(lines, "\n     "))
	}
	j.buf.Reset()
}

// counter counts the connections of a listener.
type counter struct {
	net.Listener
	accepted atomic.Int32
}

func (c *counter) Accept() (net.Conn, error) {
	nc, err := c.Listener.Accept()
	if err == nil {
		c.accepted.Add(1)
	}
	return nc, err
}

// want checks the number of connections.
func (c *counter) want(tb testing.TB, connections int32) {
	tb.Helper()
	if got := c.accepted.Load(); got != connections {
		tb.Errorf("%d connections, want %d", got, connections)
	}
}

// delays returns the delays of a network: there from host a, and back to it.
func delays(there, back time.Duration) func(from, to string) time.Duration {
	return func(from, _ string) time.Duration {
		if from == "a" {
			return there
		}
		return back
	}
}

// raw is a peer that sends and receives bytes.
type raw struct {
	tb testing.TB
	net.Conn
}

// accept returns the next connection.
func accept(tb testing.TB, listener net.Listener) *raw {
	tb.Helper()
	nc, err := listener.Accept()
	if err != nil {
		tb.Fatal(err)
	}
	return &raw{tb, nc}
}

func dialRaw(tb testing.TB, n *fabric.Network) *raw { return dialRawFrom(tb, n, "a") }

func dialRawFrom(tb testing.TB, n *fabric.Network, host string) *raw {
	tb.Helper()
	nc, err := n.Dialer(host)(context.Background(), "b")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { nc.Close() })
	return &raw{tb, nc}
}

func (r *raw) send(p ...byte) {
	r.tb.Helper()
	if _, err := r.Write(p); err != nil {
		r.tb.Fatal(err)
	}
}

// frame reads one frame and returns its contents.
func (r *raw) frame() []byte {
	r.tb.Helper()
	var length [4]byte
	r.full(length[:])
	frame := make([]byte, binary.BigEndian.Uint32(length[:]))
	r.full(frame)
	return frame
}

func (r *raw) full(p []byte) {
	r.tb.Helper()
	for len(p) > 0 {
		n, err := r.Read(p)
		if err != nil {
			r.tb.Fatal(err)
		}
		p = p[n:]
	}
}

// greet does the handshake as client a.
func (r *raw) greet() {
	r.tb.Helper()
	if err := rpc.GreetServer(rpc.Config{Self: nodeA}, r.Conn, nodeB); err != nil {
		r.tb.Fatal(err)
	}
	r.SetDeadline(time.Time{})
}

// welcome does the handshake as server b.
func (r *raw) welcome() {
	r.tb.Helper()
	if _, err := rpc.GreetClient(rpc.Config{Self: nodeB}, r.Conn); err != nil {
		r.tb.Fatal(err)
	}
	r.SetDeadline(time.Time{})
}
