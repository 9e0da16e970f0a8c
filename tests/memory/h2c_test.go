package memory

// Honest visitors of an application of h2c, whose load must not harm the calls of another visitor.

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

// ask makes a call with a body of that size and without a length, as gRPC does. It returns the status and size of the answer.
func (s *site) ask(visitor *http.Transport, path string, size int) string {
	body := io.MultiReader(bytes.NewReader(filler[:size]))
	resp, err := (&http.Client{Transport: visitor, Timeout: time.Minute}).Post("http://"+s.address+path, "", body)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	n, _ := io.Copy(io.Discard, resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", n)
}

// leaveUnread has so many visitors each begin a download, and read none of it.
func (s *site) leaveUnread(visitors int, path string) {
	for range visitors {
		resp, err := (&http.Client{Transport: s.dialH2C()}).Get("http://" + s.address + path)
		must(s.t, err)
		s.t.Cleanup(func() { resp.Body.Close() })
		same(s.t, "the status of a download", resp.StatusCode, http.StatusOK)
	}
}

// Node refuses further streams once the unsent responses of a connection exceed 10 MB.
func TestHonestCallsBesideSlowDownloadsFromNode(t *testing.T) {
	systemtest.Needs(t, "node")
	const program = `require("http2")
	  .createServer((request, response) => response.end(Buffer.alloc(request.url === "/download" ? 2e6 : 100)))
	  .listen(3000, process.argv[1])`
	s := newSite(t)
	app := s.net.At(2, 3000)
	systemtest.Beside(t, exec.Command("node", "-e", program, s.net.Host(2)))
	nodetest.Eventually(t, "Node listens", func() bool {
		c, err := net.Dial("tcp", app)
		return err == nil && c.Close() == nil
	})
	policy := systemtest.TempFile(t, "limits.yaml", pages)
	s.start(256, "--policy", policy, "--admin", s.net.At(1, 8001), "--to", "h2c://"+app, "--trusted-hops", "0")
	s.leaveUnread(8, "/download")
	answers := map[string]int{}
	other := s.dialH2C()
	for range 20 {
		answers[s.ask(other, "/", 0)]++
	}
	same(t, "another visitor's answers", fmt.Sprint(answers), "map[200 100:20]")
}

// At 4 GiB, the windows of 256 responses add up to that of a connection to the application.
func TestHonestCallsBesideSlowReadersOfALargeProxy(t *testing.T) {
	var sent atomic.Int64
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for pieces := 0; r.URL.Path == slowReader || pieces < 16; pieces++ {
			if _, err := w.Write(filler); err != nil {
				return
			}
			sent.Add(int64(len(filler)))
		}
	}))
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	app.Config.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: 1000} // grpc-go has no limit
	app.Start()
	t.Cleanup(app.Close)
	s := startProxy(t, 4096, pages, "--to", strings.Replace(app.URL, "http", "h2c", 1), "--trusted-hops", "0")
	s.leaveUnread(300, slowReader)
	nodetest.Eventually(t, "the application has sent 1 GiB", func() bool { return sent.Load() >= 1<<30 })
	time.Sleep(3 * time.Second) // the remaining windows fill
	same(t, "another visitor's answer", s.ask(s.dialH2C(), "/", 0), "200 1048576")
}

// net/http allows frames of 1 MiB. A transport that believed it would keep 512 KiB for each call.
func TestHonestWavesBesideOrdinaryCalls(t *testing.T) {
	for _, calls := range []int{500, 900} {
		t.Run(fmt.Sprint(calls), func(t *testing.T) {
			a := newAudience(t, overH2C, 256)
			calling, stop := context.WithCancel(t.Context())
			var failed atomic.Int64
			var others sync.WaitGroup
			for range 8 {
				visitor := a.site.dialH2C()
				others.Go(func() {
					for ; calling.Err() == nil; sleep(calling, 10*time.Millisecond) {
						if a.site.ask(visitor, ordinary, 40_000) != "200 0" {
							failed.Add(1)
						}
					}
				})
			}
			for wave := 0; wave < 6 && a.site.isAlive(); wave++ {
				a.wave(calls/50, 50, 3*time.Second)
				time.Sleep(time.Second)
			}
			stop()
			others.Wait()
			same(t, "broken streams", a.broken.Load(), 0)
			same(t, "failed calls", failed.Load(), 0)
		})
	}
}
