package main

import (
	"context"
	"net"
	"os"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	weir "weir/clients/go"
	"weir/clients/go/weirgrpc"
)

// serveGRPC serves the health service, whose handler does next to nothing.
func serveGRPC(address string) error {
	var limit grpc.UnaryServerInterceptor
	switch servers := os.Getenv("SERVERS"); os.Getenv("LIMITER") {
	case "weir":
		caller := func(ctx context.Context) weir.Caller { return weir.Caller{Account: userOf(ctx)} }
		limit = weirgrpc.UnaryServerInterceptor(newWeir(servers), weirgrpc.Options{Caller: caller})
	case "redis":
		limit = redisInterceptor(servers)
	}
	server := grpc.NewServer(grpc.UnaryInterceptor(limit))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return server.Serve(listener)
}

func userOf(ctx context.Context) string {
	return strings.Join(metadata.ValueFromIncomingContext(ctx, "x-user"), ",")
}

func redisInterceptor(url string) grpc.UnaryServerInterceptor {
	limiter, limit := newRedis(url)
	return func(ctx context.Context, message any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		result, err := limiter.Allow(ctx, userOf(ctx), limit)
		switch {
		case err != nil:
			return nil, status.Error(codes.Unavailable, "no limiter")
		case result.Allowed == 0:
			return nil, status.Error(codes.ResourceExhausted, "too many calls")
		}
		return handler(ctx, message)
	}
}
