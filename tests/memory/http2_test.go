package memory

import (
	"bytes"
	"fmt"
	"net"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

// A script is what a client of HTTP/2 sends. It ignores the server's frames.
type script struct {
	bytes.Buffer
	*http2.Framer
	stream uint32
}

// newScript begins a connection whose streams have that window for responses.
func newScript(window uint32) *script {
	s := &script{stream: 1}
	s.Framer = http2.NewFramer(&s.Buffer, nil)
	s.WriteString(http2.ClientPreface)
	s.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
	return s
}

const frameSize = 16 << 10

// request adds a request with so many bytes of further headers and of a body. A POST never ends.
func (s *script) request(method, path string, headers, body int) *script {
	s.head(method, path, headers, true)
	for ; body > 0; body -= frameSize {
		s.WriteData(s.stream, false, filler[:min(body, frameSize)])
	}
	s.stream += 2
	return s
}

func (s *script) head(method, path string, headers int, ends bool) *script {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	add := func(name, value string) {
		encoder.WriteField(hpack.HeaderField{Name: name, Value: value, Sensitive: true})
	}
	add(":method", method)
	add(":scheme", "http")
	add(":authority", "shop.example")
	add(":path", path)
	if method == "POST" {
		add("content-type", "application/grpc")
	}
	for range headers / 1000 {
		add("a", string(filler[:1000]))
	}
	first := block.Next(frameSize)
	s.WriteHeaders(http2.HeadersFrameParam{
		StreamID: s.stream, BlockFragment: first, EndStream: method == "GET", EndHeaders: ends && block.Len() == 0,
	})
	for block.Len() > 0 {
		part := block.Next(frameSize)
		s.WriteContinuation(s.stream, ends && block.Len() == 0, part)
	}
	return s
}

func (s *script) repeat(n int, method, path string, headers, body int) *script {
	for range n {
		s.request(method, path, headers, body)
	}
	return s
}

// fill adds so many bytes that the server reads into its buffer, and ignores.
func (s *script) fill(size int) *script {
	for range size / 1000 {
		s.WriteRawFrame(0xf0, 0, 0, filler[:1000]) // an unknown type
	}
	return s
}

// play sends the script, and waits for the server's first frame.
func (s *script) play(c net.Conn) bool {
	c.Write(s.Bytes())
	_, err := c.Read(make([]byte, 1))
	return err == nil
}

func TestEnvoyPortSurvivesHTTP2(t *testing.T) {
	const decide = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"
	for _, row := range []struct {
		name        string
		connections int
		script      *script
	}{
		{"idle", 17_000, newScript(0).fill(64 << 10)},
		{"heads", 8000, newScript(0).head("POST", decide, 240_000, false)},
		{"calls", 200, newScript(0).repeat(1000, "POST", decide, 0, 0)},
		{"long-calls", 200, newScript(0).repeat(50, "POST", decide, 200_000, 0)},
	} {
		for _, mib := range []int{1024, 256} {
			t.Run(fmt.Sprint(row.name, ",", mib), func(t *testing.T) {
				hosts := nodetest.NewLoopback(t)
				address := hosts.At(1, 8082)
				rules := systemtest.TempFile(t, "rules.yaml",
					"domain: shop\ndescriptors: [{key: a, rate_limit: {unit: minute, requests_per_unit: 9}}]")
				newGroup(t, mib).start(hosts.Flags(1, "--envoy", address, "--envoy-config", rules)...)
				gather(t, address, row.connections, row.script.play)
				time.Sleep(5 * time.Second) // the node starts the calls

				gateway, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
				must(t, err)
				defer gateway.Close()
				for range 3000 {
					_, err := healthpb.NewHealthClient(gateway).Check(t.Context(), new(healthpb.HealthCheckRequest))
					must(t, err)
				}
			})
		}
	}
}
