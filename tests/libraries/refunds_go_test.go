package libraries

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/gofiber/fiber/v3"
	recovery "github.com/gofiber/fiber/v3/middleware/recover"
	"github.com/labstack/echo/v5"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// goSite has the handlers of a [systemtest.RefundingSite]. Each framework answers in its usual way.
type goSite struct {
	limits       *weir.Client
	begun, ended atomic.Int32
}

var byUser = weir.Options{Caller: func(r *http.Request) weir.Caller { return weir.Caller{Account: r.URL.Query().Get("user")} }}

func (s *goSite) work(ctx context.Context, status, refund string, body io.Reader) int {
	s.begun.Add(1)
	io.Copy(io.Discard, body)
	if refund != "" {
		weir.PermitFrom(ctx).Refund(refund)
		weir.PermitFrom(ctx).Refund(refund)
	}
	s.ended.Add(1)
	code, err := strconv.Atoi(status)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	return code
}

func (s *goSite) runs() string {
	return fmt.Sprintf(`{"begun":%d,"ended":%d}`, s.begun.Load(), s.ended.Load())
}

func (s *goSite) addHandlers(handle func(pattern string, handler http.Handler)) {
	work := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(s.work(r.Context(), r.URL.Query().Get("status"), r.URL.Query().Get("refund"), r.Body))
	})
	handle("/login", work)
	handle("/orgs/{org}/search", work)
	handle("/orgs/{org}/signin", work)
	handle("/runs", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, s.runs()) }))
}

func (s *goSite) withMux(t *testing.T) string {
	mux := http.NewServeMux()
	s.addHandlers(mux.Handle)
	mux.Handle("/", http.NotFoundHandler())
	return serveHandler(t, s.limits.Limit(mux, byUser))
}

func (s *goSite) withChi(t *testing.T) string {
	router := limitedChi(s.limits, byUser)
	s.addHandlers(router.Handle)
	return serveHandler(t, router)
}

func (s *goSite) withEcho(t *testing.T) string {
	e := limitedEcho(s.limits, byUser)
	work := func(c *echo.Context) error {
		status := s.work(c.Request().Context(), c.QueryParam("status"), c.QueryParam("refund"), c.Request().Body)
		if status >= 400 {
			return echo.NewHTTPError(status, "failed")
		}
		return c.String(status, "done")
	}
	e.POST("/login", work)
	e.POST("/orgs/:org/search", work)
	e.POST("/orgs/:org/signin", work)
	e.GET("/runs", func(c *echo.Context) error { return c.String(http.StatusOK, s.runs()) })
	return serveHandler(t, e)
}

func (s *goSite) withGin(t *testing.T) string {
	router := limitedGin(s.limits, byUser)
	work := func(c *gin.Context) {
		c.String(s.work(c.Request.Context(), c.Query("status"), c.Query("refund"), c.Request.Body), "done")
	}
	router.POST("/login", work)
	router.POST("/orgs/:org/search", work)
	router.POST("/orgs/:org/signin", work)
	router.GET("/runs", func(c *gin.Context) { c.String(http.StatusOK, s.runs()) })
	return serveHandler(t, router)
}

func (s *goSite) withFiber(t *testing.T) string {
	app := limitedFiber(s.limits, byUser, recovery.New())
	work := func(c fiber.Ctx) error {
		status := s.work(c.Context(), c.Query("status"), c.Query("refund"), http.NoBody)
		if status >= 400 {
			return fiber.NewError(status)
		}
		return c.SendStatus(status)
	}
	app.Post("/login", work)
	app.Post("/orgs/:org/search", work)
	app.Post("/orgs/:org/signin", work)
	app.Get("/runs", func(c fiber.Ctx) error { return c.SendString(s.runs()) })
	return listenFiber(t, app)
}

func TestGoFrameworksRefund(t *testing.T) {
	for name, serve := range map[string]func(*goSite, *testing.T) string{
		"ServeMux": (*goSite).withMux, "chi": (*goSite).withChi, "Echo": (*goSite).withEcho, "Gin": (*goSite).withGin, "Fiber": (*goSite).withFiber,
	} {
		t.Run(name, func(t *testing.T) {
			site := newRefundingSite(t)
			limits := newGoClient(t, weir.Config{Nodes: site.URLs()})
			site.Address = strings.TrimPrefix(serve(&goSite{limits: limits}, t), "http://")
			site.BuffersBodies = name == "Fiber"
			site.Check()
		})
	}
}

// newGoClient returns a patient client.
func newGoClient(t *testing.T, config weir.Config) *weir.Client {
	config.WhenAway = cmp.Or(config.WhenAway, weir.Failing)
	config.Timeout = time.Minute
	limits, err := weir.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(limits.Close)
	return limits
}

// manualDeadline is a context whose deadline passes when the test closes the channel.
type manualDeadline struct {
	context.Context
	passed chan struct{}
}

func (c manualDeadline) Done() <-chan struct{} { return c.passed }

func (c manualDeadline) Err() error {
	select {
	case <-c.passed:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func TestGoFrameworksRefundTheirOwnTimeouts(t *testing.T) {
	site := newRefundingSite(t)
	limits := newGoClient(t, weir.Config{Nodes: site.URLs()})
	standard := func(next http.Handler) http.Handler { return http.TimeoutHandler(next, time.Hour, "") }
	for name, c := range map[string]struct {
		timeout            func(http.Handler) http.Handler
		body, status, left string
	}{
		"chi-silent":      {middleware.Timeout(time.Hour), "", "504", "5000"},
		"chi-late":        {middleware.Timeout(time.Hour), "late", "200", "4997"},
		"standard-silent": {standard, "", "503", "5000"},
		"standard-late":   {standard, "late", "503", "5000"},
	} {
		ctx := manualDeadline{context.Background(), make(chan struct{})}
		answered := make(chan struct{})
		router := limitedChi(limits, byUser)
		router.Post("/orgs/{org}/search", func(w http.ResponseWriter, r *http.Request) {
			close(ctx.passed)
			<-r.Context().Done()
			if c.status == "503" {
				<-answered
			}
			if c.body != "" {
				fmt.Fprint(w, c.body)
			}
		})
		w := httptest.NewRecorder()
		c.timeout(router).ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", searchAs(name, ""), nil))
		close(answered)
		same(t, name, fmt.Sprint(w.Code), c.status)
		eventually(t, name+" leaves "+c.left, func() bool { return site.Left(name) == "user=19 monthly="+c.left })
	}
}

// Middleware for timeouts cancels its context before Echo sends the status of an error.
func TestEchoRefundsBehindATimeout(t *testing.T) {
	site := newRefundingSite(t)
	e := limitedEcho(newGoClient(t, weir.Config{Nodes: site.URLs()}), byUser)
	e.Pre(echo.WrapMiddleware(middleware.Timeout(time.Hour)))
	e.POST("/orgs/:org/search", func(*echo.Context) error { return echo.ErrBadGateway })
	site.Address = strings.TrimPrefix(serveHandler(t, e), "http://")
	same(t, "status", site.Post(searchAs("acme", "")), "502")
	same(t, "left", site.Left("acme"), "user=19 monthly=5000")
}

func TestEchoWarnsOfSilence(t *testing.T) {
	policy := nodetest.ParsePolicy(t, `{version: 1, buckets: {logins: {limit: 5, window: 1h, refund_on: [200]}}, routes: {"*": [logins]}}`)
	node := "http://" + nodetest.Start(t, 1, policy, testclock.New()).Next()
	for result, warnings := range map[error]string{nil: "1", echo.ErrUnauthorized: "0"} {
		synctest.Test(t, func(t *testing.T) {
			var logged strings.Builder
			limits := newGoClient(t, weir.Config{Nodes: []string{node}, Log: slog.New(slog.NewTextHandler(&logged, nil))})
			e := limitedEcho(limits, byUser)
			e.POST("/login", func(*echo.Context) error { return result })
			e.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "/login", nil))
			limits.Close() // virtual time stands still while a real connection is read
			time.Sleep(time.Minute)
			synctest.Wait()
			same(t, fmt.Sprint("warnings after ", result), fmt.Sprint(strings.Count(logged.String(), "has sent no status")), warnings)
		})
	}
}
