package libraries

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const rpcPolicy = `
version: 1
buckets:
  two:    {limit: 2, window: 2h}
  paid:   {limit: 100, window: 100d, refund_on: [400, 401, 499, 5xx]}
  one:    {limit: 1, hold: 1h}
  pair:   {limit: 2, hold: 1h}
  logins: {limit: 1, window: 1h, refund_on: [handler], refusal: {body: Wait.}} # its Content-Type must not reach the caller
routes:
  POST /t.Two/:method: [two]
  POST /t.Paid/:method: [one, paid]
  POST /t.One/Watch: [one]
  POST /t.Pair/Watch: [pair]
  POST /t.Login/Call: [logins]
response: {headers: {X-Left: "{two|one|pair|logins.remaining}"}}
`

// rpcTest tries one protocol on three nodes.
type rpcTest struct {
	*testing.T
	protocol connect.ClientOption // nil for grpc-go
	server   connectServer
	nodes    *nodetest.Cluster
	urls     []string
}

func (t *rpcTest) serve(config weir.Config, network string, options ...grpc.DialOption) *rpcSite {
	address := "127.0.0.1:0"
	if network == "unix" {
		address = filepath.Join(t.TempDir(), "s")
	}
	listener, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	if t.protocol == nil {
		return serveGRPC(t.T, limitedGRPC(newGoClient(t.T, config)), listener, options...)
	}
	return serveConnect(t.T, t.server, newGoClient(t.T, config), listener, t.protocol)
}

func (t *rpcTest) expect(s *rpcSite, method, steps, want string) {
	t.Helper()
	same(t.T, method+" "+steps, s.call(t.Context(), method, steps), want)
}

func (t *rpcTest) left(bucket string) string {
	return t.nodes.Left(fmt.Sprintf(`{"buckets":[%q],"caller":{"ip":"127.0.0.1"}}`, bucket))
}

func TestGRPCServersAreLimited(t *testing.T) {
	tests := map[string]*rpcTest{"grpc-go": {}}
	for name, protocol := range map[string]connect.ClientOption{
		"Connect": connect.WithClientOptions(), "gRPC": connect.WithGRPC(), "gRPC-Web": connect.WithGRPCWeb(),
	} {
		tests["connect-go 1,"+name] = &rpcTest{protocol: protocol, server: (*rpcSite).connectHandler}
		tests["connect-go 2,"+name] = &rpcTest{protocol: protocol, server: (*rpcSite).connect2Handler}
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.T = t
			test.nodes = nodetest.Start(t, 3, nodetest.ParsePolicy(t, rpcPolicy), testclock.New())
			for _, address := range test.nodes.Addresses() {
				test.urls = append(test.urls, "http://"+address)
			}
			site := test.serve(weir.Config{Nodes: test.urls}, "tcp")
			test.checkLimits(site)
			test.checkSlots(site)
			test.checkRefunds(site)
			test.checkMistakes()
			test.checkOutage()
			if test.protocol == nil {
				test.checkRetries()
				test.checkBufconn()
			}
		})
	}
}

func (t *rpcTest) checkLimits(s *rpcSite) {
	t.expect(s, "/t.Two/Call", "", "OK 1")
	t.expect(s, "/t.Two/Watch", "send send", "OK 0")
	t.expect(s, "/t.Two/Call", "", "ResourceExhausted 3600 in 1h0m0s")
	t.expect(s, "/t.Two/Watch", "", "ResourceExhausted 3600 in 1h0m0s")
	same(t.T, "the peer's count", t.left("two"), "two=0")
	eve := metadata.AppendToOutgoingContext(t.Context(), "user", "eve")
	same(t.T, "an account's call", s.call(eve, "/t.Two/Call", ""), "OK 1")
	same(t.T, "an account's stream", s.call(eve, "/t.Two/Watch", "send"), "OK 0")

	for range 50 {
		t.expect(s, "/t.Login/Call", "refund", "OK 0")
	}
	t.expect(s, "/t.Login/Call", "16", "Unauthenticated")
	t.expect(s, "/t.Login/Call", "16", "ResourceExhausted 3600 in 1h0m0s")
}

// open starts a call whose handler waits, and returns a function that cancels it.
func (t *rpcTest) open(s *rpcSite, method, steps string) (cancel func()) {
	ctx, stop := context.WithCancel(t.Context())
	var calls sync.WaitGroup
	calls.Go(func() { s.call(ctx, method, steps) })
	<-s.waits
	return func() {
		stop()
		calls.Wait()
	}
}

func (t *rpcTest) checkSlots(s *rpcSite) {
	for range 200 {
		t.expect(s, "/t.One/Watch", "send", "OK 0")
	}
	defer t.open(s, "/t.Pair/Watch", "wait")()
	defer t.open(s, "/t.Pair/Watch", "wait")()
	t.expect(s, "/t.Pair/Watch", "", "ResourceExhausted 1 in 1s")
}

func (t *rpcTest) checkRefunds(s *rpcSite) {
	t.expect(s, "/t.Paid/Call", "3", "InvalidArgument")
	t.expect(s, "/t.Paid/Call", "16", "Unauthenticated")
	t.expect(s, "/t.Paid/Call", "13", "Internal")
	t.expect(s, "/t.Paid/Call", "panic", "Internal")
	t.expect(s, "/t.Paid/Watch", "send refund 13", "Internal")
	if t.protocol == nil {
		t.expect(s, "/t.Paid/Watch", "3", "InvalidArgument")
	}
	t.expect(s, "/t.Paid/Call", "13 relayed", "Internal")
	same(t.T, "after listed failures", t.left("paid"), "paid=100")

	t.expect(s, "/t.Paid/Call", "5", "NotFound")
	t.expect(s, "/t.Paid/Watch", "send 13", "Internal")
	t.expect(s, "/t.Paid/Chat", "3", "InvalidArgument")
	same(t.T, "after other failures", t.left("paid"), "paid=97")

	for _, steps := range []string{"wait 1", "wait 3", "wait refund 13"} {
		t.open(s, "/t.Paid/Call", steps)()
		eventually(t.T, "the slot is free", func() bool { return t.left("one") == "one=1" })
	}
	same(t.T, "after cancellations", t.left("paid"), "paid=94")
}

func (t *rpcTest) checkMistakes() {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	s := t.serve(weir.Config{Nodes: t.urls, Log: slog.New(slog.NewTextHandler(log, nil))}, "unix")
	t.expect(s, "/t.Two/Call", "", "PermissionDenied")
	t.expect(s, "/t.Unlisted/Call", "", "Internal")
	for _, want := range []string{"set the IP", "/t.Unlisted/Call", `\"*\"`} {
		if logged := nodetest.ReadFile(t, log.Name()); !strings.Contains(logged, want) {
			t.Errorf("the log lacks %s:\n%s", want, logged)
		}
	}
}

func (t *rpcTest) checkOutage() {
	nodes := []string{serveHandler(t.T, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))}
	quiet := slog.New(slog.DiscardHandler)
	closed := t.serve(weir.Config{Nodes: nodes, Log: quiet, WhenAway: weir.Closed}, "tcp")
	t.expect(closed, "/t.Two/Call", "", "Unavailable 1 in 1s")
	if t.protocol == nil {
		t.expect(closed, "/grpc.health.v1.Health/Check", "", "OK")
		t.expect(t.serve(weir.Config{Nodes: nodes, Log: quiet}, "tcp"), "/t.Two/Call", "", "Unavailable")
	}
	open := t.serve(weir.Config{Nodes: nodes, Log: quiet, WhenAway: weir.Open, Fallback: weir.Fallback{Limit: 1, Window: time.Hour}}, "tcp")
	t.expect(open, "/t.Two/Call", "", "OK")
	same(t.T, "the fallback's refusal", strings.Fields(open.call(t.Context(), "/t.Two/Call", ""))[0], "ResourceExhausted")
}

func (t *rpcTest) checkRetries() {
	s := t.serve(weir.Config{Nodes: t.urls}, "tcp", grpc.WithDefaultServiceConfig(`{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 2,
		"initialBackoff": "0.001s", "maxBackoff": "0.001s", "backoffMultiplier": 1, "retryableStatusCodes": ["RESOURCE_EXHAUSTED", "UNAVAILABLE"]}}]}`))
	ctx := metadata.AppendToOutgoingContext(t.Context(), "user", "ann")
	same(t.T, "a handler's failure", s.call(ctx, "/t.Two/Call", "14"), "Unavailable")
	same(t.T, "the client has retried it", t.nodes.Left(`{"buckets":["two"],"caller":{"account":"ann"}}`), "two=0")

	hurried, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	same(t.T, "a wait beyond the deadline", s.call(hurried, "/t.Two/Call", ""), "ResourceExhausted 3600 in 1h0m0s")

	patient, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(300*time.Millisecond, cancel).Stop()
	same(t.T, "without a deadline, the client waits", strings.Fields(s.call(patient, "/t.Two/Call", ""))[0], "Canceled")
}

func (t *rpcTest) checkBufconn() {
	var log strings.Builder
	defer captureDefaultLog(&log)()
	s := serveGRPC(t.T, limitedGRPC(newGoClient(t.T, weir.Config{Nodes: t.urls})), bufconn.Listen(1<<16))
	same(t.T, "with an account", s.call(metadata.AppendToOutgoingContext(t.Context(), "user", "bob"), "/t.Paid/Call", ""), "OK 0")
	same(t.T, "its log", log.String(), "")
	t.expect(s, "/t.Paid/Call", "", "OK 0")
	t.expect(s, "/t.Paid/Watch", "send", "OK 0")
	same(t.T, "loopback's count", t.left("paid"), "paid=92")
	same(t.T, "warnings", fmt.Sprint(strings.Count(log.String(), "bufconn")), "1")
}

// captureDefaultLog redirects slog's default logger, which writes through package log.
func captureDefaultLog(w io.Writer) (restore func()) {
	former := log.Writer()
	log.SetOutput(w)
	return func() { log.SetOutput(former) }
}

func TestGRPCPageShowsTheTestedLines(t *testing.T) {
	code := nodetest.ReadFile(t, "grpc_services_test.go") + nodetest.ReadFile(t, "grpc_gateway_test.go")
	_, blocks := nodetest.ReadPage(t, docs+"grpc.md")
	unindent := strings.NewReplacer("\t", "").Replace
	for _, b := range blocks {
		if b.Language == "go" && !strings.Contains(unindent(code), unindent(b.Text)) {
			t.Errorf("no test contains\n%s", b.Text)
		}
	}
}
