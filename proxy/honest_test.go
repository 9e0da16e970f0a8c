package proxy

// These are the honest loads of tests/memory, at a sixteenth of 256 MiB. No bound or defence may harm them.

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"weir/tests/kit/nodetest"
)

func withLittleMemory(c *Config) { c.Memory = 16 << 20 }

func discard(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }

// statuses awaits so many responses, and counts them by status.
func (f *framer) statuses(n int) string {
	counts := map[string]int{}
	for range n {
		counts[awaitFrame[*http2.MetaHeadersFrame](f).PseudoValue("status")]++
	}
	return fmt.Sprint(counts)
}

// beginCalls begins so many calls on a new connection. They wait for the application until the function is called.
func (s *site) beginCalls(n, size int) (f *framer, finish func()) {
	finished := make(chan struct{})
	s.stallUploads(finished)
	f = dialHTTP2(s.t, s.address)
	for i := range uint32(n) {
		f.post(2*i+1, "/stalled", "application/grpc", size, true)
	}
	f.sync()
	return f, func() { close(finished) }
}

func TestUploadsOfHTTP2WaitForASlowApplication(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, discard), withLittleMemory)
	f, finish := s.beginCalls(15, streamWindow)
	finish()
	same(t, "statuses", f.statuses(15), "map[200:15]")
}

func TestConnectionMayBeFullOfQuietStreams(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, discard), withLittleMemory)
	f, finish := s.beginCalls(250, 1)
	finish()
	same(t, "statuses", f.statuses(250), "map[200:250]")
}

func TestUnreadRefusalsHarmNoOtherClient(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, buckets: {none: {limit: 1, window: 1h}}, routes: {POST /closed: [none], "*": []}}`
	s := startSite(t, policy, serveH2C(t, discard), withLittleMemory)
	same(t, "the only POST", s.status("POST /closed"), 200)
	other, finish := s.beginCalls(60, 1)
	refused := dialHTTP2(t, s.address)
	must(t, refused.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0}))
	for i := range uint32(40) {
		refused.post(2*i+1, "/closed", "", 1, true)
	}
	same(t, "the visitor", refused.statuses(40), "map[429:40]")
	finish()
	same(t, "the other client", other.statuses(60), "map[200:60]")
}

func TestSlowUploadsDelayNoOtherPOST(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, discard), withLittleMemory)
	half := strings.Repeat("x", 2500)
	var slow []*wire
	for range 75 {
		c := s.open("POST /", "Content-Length: 5000", "Expect: 100-continue")
		if status := c.status(); status != 100 {
			t.Fatalf("upload %d got %d", len(slow), status)
		}
		slow = append(slow, c.send(half))
	}
	same(t, "a stranger's POST", s.open("POST /", "Content-Length: 5000").send(half+half).status(), 200)
	for _, c := range slow {
		status := c.send(half).status()
		if status == 100 { // the proxy and the application may each send one
			status = c.status()
		}
		same(t, "a slow upload", status, 200)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestOnlyResponsesWithoutALengthInABusyProxyGetSmallBuffers(t *testing.T) {
	t.Parallel()
	t.Run("the memory allows two large ones", func(t *testing.T) { expectTwoLargeBuffers(t, 4, 30) })
	t.Run("the connections allow two large ones", func(t *testing.T) { expectTwoLargeBuffers(t, 1, 32) })
}

func expectTwoLargeBuffers(t *testing.T, mib int64, connections int) {
	s := startSite(t, generous, serveRaw(t, echoSocket), withMemory(mib), withConnections(connections))
	sizes := make(chan int, 1)
	s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		length, isPage := map[string]int64{"/download": 1, "/events": -1}[r.URL.Path]
		if !isPage {
			return s.upstream.RoundTrip(r)
		}
		body := readerFunc(func(p []byte) (int, error) {
			sizes <- len(p)
			<-r.Context().Done()
			return 0, io.EOF
		})
		return &http.Response{StatusCode: 200, ProtoMajor: 1, ContentLength: length, Body: io.NopCloser(body), Request: r}, nil
	})
	var open []*wire
	kibOf := func(line string) int {
		open = append(open, s.open(line))
		return <-sizes >> 10
	}
	for range 20 {
		s.openSocket()
	}
	same(t, "a download beside WebSockets", kibOf("GET /download"), 32)
	same(t, "event streams", fmt.Sprint(kibOf("GET /events"), kibOf("GET /events"), kibOf("GET /events")), "32 32 4")
	same(t, "a further download", kibOf("GET /download"), 32)
	for _, c := range open {
		c.Close()
	}
	s.awaitRequests(20)
	same(t, "an event stream after their end", kibOf("GET /events"), 32)
}

// Slow readers fill their windows, and a narrow window slows the responses of a distant application.
func TestWindowOfAResponseFollowsTheMemory(t *testing.T) {
	t.Parallel()
	for mib, wantKiB := range map[int64]uint32{256: 256, 1024: 1024, 4096: 4096, 65536: 4096, 0: 1024} {
		window := make(chan uint32, 1)
		app := serveRaw(t, func(c *wire) {
			c.in.Discard(len(http2.ClientPreface))
			frame, _ := http2.NewFramer(c, c.in).ReadFrame()
			size, _ := frame.(*http2.SettingsFrame).Value(http2.SettingInitialWindowSize)
			select {
			case window <- size:
			default:
			}
		})
		startSite(t, generous, strings.Replace(app, "http", "h2c", 1), withMemory(mib)).open("GET /")
		same(t, fmt.Sprint("the window with ", mib, " MiB"), <-window, wantKiB<<10)
	}
}

func withMemory(mib int64) func(*Config) { return func(c *Config) { c.Memory = mib << 20 } }

func TestLongestIdleConnectionOfABalancerMakesRoom(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, ok), withConnections(2), behindProxy)
	first := s.open("GET /")
	same(t, "the first", first.status(), 200)
	c := s.listener.all()[0]
	nodetest.Eventually(t, "the first is idle", func() bool { return !c.isActive() && c.isSilentFor(0) })
	second := s.open("GET /")
	same(t, "the second", second.status(), 200)
	same(t, "a further one", s.status("GET /"), 200)
	awaitClosed(t, first)
	same(t, "the second again", second.send(head("GET /")).status(), 200)
}
