package gateways

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestNginxRefusesGRPCWithItsWait(t *testing.T) {
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {calls: {limit: 1, window: 1h}}\nroutes: {'*': [calls]}\n")
	self := nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) { c.ForwardAuth = true }).Nodes[0].Self()
	listener, err := net.Listen("tcp", nodetest.NewLoopback(t).At(1, 3000))
	if err != nil {
		t.Fatal(err)
	}
	api := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(api, health.NewServer())
	go api.Serve(listener)
	defer api.Stop()

	lines := nodetest.ReadFile(t, docs+"proxies/nginx-grpc.txt")
	proxy := startNginxWith(t, self.HTTP, lines, [2]string{passToAPI, "grpc_pass " + listener.Addr().String() + ";"},
		[2]string{":8000;\n", ":8000 http2;\n"}, [2]string{"default_server", "default_server http2"})
	conn, err := grpc.NewClient(proxy, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, want := range []string{"OK []", "ResourceExhausted [3600]"} {
		var trailer metadata.MD
		_, err := grpc_health_v1.NewHealthClient(conn).Check(t.Context(), &grpc_health_v1.HealthCheckRequest{}, grpc.Trailer(&trailer))
		same(t, "a call", fmt.Sprint(status.Code(err), trailer.Get("retry-after")), want)
	}
	same(t, "on the wire", rawGRPCCall(t, proxy, "application/grpc"), "200 application/grpc 8")
	same(t, "gRPC-Web", rawGRPCCall(t, proxy, "application/grpc-web+proto"), "200 application/grpc-web+proto 8")
}

// rawGRPCCall returns the HTTP status, the Content-Type and the grpc-status of a health check.
// The protocol demands a 200. Current grpc-go overlooks another status, but 1.75 does not.
func rawGRPCCall(t *testing.T, proxy, contentType string) string {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	request, _ := http.NewRequest("POST", "http://"+proxy+grpc_health_v1.Health_Check_FullMethodName, bytes.NewReader(make([]byte, 5)))
	request.Header = http.Header{"Content-Type": {contentType}, "Te": {"trailers"}, "X-Api-Key": {"k"}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	code := response.Header.Get("Grpc-Status")
	if contentType == "application/grpc" { // browsers cannot read trailers
		code = cmp.Or(response.Trailer.Get("Grpc-Status"), code)
	}
	return fmt.Sprint(response.StatusCode, " ", response.Header.Get("Content-Type"), " ", code)
}

// withGRPCService starts a health service, and returns the edits that make it the API of an Envoy file.
func withGRPCService(t *testing.T) [][2]string {
	listener, err := net.Listen("tcp", nodetest.NewLoopback(t).At(1, 3001))
	if err != nil {
		t.Fatal(err)
	}
	api := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(api, health.NewServer())
	go api.Serve(listener)
	t.Cleanup(api.Stop)
	lines := regexp.MustCompile(`# typed_extension.*\n( +#.*\n)+`).FindString(nodetest.ReadFile(t, docs+"proxies/envoy.yaml"))
	host, _, _ := net.SplitHostPort(listener.Addr().String())
	return [][2]string{{lines, strings.ReplaceAll(lines, "# ", "")}, {envoyAddress("127.0.0.1", 3000), envoyAddress(host, 3001)}}
}

func TestEnvoyRefusesGRPCAsExhausted(t *testing.T) {
	effort.Gate(t)
	needs(t, "envoy")
	t.Parallel()
	for _, c := range []struct{ file, status, want string }{
		{"envoy.yaml", "429", "ResourceExhausted"},
		{"envoy-ext-authz.yaml", "429", "ResourceExhausted"},
		{"envoy-ext-authz.yaml", "503", "Unavailable"},
	} {
		t.Run(c.file+","+c.status, func(t *testing.T) {
			p := &proxied{t: t, net: nodetest.NewLoopback(t)}
			p.proxy = p.net.At(2, 8000)
			rules := "version: 1\nbuckets: {calls: {limit: 3, window: 1d}}\nroutes: {'*': [calls]}\nresponse: {refusal: {status: " + c.status + "}}\n"
			nodetest.Run(t, nil, p.net.Flags(1, "--policy", tempFile(t, "limits.yaml", rules), "--forward-auth",
				"--envoy", p.net.At(1, 8082), "--envoy-config", filepath.Dir(tempFile(t, "shop.yaml", shopDomain)))...).AwaitReady()
			edits := append(withGRPCService(t), [][2]string{
				{"0.0.0.0", p.host(2)}, {"127.0.0.1,", p.host(1) + ","}, {"timeout: 5s", "timeout: 60s"}, {"0.5s", "60s"}, {": 3s", ": 60s"},
			}...)
			if c.file == "envoy.yaml" {
				edits = append(edits, [][2]string{{"127.0.0.2,", p.host(2) + ","}, {"127.0.0.3,", p.host(3) + ","}}...)
			}
			p.startProxy([]string{c.file}, envoyCommand, edits)
			conn, err := grpc.NewClient(p.proxy, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			ctx := metadata.AppendToOutgoingContext(t.Context(), "x-api-key", "k")
			for _, want := range []string{"OK", "OK", "OK", c.want} {
				_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
				same(t, "a call", status.Code(err).String(), want)
			}
			code := map[string]string{"429": "8", "503": "14"}[c.status]
			same(t, "on the wire", rawGRPCCall(t, p.proxy, "application/grpc"), "200 application/grpc "+code)
		})
	}
}
