package weirgrpc

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	weir "weir/clients/go"
)

func TestInterceptorWarnsOnceOfAProxy(t *testing.T) {
	for _, c := range []struct {
		key, value string
		want       int
	}{
		{"x-forwarded-for", "203.0.113.7", 1},
		{"x-real-ip", "203.0.113.7", 1},
		{"forwarded", "for=203.0.113.7", 1},
		{"x-forwarded-for", "10.0.0.1", 0},
		{"user-agent", "direct", 0},
	} {
		var log strings.Builder
		client, err := weir.New(weir.Config{
			Nodes: []string{"http://node"}, WhenAway: weir.Failing, Timeout: time.Minute,
			HTTPClient: &http.Client{Transport: &node{answer: `{"allowed":true,"buckets":[]}`}},
			Log:        slog.New(slog.NewTextHandler(&log, nil)),
		})
		same(t, "error", err, nil)
		ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 1}})
		ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(c.key, c.value))
		handler := func(context.Context, any) (any, error) { return nil, nil }
		for range 2 {
			_, err := UnaryServerInterceptor(client, Options{})(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "/a.B/C"}, handler)
			same(t, "error", err, nil)
			same(t, c.key+": "+c.value, strings.Count(log.String(), "if a proxy is in front"), c.want)
		}
	}
}

func TestInterceptorTrustsOnlyItsOwnHops(t *testing.T) {
	ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 1}})
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs("x-forwarded-for", "192.0.2.1, 203.0.113.7", "x-forwarded-for", "10.0.0.2"))
	for hops, want := range map[int]string{0: "10.0.0.1", 1: "10.0.0.2", 2: "203.0.113.7", 4: "10.0.0.1"} {
		options := Options{TrustedHops: hops}
		same(t, fmt.Sprint(hops, " hops"), options.request(ctx, "/a.B/C", nil).Caller.IP, want)
	}
}
