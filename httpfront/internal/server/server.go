// Package server serves a table of endpoints over HTTP. Handlers are plain functions from a [Request] to an [Answer]. The package
// does everything around them: it manages connections and their deadlines, verifies tokens, reads bodies, and counts the answers.
//
// The API listener uses fasthttp, because HTTP costs more than a decision and net/http
// would add half as much again. The admin listener uses net/http, because pprof and
// Prometheus need it.
//
// # Bounds
//
//	what                                      at most                                 beyond it
//	connections to the API port               16,384, or as files and memory allow    503
//	connections to the admin port             1,024, or a sixteenth of the files      503
//	the headers of a request                  16 KiB                                  431
//	their lines, on the admin port            500                                     431
//	its body                                  4 MiB                                   413
//	all arriving bodies above 8 KiB           64 MiB                                  503, the longest first
//	the time for a request to the API port    10 s                                    408
//	the time to read its answer               10 s                                    the connection is closed
//
// A node reads 8 KiB of a body before it verifies the token.
//
// # Web pages
//
// Apart from health checks and the empty status page, the admin port answers only to known host names: the address
// where it listens, the advertised address, that of the connection, the names in --admin-host, and, for tunnels,
// localhost with the loopback addresses. It also refuses requests that a foreign web page could cause. So a wiki can
// link to the status page, but not to /metrics.
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weir/internal/admission"
	"weir/internal/socket"
	"weir/internal/tokens"
	"weir/internal/traces"
)

// Config configures a server.
type Config struct {
	Endpoints      []Endpoint
	Log            *slog.Logger
	Traces         *traces.Tracer   // Traces traces the calls to endpoints with RoleDecide. It may be nil.
	AdminHosts     []string         // AdminHosts has the host names that the admin listener accepts besides its address.
	MaxConnections int              // MaxConnections bounds the API listener. The default is 16,384.
	IdleTimeout    time.Duration    // IdleTimeout is how long a connection may be idle. The default is 2 minutes.
	Tokens         *tokens.Set      // Tokens is shared with the node's other fronts. If it is nil, the server creates its own.
	Queue          *admission.Queue // Queue is shared with the node's other fronts. If it is nil, the server creates its own.

	// StoodStill returns the length of a pause of this process that has just ended, or 0. It may be nil.
	StoodStill func() time.Duration
}

// Server serves both listeners of a node.
type Server struct {
	config      Config
	apiRoutes   router
	restRoutes  []restRoute
	adminRoutes router
	// answers counts the answers by the endpoint's path, or under noEndpoint. The map does not change after New.
	answers  map[string]*statusCounts
	draining atomic.Bool // draining makes each connection close after its next answer.

	dates    dates
	requests sync.Pool   // requests holds *Request values for reuse.
	bodies   longBuffers // bodies is shared by both listeners.
	workers  workers

	api       *fasthttp.Server
	admin     *http.Server
	listeners []*limitedListener // listeners has the API's listener, and then the admin server's. It is empty before Serve.
	stopWatch context.CancelFunc // stopWatch ends the listeners' search for overdue connections. It is nil before Serve.
	running   sync.WaitGroup
	closing   sync.Once
	closeErr  error
}

// statusCounts counts the answers of one endpoint by status.
type statusCounts [600]atomic.Uint64

// noEndpoint stands for requests that match no endpoint or cannot be read.
const noEndpoint = "none"

// New returns a server that does not serve yet.
func New(config Config) *Server {
	config.MaxConnections = cmp.Or(config.MaxConnections, 16384)
	config.IdleTimeout = cmp.Or(config.IdleTimeout, idleTimeout)
	config.Tokens = cmp.Or(config.Tokens, new(tokens.Set))
	config.Queue = cmp.Or(config.Queue, admission.New())
	if config.StoodStill == nil {
		config.StoodStill = func() time.Duration { return 0 }
	}
	s := &Server{config: config, answers: map[string]*statusCounts{noEndpoint: new(statusCounts)}}
	for i := range config.Endpoints {
		e := &config.Endpoints[i]
		if s.answers[e.Path] == nil { // Endpoints with the same path share their counters.
			s.answers[e.Path] = new(statusCounts)
		}
		e.answers = s.answers[e.Path]
		if e.Rest {
			s.restRoutes = append(s.restRoutes, restRoute{[]byte(path.Dir(e.Path)), e})
		}
	}
	s.apiRoutes, s.adminRoutes = newRouter(config.Endpoints, OnAPI), newRouter(config.Endpoints, OnAdmin)
	s.requests.New = func() any { return new(Request) }
	s.bodies.free.Store(maxLongBodies)
	s.api = s.newAPIServer()
	s.admin = s.newAdminServer()
	return s
}

// Serve starts to serve both listeners. The server closes them.
func (s *Server) Serve(api, admin net.Listener) {
	refused := func(status int) { s.count(nil, status) }
	apiTimeouts := timeouts{idle: s.config.IdleTimeout, reading: readTimeout, writing: writeTimeout}
	callers := newLimitedListener(socket.Listener{Listener: api}, s.config.MaxConnections, apiTimeouts, s.config.Log, refused)
	callers.arrivals = newTurnstile()
	callers.departures = newTurnstile()
	callers.drops = newTurnstile()
	// The admin listener needs no timeouts here, because net/http sets its own deadlines.
	operators := newLimitedListener(admin, min(maxAdminConnections, socket.MaxFiles()/16), timeouts{}, s.config.Log, refused)
	s.listeners = []*limitedListener{callers, operators}
	watching, stop := context.WithCancel(context.Background())
	s.stopWatch = stop
	for _, l := range s.listeners {
		s.running.Go(func() { l.watch(watching) })
	}
	s.running.Go(func() {
		if err := s.api.Serve(callers); err != nil {
			s.config.Log.Error("this node cannot accept API calls any more; restart it", "error", err)
		}
	})
	s.running.Go(func() {
		if err := s.admin.Serve(operators); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			s.config.Log.Error("this node cannot accept calls to its admin port any more; restart it", "error", err)
		}
	})
}

// Drain makes the server close each connection after the next answer.
func (s *Server) Drain() { s.draining.Store(true) }

// Draining reports whether Drain or Close was called.
func (s *Server) Draining() bool { return s.draining.Load() }

// closeTimeout bounds how long one slow request can delay Close.
const closeTimeout = time.Second

// Close closes both listeners, and waits a second, or until the context is done, for
// running requests. Then it closes all connections and waits for its goroutines. Further
// calls return the same error.
func (s *Server) Close(ctx context.Context) error {
	s.closing.Do(func() { s.closeErr = s.close(ctx) })
	return s.closeErr
}

func (s *Server) close(ctx context.Context) error {
	s.Drain()
	var err error
	for _, l := range s.listeners {
		err = errors.Join(err, l.Close()) // fasthttp closes a listener only after it has begun to serve it.
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if ended := s.api.ShutdownWithContext(ctx); !errors.Is(ended, context.DeadlineExceeded) {
		err = errors.Join(err, ended)
	}
	if s.admin.Shutdown(ctx) != nil {
		err = errors.Join(err, s.admin.Close())
	}
	if s.stopWatch != nil {
		s.stopWatch()
	}
	s.running.Wait()
	for _, l := range s.listeners {
		l.closeConnections()
	}
	if err != nil {
		return fmt.Errorf("server: close: %w", err)
	}
	return nil
}

// count counts an answer with the given status. e is nil if the request matched no endpoint.
func (s *Server) count(e *Endpoint, status int) {
	answers := s.answers[noEndpoint]
	if e != nil {
		answers = e.answers
	}
	answers[status].Add(1)
}

// VisitAnswers calls visit with the number of answers for each endpoint and status.
// Requests that matched no endpoint count for "none".
func (s *Server) VisitAnswers(visit func(endpoint string, status int, count uint64)) {
	for path, counts := range s.answers {
		for status := range counts {
			if n := counts[status].Load(); n > 0 {
				visit(path, status, n)
			}
		}
	}
}

// Guard calls a handler, and answers with status 500 if it panics. A bug in weir must end only one request, not the node.
func Guard(log *slog.Logger, endpoint string, handle func(*Request) Answer, r *Request) (a Answer) {
	defer func() {
		if recover() != nil {
			log.Error("a call failed with status 500 because of a bug; please report it", "endpoint", endpoint, "stack", string(debug.Stack()))
			a = (&Problem{Status: http.StatusInternalServerError, Detail: "internal error; the log of this node has the details"}).Answer()
		}
	}()
	return handle(r)
}
