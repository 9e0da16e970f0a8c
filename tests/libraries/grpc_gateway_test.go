package libraries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	traces "go.opentelemetry.io/proto/otlp/collector/trace/v1" // a service with the code that grpc-gateway generates
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	weir "weir/clients/go"
	"weir/clients/go/weirgrpc"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// newLocalGateway has the lines of docs/grpc.md.
func newLocalGateway(limits *weir.Client) (*runtime.ServeMux, http.Handler) {
	gateway := runtime.NewServeMux(runtime.WithDisablePathLengthFallback()) // or a POST could reach another method's handler
	handler := limits.Limit(gateway, weir.Options{})
	return gateway, handler
}

const gatewayPolicy = `
version: 1
buckets:
  two: {limit: 2, window: 2h, refund_on: [handler]}
routes:
  POST /opentelemetry.proto.collector.trace.v1.TraceService/Export: [two]
  POST /grpc.health.v1.Health/Watch: [two]
  POST /v1/traces: [two]
  GET /v1/report: [two]
  "*": []
`

// refundingService refunds a call with credentials, as a login does.
type refundingService struct {
	traces.UnimplementedTraceServiceServer
}

func (refundingService) Export(ctx context.Context, _ *traces.ExportTraceServiceRequest) (*traces.ExportTraceServiceResponse, error) {
	if metadata.ValueFromIncomingContext(ctx, "authorization") != nil {
		weir.PermitFrom(ctx).Refund("two")
	}
	return new(traces.ExportTraceServiceResponse), nil
}

// gatewayTest has a gRPC server with weir's interceptors, and a gateway to its service.
type gatewayTest struct {
	*testing.T
	nodes   *nodetest.Cluster
	limits  *weir.Client
	conn    *grpc.ClientConn
	gateway http.Handler
}

func newGatewayTest(t *testing.T) *gatewayTest {
	g := &gatewayTest{T: t, nodes: nodetest.Start(t, 3, nodetest.ParsePolicy(t, gatewayPolicy), testclock.New())}
	g.limits = newGoClient(t, weir.Config{Nodes: []string{"http://" + g.nodes.Addresses()[0]}})
	options := weirgrpc.Options{
		Caller: func(ctx context.Context) weir.Caller { return weir.Caller{Account: accountOf(ctx), IP: visitorOf(ctx)} },
	}
	server := grpc.NewServer(
		grpc.UnaryInterceptor(weirgrpc.UnaryServerInterceptor(g.limits, options)),
		grpc.StreamInterceptor(weirgrpc.StreamServerInterceptor(g.limits, options)),
	)
	traces.RegisterTraceServiceServer(server, refundingService{})
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	g.conn, err = grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.conn.Close() })
	return g
}

// visit returns the status and Retry-After of a POST to the gateway.
func (g *gatewayTest) visit(ip, path string, header http.Header) string {
	r := httptest.NewRequestWithContext(g.Context(), "POST", path, strings.NewReader("{}"))
	r.RemoteAddr = net.JoinHostPort(ip, "1234")
	maps.Copy(r.Header, header)
	w := httptest.NewRecorder()
	g.gateway.ServeHTTP(w, r)
	if w.Code == http.StatusTooManyRequests {
		same(g.T, "Cache-Control", w.Result().Header.Get("Cache-Control"), "no-store")
	}
	return strings.TrimSpace(fmt.Sprint(w.Code, " ", w.Result().Header.Get("Retry-After")))
}

func (g *gatewayTest) checkVisitors() {
	forged := http.Header{
		"X-Forwarded-For": {"192.0.2.9"}, "Grpc-Metadata-X-Forwarded-For": {"192.0.2.9"}, "Grpc-Metadata-Gateway-Visitor": {"192.0.2.9 guess"},
	}
	for _, ip := range []string{"192.0.2.1", "192.0.2.2", "2001:db8::1"} {
		same(g.T, ip+", refunded", g.visit(ip, "/v1/traces", http.Header{"Authorization": {"right"}}), "200")
		same(g.T, ip+", first", g.visit(ip, "/v1/traces", nil), "200")
		same(g.T, ip+", second", g.visit(ip, "/v1/traces", forged), "200")
		same(g.T, ip+", third", g.visit(ip, "/v1/traces", forged), "429 3600")
		same(g.T, ip+", in another spelling", g.visit(ip, "/v1%2Ftraces", nil), "429 3600")
	}
}

// checkDirectCaller calls from loopback, as the gateway does.
func (g *gatewayTest) checkDirectCaller() {
	ctx := metadata.AppendToOutgoingContext(g.Context(), "x-forwarded-for", "192.0.2.9", "gateway-visitor", "192.0.2.9", "gateway-visitor", "192.0.2.9 guess")
	for _, want := range []string{"OK", "OK", "ResourceExhausted"} {
		_, err := traces.NewTraceServiceClient(g.conn).Export(ctx, new(traces.ExportTraceServiceRequest))
		same(g.T, "a direct call", status.Code(err).String(), want)
	}
	same(g.T, "the forged address", g.nodes.Left(`{"buckets":["two"],"caller":{"ip":"192.0.2.9"}}`), "two=2")
}

// watch forwards a server stream, as the generated code does.
func (g *gatewayTest) watch(mux *runtime.ServeMux) runtime.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request, _ map[string]string) {
		ctx, _ := runtime.AnnotateContext(r.Context(), mux, r, grpc_health_v1.Health_Watch_FullMethodName)
		stream, err := grpc_health_v1.NewHealthClient(g.conn).Watch(ctx, new(grpc_health_v1.HealthCheckRequest))
		if err != nil {
			g.Fatal(err)
		}
		sent := false
		receive := func() (proto.Message, error) {
			if sent {
				return nil, io.EOF
			}
			sent = true
			return stream.Recv()
		}
		runtime.ForwardResponseStream(runtime.NewServerMetadataContext(ctx, runtime.ServerMetadata{}), mux, new(runtime.JSONPb), w, r, receive)
	}
}

func TestGRPCGatewayOverAConnection(t *testing.T) {
	g := newGatewayTest(t)
	mux := newGatewayMux()
	g.gateway = mux
	if err := errors.Join(traces.RegisterTraceServiceHandler(t.Context(), mux, g.conn), mux.HandlePath("POST", "/v1/watch", g.watch(mux))); err != nil {
		t.Fatal(err)
	}
	g.checkVisitors()
	g.checkDirectCaller()
	same(t, "a stream", g.visit("192.0.2.1", "/v1/watch", nil), "429 3600")
	same(t, "another visitor's stream", g.visit("192.0.2.3", "/v1/watch", nil), "200")
	same(t, "an unknown path", g.visit("192.0.2.3", "/v1/unknown", nil), "404")
}

func TestGRPCGatewayInProcess(t *testing.T) {
	g := newGatewayTest(t)
	mux, handler := newLocalGateway(g.limits)
	g.gateway = handler
	report := func(http.ResponseWriter, *http.Request, map[string]string) {}
	if err := errors.Join(traces.RegisterTraceServiceHandlerServer(t.Context(), mux, refundingService{}), mux.HandlePath("GET", "/v1/report", report)); err != nil {
		t.Fatal(err)
	}
	g.checkVisitors()
	g.checkDirectCaller()
	form := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	same(t, "a POST in place of a limited GET", g.visit("192.0.2.1", "/v1/report", form), "501")
	form.Set("X-HTTP-Method-Override", "GET")
	same(t, "the same with an override", g.visit("192.0.2.1", "/v1/report", form), "501")
}
