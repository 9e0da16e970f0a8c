package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weir/tests/kit/nodetest"
)

func TestApplicationThatIsDownGives502(t *testing.T) {
	t.Parallel()
	s := startSite(t, strings.Replace(strict, "1h", "1h, refund_on: [5xx]", 1), "unix:///no/such/socket")
	resp, _ := s.open("GET /").answer()
	same(t, "a GET", fmt.Sprint(resp.StatusCode, resp.Header["Cache-Control"], resp.Header["X-Ratelimit-Limit"]), "502 [no-store] [2]")
	upload := s.open("POST /", "Content-Length: 10").send("half ")
	same(t, "before the end of a body", upload.status(), 502)
	_, err := io.ReadAll(upload.send("more ").in)
	must(t, err)
	same(t, "before a body", s.open("POST /", "Content-Length: 10", "Expect: 100-continue").status(), 502)
	same(t, "remaining", s.remaining(), 2)
	same(t, "outcomes", s.outcomes(), "failed 3")
	same(t, "warnings", strings.Count(s.logged.String(), "no answer from the application"), 1)
}

func TestReachesSocketsAndTLS(t *testing.T) {
	t.Parallel()
	echoHost := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Host) })
	dir, err := os.MkdirTemp("", "weir") // the path of a socket must be short
	must(t, err)
	defer os.RemoveAll(dir)
	local := httptest.NewUnstartedServer(echoHost)
	local.Listener.Close()
	local.Listener, err = net.Listen("unix", filepath.Join(dir, "app"))
	must(t, err)
	local.Start()
	defer local.Close()
	_, host := startSite(t, generous, "unix://"+filepath.Join(dir, "app")).open("GET /").answer()
	same(t, "socket", host, "example.com")

	secured := httptest.NewTLSServer(echoHost)
	defer secured.Close()
	s := startSite(t, generous, secured.URL)
	s.upstream.http1.TLSClientConfig = secured.Client().Transport.(*http.Transport).TLSClientConfig
	s.upstream.fresh.TLSClientConfig = s.upstream.http1.TLSClientConfig
	_, host = s.open("GET /").answer()
	same(t, "TLS", host, "example.com")
	same(t, "a broken body", s.open("POST /", "Transfer-Encoding: chunked").send("broken\r\n").status(), 400)
}

// warmUp leaves that many idle connections to an application, which must call wait for the path /warm.
func warmUp(s *site, n int, arrivals *sync.WaitGroup) {
	arrivals.Add(n)
	var visitors []*wire
	for range n {
		visitors = append(visitors, s.open("GET /warm"))
	}
	for _, c := range visitors {
		same(s.t, "warming up", c.status(), 200)
	}
}

func TestRequestThatCrashesAWorkerIsNotSentToAll(t *testing.T) {
	t.Parallel()
	var arrivals sync.WaitGroup
	var crashes atomic.Int32
	s := startSite(t, generous, serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/warm" {
			arrivals.Done()
			arrivals.Wait()
			return
		}
		crashes.Add(1)
		panic(http.ErrAbortHandler)
	}))
	s.upstream.http1.IdleConnTimeout = 0
	warmUp(s, 8, &arrivals)
	for request, want := range map[string]int32{head("GET /"): 2, head("POST /"): 1, head("POST /", "Idempotency-Key: a"): 1} {
		same(t, request, dial(t, s.address).send(request).status(), 502)
		same(t, request, crashes.Swap(0), want)
	}
}

// answerOnce closes a connection without notice, as uWSGI does. It does so at the worst moment: after the next request.
func answerOnce(answered *atomic.Int32) func(*wire) {
	return func(c *wire) {
		r, err := http.ReadRequest(c.in)
		if err != nil {
			return
		}
		io.ReadAll(r.Body)
		answered.Add(1)
		http.ReadRequest(c.send(plainResponse).in)
	}
}

// tally sends a request many times, and counts the statuses.
func (s *site) tally(n int, request string) string {
	statuses := map[int]int{}
	c := dial(s.t, s.address)
	for range n {
		resp, _ := c.send(request).answer()
		statuses[resp.StatusCode]++
		if resp.Close {
			c = dial(s.t, s.address)
		}
	}
	return fmt.Sprint(statuses)
}

func TestApplicationThatClosesUnannouncedLosesOnePOST(t *testing.T) {
	t.Parallel()
	var answered atomic.Int32
	s := startSite(t, generous, serveRaw(t, answerOnce(&answered)))
	s.upstream.http1.IdleConnTimeout = 0
	same(t, "POSTs", s.tally(20, head("POST /", "Content-Length: 1")+"a"), "map[200:19 502:1]")
	for range 5 { // each GET leaves a connection behind
		for _, request := range []string{head("GET /"), head("DELETE /"), head("GET /", "Content-Length: 1") + "a"} {
			same(t, request, s.tally(1, request), "map[200:1]")
		}
	}
	same(t, "answers of the application", answered.Load(), 34)
}

func TestGETIsRepeatedOnANewConnection(t *testing.T) {
	t.Parallel()
	var arrivals sync.WaitGroup
	s := startSite(t, generous, serveRaw(t, func(c *wire) {
		if r, err := http.ReadRequest(c.in); err == nil && r.URL.Path == "/warm" {
			arrivals.Done()
			arrivals.Wait()
		}
		http.ReadRequest(c.send(plainResponse).in)
	}))
	s.upstream.http1.IdleConnTimeout = 0
	warmUp(s, 8, &arrivals)
	same(t, "GETs", s.tally(20, head("GET /")), "map[200:20]")
	same(t, "POSTs", s.tally(20, head("POST /")), "map[200:20]")
}

func TestApplicationThatKeepsConnectionsIsReused(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/crash" {
			panic(http.ErrAbortHandler)
		}
		io.WriteString(w, r.RemoteAddr)
	}))
	s.upstream.http1.IdleConnTimeout = 0
	awaitReuse := func(line string) {
		nodetest.Eventually(t, line+" reuses a connection", func() bool {
			_, first := s.open(line).answer()
			_, second := s.open(line).answer()
			return first == second
		})
	}
	s.upstream.hasFailedReuse.Store(true)
	awaitReuse("GET /")
	awaitReuse("POST /")

	s.upstream.hasFailedReuse.Store(false)
	s.upstream.hasReused.Store(false)
	awaitReuse("POST /")
	same(t, "a crash", s.status("POST /crash"), 502)
	awaitReuse("POST /")
}

func TestUnreadUploadSpoilsNoRequestOfTheNextVisitor(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveRaw(t, func(c *wire) {
		answer := plainResponse
		for {
			r, err := http.ReadRequest(c.in)
			if err != nil {
				return
			}
			io.ReadAll(r.Body)
			c.send(answer)
			if r.Method == http.MethodPut { // as if the next head began in that body
				answer = response(400)
			}
		}
	}))
	s.upstream.http1.IdleConnTimeout = 0
	chunked := head("PUT /", "Transfer-Encoding: chunked") + "1\r\na\r\n0\r\n\r\n"
	long := head("PUT /", "Content-Length: 65536") + strings.Repeat("x", 65536)
	for _, upload := range []string{chunked, long} {
		same(t, "the upload", s.tally(1, upload), "map[200:1]")
		same(t, "the next visitor", s.status("GET /"), 200)
	}
}

func TestProxyClosesIdleConnectionsFirst(t *testing.T) {
	t.Parallel()
	ends := make(chan error, 1)
	s := startSite(t, generous, serveRaw(t, func(c *wire) {
		http.ReadRequest(c.in)
		_, err := c.send(plainResponse).in.ReadByte()
		ends <- err
	}))
	same(t, "status", s.status("GET /"), 200)
	same(t, "the end", <-ends, io.EOF)
	same(t, "below gunicorn's two seconds", s.upstream.http1.IdleConnTimeout.Seconds(), 1)
}

func TestNextVisitorInheritsNoLoginOfAConnection(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveRaw(t, func(c *wire) {
		status := 401
		for {
			r, err := http.ReadRequest(c.in)
			if err != nil {
				return
			}
			if r.Header.Get("Authorization") != "" {
				status = 200
			}
			c.send(fmt.Sprintf("HTTP/1.1 %d Status\r\nContent-Length: 0\r\n\r\n", status))
		}
	}))
	for _, scheme := range []string{"NTLM", "negotiate"} {
		same(t, scheme, s.status("GET /", "Authorization: "+scheme+" abc"), 200)
		same(t, "the next visitor", s.status("GET /"), 401)
	}
}

func TestRefusalOfAnUploadReachesTheVisitor(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveRaw(t, func(c *wire) {
		http.ReadRequest(c.in)
		io.CopyN(io.Discard, c.in, 100_000)
		c.send(response(413)) // the close with unread data resets the connection
	}))
	var uploads sync.WaitGroup
	defer uploads.Wait()
	statuses := map[int]int{}
	for range 50 {
		c := s.open("PUT /", "Content-Length: 100000000")
		uploads.Go(func() { io.Copy(c, zeros{}) })
		statuses[c.status()]++
		c.Close()
	}
	same(t, "statuses", fmt.Sprint(statuses), "map[413:50]")
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

func TestBadAddressesOfApplications(t *testing.T) {
	for text := range strings.FieldsSeq("127.0.0.1:3000 localhost:3000 http://a/app http://a?b http://u:p@a ftp://a unix://a.sock http://") {
		_, err := ParseUpstream(text)
		same(t, text, err != nil, true)
	}
}

func awaitClosed(t *testing.T, c *wire) {
	t.Helper()
	if _, err := io.ReadAll(c.in); os.IsTimeout(err) {
		t.Fatal("the connection stays open")
	}
}

func (s *site) awaitConnections(n int) {
	s.t.Helper()
	nodetest.Eventually(s.t, fmt.Sprint(n, " connections are open"), func() bool {
		s.listener.mu.Lock()
		defer s.listener.mu.Unlock()
		return len(s.listener.conns) == n
	})
}
