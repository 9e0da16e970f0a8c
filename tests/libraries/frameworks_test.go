package libraries

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gin-contrib/gzip"
	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"
	"github.com/labstack/echo/v5"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const frameworksPolicy = `
version: 1
buckets:
  two: {limit: 2, window: 1h}
  org: {limit: 2, window: 1h, key: [params.org]}
  running: {limit: 1, hold: 1h}
  sockets: {limit: 2, hold: 1h}
  members: {limit: 2, window: 1h, refund_on: [403]}
routes:
  GET /members: [members]
  GET /socket: [sockets]
  GET /two: [two]
  GET /shop/whole: [two]
  GET /orgs/:org/search: [org]
  GET /work: [running]
  "*": []
response: {headers: {X-Left: "{two|org|running|sockets|members.remaining}"}, refusal: {body: {error: "{bucket}"}}}
`

// A framework serves the routes of frameworksPolicy with the handler, and returns its URL. Each has
// the lines of the Go client's README, whose tests compare them.
type framework func(t *testing.T, limits *weir.Client, options weir.Options, handler func() string) string

func limitedChi(limits *weir.Client, options weir.Options) *chi.Mux {
	router := chi.NewRouter()
	router.Use(func(next http.Handler) http.Handler { return limits.Limit(next, options) })
	return router
}

func serveChi(t *testing.T, limits *weir.Client, options weir.Options, handler func() string) string {
	router := limitedChi(limits, options)
	for _, path := range []string{"/two", "/work", "/orgs/{org}/search"} {
		router.Get(path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, handler()) })
	}
	return serveHandler(t, router)
}

func limitedEcho(limits *weir.Client, options weir.Options) *echo.Echo {
	e := echo.New()
	e.Use(echo.WrapMiddleware(func(next http.Handler) http.Handler { return limits.Limit(next, options) }))
	return e
}

func serveEcho(t *testing.T, limits *weir.Client, options weir.Options, handler func() string) string {
	e := limitedEcho(limits, options)
	for _, path := range []string{"/two", "/work", "/orgs/:org/search"} {
		e.GET(path, func(c *echo.Context) error { return c.String(http.StatusOK, handler()) })
	}
	return serveHandler(t, e)
}

// ginWriter shows weir the status before it is sent, and lets a WebSocket keep its slots.
type ginWriter struct {
	gin.ResponseWriter
	limited http.ResponseWriter
}

func (w ginWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
func (w ginWriter) WriteHeaderNow() {
	w.limited.WriteHeader(w.Status())
	w.ResponseWriter.WriteHeaderNow()
}
func (w ginWriter) Write(p []byte) (int, error) {
	w.limited.WriteHeader(w.Status()) // not WriteHeaderNow, because a compressing writer still changes headers
	return w.ResponseWriter.Write(p)
}
func (w ginWriter) Flush() {
	w.limited.WriteHeader(w.Status())
	w.ResponseWriter.Flush()
}
func (w ginWriter) WriteString(s string) (int, error) { return w.Write([]byte(s)) }
func (w ginWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(w.limited).Hijack()
}

func limitedGin(limits *weir.Client, options weir.Options, first ...gin.HandlerFunc) *gin.Engine {
	gin.SetMode(gin.TestMode)
	router := gin.New()
	router.Use(first...)
	router.Use(func(c *gin.Context) {
		next := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c.Request = r
			c.Writer = ginWriter{c.Writer, w}
			c.Next()
			if len(c.Errors) == 0 {
				w.WriteHeader(c.Writer.Status()) // weir needs the status for refunds
			}
		})
		limits.Limit(next, options).ServeHTTP(c.Writer, c.Request)
		c.Abort() // or Gin would run the handler after a refusal
	})
	return router
}

func serveGin(t *testing.T, limits *weir.Client, options weir.Options, handler func() string) string {
	router := limitedGin(limits, options)
	for _, path := range []string{"/two", "/work", "/orgs/:org/search"} {
		router.GET(path, func(c *gin.Context) { c.String(http.StatusOK, handler()) })
	}
	return serveHandler(t, router)
}

func limitedFiber(limits *weir.Client, options weir.Options, first ...fiber.Handler) *fiber.App {
	app := fiber.New(fiber.Config{DisableDefaultDate: true}) // its goroutine would never end
	for _, handler := range first {
		app.Use(handler)
	}
	app.Use(func(c fiber.Ctx) error {
		r, err := adaptor.ConvertRequest(c, true)
		if err != nil {
			return fiber.ErrBadRequest
		}
		r.Pattern = ""              // weir finds the route by the path
		w := httptest.NewRecorder() // collects weir's headers and refusal
		allowed := false
		limits.Limit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			allowed = true
			c.SetContext(r.Context())
			err = c.Next()
			if err != nil && weir.PermitFrom(r.Context()).Decision().Refundable != nil {
				err = c.App().ErrorHandler(c, err)
			}
			w.WriteHeader(c.Response().StatusCode()) // weir needs the status for refunds
		}), options).ServeHTTP(w, r.WithContext(c.Context()))
		for name, values := range w.Header() {
			if !allowed || c.GetRespHeader(name) == "" { // the handler's own headers stay
				c.Set(name, values[0])
			}
		}
		if allowed {
			return err
		}
		return c.Status(w.Code).Send(w.Body.Bytes())
	})
	return app
}

func serveFiber(t *testing.T, limits *weir.Client, options weir.Options, handler func() string) string {
	app := limitedFiber(limits, options)
	for _, path := range []string{"/two", "/work", "/orgs/:org/search"} {
		app.Get(path, func(c fiber.Ctx) error { return c.SendString(handler()) })
	}
	return listenFiber(t, app)
}

func listenFiber(t *testing.T, app *fiber.App) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	app.Server().MaxIdleWorkerDuration = 10 * time.Millisecond // a goroutine sleeps that long before it notices the shutdown
	go app.Listener(listener, fiber.ListenConfig{DisableStartupMessage: true})
	t.Cleanup(func() { app.Shutdown() })
	return "http://" + listener.Addr().String()
}

// frameworksClient returns the client of a new node with frameworksPolicy.
func frameworksClient(t *testing.T) *weir.Client {
	address := nodetest.Start(t, 1, nodetest.ParsePolicy(t, frameworksPolicy), testclock.New()).Next()
	limits, err := weir.New(weir.Config{Nodes: []string{"http://" + address}, WhenAway: weir.Failing, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { limits.Close() })
	return limits
}

// getForwarded sends a request with X-Forwarded-For, and returns the status, X-Left and body, or the error.
func getForwarded(url, address string) string {
	r, err := http.NewRequest("GET", url, nil)
	if err != nil {
		return err.Error()
	}
	r.Close = true
	r.Header.Set("X-Forwarded-For", address)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return err.Error()
	}
	status, body := nodetest.ReadAnswer(response, nil)
	return fmt.Sprintf("%d %s %s", status, response.Header.Get("X-Left"), body)
}

func TestFrameworksOfGo(t *testing.T) {
	for name, serve := range map[string]framework{"chi": serveChi, "Echo": serveEcho, "Gin": serveGin, "Fiber": serveFiber} {
		t.Run(name+" refuses despite forged addresses", func(t *testing.T) {
			var runs atomic.Int32
			site := serve(t, frameworksClient(t), weir.Options{}, func() string { return fmt.Sprint("run ", runs.Add(1)) })
			for i, step := range [][2]string{
				{"/two", "200 1 run 1"},
				{"/two", "200 0 run 2"},
				{"/two", `429 0 {"error":"two"}`},
				{"/orgs/a/search", "200 1 run 3"},
				{"/orgs/a/search", "200 0 run 4"},
				{"/orgs/%61/search", `429 0 {"error":"org"}`},
				{"/orgs/%2561/search", "200 1 run 5"},
			} {
				same(t, step[0], getForwarded(site+step[0], fmt.Sprint("192.0.2.", i)), step[1])
			}
		})
		t.Run(name+" holds a slot", func(t *testing.T) {
			urls := make(chan string, 1)
			site := serve(t, frameworksClient(t), weir.Options{}, func() string {
				select {
				case url := <-urls:
					return "meanwhile " + getForwarded(url, "")
				default:
					return "alone"
				}
			})
			urls <- site + "/work"
			same(t, "two concurrent requests", getForwarded(site+"/work", ""), `200 0 meanwhile 429 0 {"error":"running"}`)
			same(t, "the next", getForwarded(site+"/work", ""), "200 0 alone")
		})
	}
}

func TestFiberKeepsItsOwnHeader(t *testing.T) {
	app := limitedFiber(frameworksClient(t), weir.Options{})
	app.Get("/two", func(c fiber.Ctx) error {
		c.Set("X-Left", "own")
		return c.SendString("done")
	})
	same(t, "response", getForwarded(listenFiber(t, app)+"/two", ""), "200 own done")
}

func emptyChiRouter() http.Handler {
	router := chi.NewRouter()
	router.Get("/{page}", func(http.ResponseWriter, *http.Request) {})
	return router
}

func threeStatuses(url, address string) string {
	var statuses []string
	for range 3 {
		statuses = append(statuses, getForwarded(url, address)[:3])
	}
	return fmt.Sprint(statuses)
}

func TestHandlerBehindRealIPCountsByAddress(t *testing.T) {
	//lint:ignore SA1019 applications still use it
	site := serveHandler(t, middleware.RealIP(frameworksClient(t).Limit(emptyChiRouter(), weir.Options{})))
	for _, address := range []string{"192.0.2.2", "192.0.2.3", "2001:db8::1"} {
		same(t, address, threeStatuses(site+"/two", address), "[200 200 429]")
	}
}

func TestHandlerBehindStripPrefixIsLimited(t *testing.T) {
	for path, options := range map[string]weir.Options{"/shop/two": {StrippedPath: true}, "/shop/whole": {}} {
		mux := http.NewServeMux()
		mux.Handle("/shop/", http.StripPrefix("/shop", frameworksClient(t).Limit(emptyChiRouter(), options)))
		same(t, path, threeStatuses(serveHandler(t, mux)+path, ""), "[200 200 429]")
	}
}

func TestFiberPassesErrorsOutwards(t *testing.T) {
	app := limitedFiber(frameworksClient(t), weir.Options{}, func(c fiber.Ctx) error { return c.SendString(fmt.Sprint("saw ", c.Next())) })
	app.Get("/two", func(fiber.Ctx) error { return fiber.ErrGone })
	same(t, "response", getForwarded(listenFiber(t, app)+"/two", ""), "200 1 saw Gone")
}

func TestGinKeepsResponsesWholeBehindCompression(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusForbidden} {
		router := limitedGin(frameworksClient(t), weir.Options{}, gzip.Gzip(gzip.DefaultCompression))
		router.GET("/two", func(c *gin.Context) { c.Data(status, "text/plain", []byte("the whole body")) })
		same(t, "response", getForwarded(serveHandler(t, router)+"/two", ""), fmt.Sprint(status, " 1 the whole body"))
	}
}

func TestGinFlushesNoLimitWithARefundedDenial(t *testing.T) {
	for status, want := range map[int]string{http.StatusOK: "200 1 ", http.StatusForbidden: "403  "} {
		router := limitedGin(frameworksClient(t), weir.Options{})
		router.GET("/members", func(c *gin.Context) {
			c.Status(status)
			c.Writer.Flush()
		})
		same(t, "response", getForwarded(serveHandler(t, router)+"/members", ""), want)
	}
}

func TestGinHoldsTheSlotsOfWebSockets(t *testing.T) {
	router := limitedGin(frameworksClient(t), weir.Options{})
	open := make(chan net.Conn, 5)
	router.GET("/socket", func(c *gin.Context) {
		conn, _, err := c.Writer.Hijack()
		if err != nil {
			panic(err)
		}
		t.Cleanup(func() { conn.Close() })
		open <- conn
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\n\r\n")
	})
	returned := make(chan struct{}, 1)
	site := serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		router.ServeHTTP(w, r)
		returned <- struct{}{}
	}))
	for _, want := range []string{"101", "101", "429", "429"} {
		same(t, "an upgrade", getForwarded(site+"/socket", "")[:3], want)
		<-returned
	}
	(<-open).Close()
	same(t, "after one has closed", getForwarded(site+"/socket", "")[:3], "101")
	<-returned
}
