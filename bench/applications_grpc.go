package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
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
	return nil
}

// callGRPC makes one call of a caller, and checks its code.
func callGRPC(ctx context.Context, conn *grpc.ClientConn, caller int, refused bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "x-user", fmt.Sprint("user", caller))
	_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	if !refused {
		return err
	}
	if code := status.Code(err); code != codes.ResourceExhausted {
		return fmt.Errorf("a call gets %s instead of a refusal", code)
	}
	return nil
}

// loadGRPC is [site.load] for gRPC, which wrk does not speak.
func (s *site) loadGRPC(ctx context.Context, callers siteCallers, duration time.Duration) (rate, cpu float64, _ error) {
	before, errBefore := s.process.CPUWithChildren()
	began := time.Now()
	var calls atomic.Int64
	var senders errgroup.Group
	for i := range connections {
		senders.Go(func() (err error) {
			for err == nil && time.Since(began) < duration {
				caller := callers.first + int(calls.Add(1))%(callers.last-callers.first+1)
				err = callGRPC(ctx, s.conns[i%grpcConnections], caller, callers.refused)
			}
			return err
		})
	}
	errCalls := senders.Wait()
	took := time.Since(began)
	after, errAfter := s.process.CPUWithChildren()
	if !callers.refused {
		s.served += calls.Load()
	}
	answered := float64(calls.Load())
	return answered / took.Seconds(), float64((after - before).Microseconds()) / answered, errors.Join(errBefore, errCalls, errAfter)
}
