package main

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"weir/bench/compare/client"
	"weir/bench/internal/load"
)

const (
	grpcApplication = "gRPC"
	grpcConnections = 4
)

func (s *site) dialGRPC(address string) error {
	for range grpcConnections {
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
		if err != nil {
			return err
		}
		s.conns = append(s.conns, conn)
	}
	s.callers.Connect = func(worker int) (load.Caller, error) { return grpcCaller{s.conns[worker%grpcConnections]}, nil }
	return nil
}

// grpcCaller is a [load.Caller] on a connection that it shares with others.
type grpcCaller struct{ conn *grpc.ClientConn }

func (c grpcCaller) Call(keys []uint64, verdicts []load.Verdict, _ bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "x-user", client.NameOf(keys[0]))
	_, err := grpc_health_v1.NewHealthClient(c.conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	if status.Code(err) == codes.ResourceExhausted {
		verdicts[0] = load.Refused
		return nil
	}
	verdicts[0] = load.Allowed
	return err
}

func (grpcCaller) Close() error { return nil }
