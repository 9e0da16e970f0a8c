package integration_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	weir "weir/clients/go"
	"weir/clients/go/weirgrpc"
)

// countingService counts the calls and streams whose handlers have started.
type countingService struct {
	health.UnimplementedHealthServer
	started atomic.Int64
}

func (s *countingService) Check(context.Context, *health.HealthCheckRequest) (*health.HealthCheckResponse, error) {
	s.started.Add(1)
	return new(health.HealthCheckResponse), nil
}

func (s *countingService) Watch(_ *health.HealthCheckRequest, stream health.Health_WatchServer) error {
	s.started.Add(1)
	return stream.Send(new(health.HealthCheckResponse))
}

// serveGRPC starts the service behind the interceptors, and returns a client of it.
func (w *queueWorld) serveGRPC(c *weir.Client, service *countingService) health.HealthClient {
	options := weirgrpc.Options{Caller: func(context.Context) weir.Caller { return weir.Caller{IP: visitorIP} }}
	server := grpc.NewServer(
		grpc.UnaryInterceptor(weirgrpc.UnaryServerInterceptor(c, options)),
		grpc.StreamInterceptor(weirgrpc.StreamServerInterceptor(c, options)),
		grpc.WaitForHandlers(true),
	)
	health.RegisterHealthServer(server, service)
	listener := w.Net.Listen("app:80")
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return w.Net.Dialer("visitor")(ctx, address)
	}
	plain := grpc.WithTransportCredentials(insecure.NewCredentials())
	conn, err := grpc.NewClient("passthrough:///app:80", plain, grpc.WithContextDialer(dial))
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() {
		conn.Close()
		server.Stop()
		serving.Wait()
	})
	return health.NewHealthClient(conn)
}

func TestCallsAndStreamsWaitForASlot(t *testing.T) {
	calls := map[string]func(context.Context, health.HealthClient) error{
		"a call": func(ctx context.Context, client health.HealthClient) error {
			_, err := client.Check(ctx, new(health.HealthCheckRequest))
			return err
		},
		"a stream": func(ctx context.Context, client health.HealthClient) error {
			stream, err := client.Watch(ctx, new(health.HealthCheckRequest))
			if err == nil {
				_, err = stream.Recv()
			}
			return err
		},
	}
	visits := map[string]struct {
		timeout, cancelAfter time.Duration
		code                 codes.Code
		started              int64
	}{
		"that stays":            {time.Minute, time.Minute, codes.OK, 1},
		"that is cancelled":     {time.Minute, time.Second, codes.Canceled, 0},
		"with a short deadline": {time.Second, time.Minute, codes.ResourceExhausted, 0},
	}
	for kind, call := range calls {
		for name, visit := range visits {
			withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
				c := w.client("api", 0)
				service := new(countingService)
				client := w.serveGRPC(c, service)
				w.occupy(c, 2*time.Second)
				calling, cancel := context.WithTimeout(ctx, visit.timeout)
				defer cancel()
				defer time.AfterFunc(visit.cancelAfter, cancel).Stop()
				same(t, kind+" "+name, status.Code(call(calling, client)), visit.code)
				time.Sleep(3 * time.Second)
				same(t, "handlers of "+kind+" "+name, service.started.Load(), visit.started)
			})
		}
	}
}
