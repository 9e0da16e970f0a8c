// Package envoyfront answers Envoy's rate limit protocol over gRPC.
//
// Other programs may not rely on this package: any release may change it.
//
// The package only translates: a call becomes descriptors (request.go), the limiter decides them, and the decision becomes the
// response (response.go). Where the protocol leaves a choice, the front follows envoyproxy/ratelimit. docs/envoy.md lists the
// differences.
//
// A node waits for other nodes for at most three quarters of the gateway's deadline, and then on_unreachable decides. With the
// default of that setting, while a node hangs, each other node may admit the whole limit for 0.15 seconds, and charges from that
// time may be lost. A call that a gateway retries, or that a node stops waiting for, may count twice.
package envoyfront

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"weir/internal/admission"
	"weir/internal/fair"
	"weir/internal/labels"
	"weir/internal/socket"
	"weir/limiter"
)

// Config configures a front.
type Config struct {
	Limiter *limiter.Limiter
	Headers bool         // Headers adds weir's rate limit headers to responses, for the gateway to send to its client.
	Log     *slog.Logger // Log should leave out repeated warnings, as a node's logger does.

	// Authorize returns an error unless the value of an Authorization header allows decisions.
	// If it is nil, calls need no token.
	Authorize func(authorization string) error
	// Observe receives each decision, and the time that it took.
	Observe func(allowed, degraded bool, took time.Duration)

	Queue          *admission.Queue // Queue is shared with the node's other fronts. If it is nil, the front creates its own.
	MaxConnections int              // MaxConnections defaults to 16,384.
}

// Front serves one listener. It refuses to decide until [Front.SetReady].
type Front struct {
	rls.UnimplementedRateLimitServiceServer

	config    Config
	server    *grpc.Server
	health    *health.Server
	metrics   *metrics
	conns     fair.Conns
	budget    budget
	unmatched hourlyFilter // unmatched has the descriptors without a limit that were logged in this hour.
	ready     atomic.Bool
	running   sync.WaitGroup

	starved    hourlyFilter       // starved has the limits that logStarved has warned of in this hour.
	askedFirst labels.Set[series] // askedFirst has the limits that a gateway has queried with 0 hits. logStarved ignores them.
}

const (
	maxConnections   = 16384
	maxCalls         = 1024      // concurrent calls on one connection
	maxHeaders       = 256 << 10 // bytes
	handshakeTimeout = 10 * time.Second

	// Gateways reconnect after maxAge, so that new nodes behind a load balancer get traffic, too.
	maxAge      = 10 * time.Minute
	maxAgeGrace = time.Hour // maxAgeGrace is long, so that streams which watch the health can continue.

	workers    = 64          // goroutines that keep their stacks from call to call; further calls get new ones
	flowWindow = 1 << 20     // fixed, because gRPC would otherwise measure the connection with a ping after most calls
	readBuffer = 4 << 10     // bytes that even an idle connection keeps; gRPC's default of 32 KiB would be most of its memory
	closeGrace = time.Second // how long Close waits for running calls; a stream that watches the health never ends by itself
)

// New returns a front that does not serve yet. The caller must close it.
func New(config Config) *Front {
	config.Log = cmp.Or(config.Log, slog.New(slog.DiscardHandler))
	if config.Queue == nil {
		config.Queue = admission.New()
		if config.Limiter != nil && config.Limiter.Engine().Cluster.WantedPrimary() != "" {
			config.Queue.ReadAhead()
		}
	}
	config.MaxConnections = cmp.Or(config.MaxConnections, maxConnections)
	f := &Front{config: config, health: health.NewServer(), metrics: newMetrics(config.Limiter), conns: fair.Conns{Limit: config.MaxConnections}}
	f.conns.Evicted = f.warnOfEviction
	f.budget = budget{refused: f.refused, memory: config.Queue.Memory, conns: make(map[*connection]bool)}
	f.server = grpc.NewServer(
		grpc.ForceServerCodecV2(newCodec()),
		grpc.InTapHandle(f.admit),
		grpc.StatsHandler(observer{}),
		grpc.UnknownServiceHandler(unknownMethod),
		//lint:ignore SA1019 its replacement would change gzip for the whole process
		grpc.RPCDecompressor(gunzip{}),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.MaxHeaderListSize(maxHeaders),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.MaxConcurrentStreams(maxCalls),
		grpc.NumStreamWorkers(workers),
		grpc.StaticConnWindowSize(flowWindow),
		grpc.ReadBufferSize(readBuffer),
		grpc.WaitForHandlers(true),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: time.Minute, MaxConnectionAge: maxAge, MaxConnectionAgeGrace: maxAgeGrace}),
		// By default gRPC disconnects a gateway that pings more often than every five minutes.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Millisecond, PermitWithoutStream: true}),
	)
	rls.RegisterRateLimitServiceServer(f.server, f)
	healthpb.RegisterHealthServer(f.server, f.health)
	reflection.Register(f.server)
	f.setHealth(healthpb.HealthCheckResponse_NOT_SERVING)
	return f
}

func (f *Front) warnOfEviction(c net.Conn) {
	f.config.Log.Warn("too many connections of gateways, so one is closed; look for a flood, or raise the limit of open files or of memory",
		"connections", f.config.MaxConnections, "peer", c.RemoteAddr().String())
}

// setHealth sets the health of the whole server, of the service, and of the name "ratelimit", which envoyproxy/ratelimit uses.
func (f *Front) setHealth(status healthpb.HealthCheckResponse_ServingStatus) {
	for _, service := range []string{"", rls.RateLimitService_ServiceDesc.ServiceName, "ratelimit"} {
		f.health.SetServingStatus(service, status)
	}
}

// Metrics returns the front's metrics.
func (f *Front) Metrics() prometheus.Collector { return f.metrics }

// Serve starts to serve the listener, which the front closes.
func (f *Front) Serve(l net.Listener) {
	f.running.Go(func() {
		if err := f.server.Serve(listener{f.conns.Listen(socket.Listener{Listener: l}), &f.budget}); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			f.config.Log.Error("this node cannot accept calls of gateways any more; restart it", "error", err)
		}
	})
}

// SetReady lets the front decide.
func (f *Front) SetReady() {
	f.ready.Store(true)
	f.setHealth(healthpb.HealthCheckResponse_SERVING)
}

// Drain makes health checks fail. The front still decides.
func (f *Front) Drain() { f.health.Shutdown() }

// Close asks gateways to connect elsewhere, answers the running calls, and closes all connections. It waits for those calls for
// at most a second, or until the context ends.
func (f *Front) Close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, closeGrace)
	f.running.Go(func() {
		<-ctx.Done()
		f.conns.Close() // Stop would wait for connections that are silent during their handshake.
		f.server.Stop()
	})
	f.server.GracefulStop()
	cancel()
	f.running.Wait()
}
