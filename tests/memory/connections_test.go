package memory

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

const pages = `version: 1
buckets:
  pages:  {limit: 1000000, window: 1m}
  closed: {limit: 1, window: 1h}
routes:
  GET /closed: [closed]
  "*": [pages]
`

// application echoes WebSockets, and has a path for each way in which a request can last.
func application(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Header.Get("Upgrade") != "":
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c}) // splice would take further files
	case r.URL.Path == "/sink":
		io.Copy(io.Discard, r.Body)
	case r.URL.Path == "/stream":
		w.Write(filler[:40<<10])
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
	case r.URL.Path == "/download":
		for range 1 << 10 {
			if _, err := w.Write(filler[:16<<10]); err != nil {
				return
			}
		}
	}
}

var filler = []byte(strings.Repeat("x", 64<<10))

// A site is a proxy with the application behind it.
type site struct {
	*nodetest.Process
	t       *testing.T
	net     nodetest.Loopback
	address string
	group   *group
}

// startApplication returns the URL of the application, which also speaks h2c.
func startApplication(t *testing.T) string {
	app := httptest.NewUnstartedServer(http.HandlerFunc(application))
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetHTTP1(true)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	app.Start()
	t.Cleanup(app.Close)
	return app.URL
}

// startProxy starts a proxy of so many MiB, with a node of its own.
func startProxy(t *testing.T, mib int, policy string, flags ...string) *site {
	s := newSite(t)
	return s.start(mib, append(flags, "--policy", systemtest.TempFile(t, "limits.yaml", policy), "--admin", s.net.At(1, 8001))...)
}

func newSite(t *testing.T) *site {
	hosts := nodetest.NewLoopback(t)
	return &site{t: t, net: hosts, address: hosts.At(1, 8000)}
}

func (s *site) start(mib int, flags ...string) *site {
	s.group = newGroup(s.t, mib)
	s.Process = s.group.start(append([]string{"proxy", "--listen", s.address}, flags...)...)
	return s
}

// startSite starts the application, and a proxy that its visitors reach directly.
func startSite(t *testing.T, mib int, policy string) *site {
	return startProxy(t, mib, policy, "--to", startApplication(t), "--trusted-hops", "0")
}

// eachProxy runs a test for a proxy with a node of its own, and for a sidecar.
func eachProxy(t *testing.T, mib int, test func(*testing.T, *site)) {
	t.Run("policy", func(t *testing.T) { test(t, startSite(t, mib, pages)) })
	t.Run("nodes", func(t *testing.T) {
		s := newSite(t)
		nodetest.Run(t, nil, s.net.Flags(2, "--policy", systemtest.TempFile(t, "limits.yaml", pages))...).AwaitReady()
		test(t, s.start(mib, "--to", startApplication(t), "--trusted-hops", "0", "--nodes", s.net.At(2, 8080), "--when-away", "open"))
	})
}

func head(path string, headers ...string) string {
	return "GET " + path + " HTTP/1.1\r\nHost: shop.example\r\n" + strings.Join(append(headers, "\r\n"), "\r\n")
}

const upgrade = "Connection: Upgrade\r\nUpgrade: websocket"

var cookies = "Cookie: a=" + string(filler[:16_000])

// status sends a head, and returns the status of the answer, or 0.
func status(c net.Conn, head string) int {
	io.WriteString(c, head)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return 0
	}
	if resp.StatusCode != http.StatusSwitchingProtocols {
		io.Copy(io.Discard, resp.Body)
	}
	return resp.StatusCode
}

// A crowd is the connections of one host.
type crowd struct {
	conns  []net.Conn
	served int
}

// gather opens up to so many connections, and passes each to use, which reports whether it was served. It ends early
// if connections time out, as they do when they wait at a bound.
func gather(t *testing.T, address string, most int, use func(net.Conn) bool) *crowd {
	const workers, patience = 32, 10 * time.Second
	all := new(crowd)
	t.Cleanup(all.leave)
	var mu sync.Mutex
	var opened atomic.Int64
	var working sync.WaitGroup
	for range workers {
		working.Go(func() {
			for opened.Add(1) <= int64(most) {
				deadline := time.Now().Add(patience)
				c, err := net.DialTimeout("tcp", address, patience)
				if err != nil {
					return
				}
				c.SetDeadline(deadline)
				isServed := use(c)
				mu.Lock()
				all.conns = append(all.conns, c)
				if isServed {
					all.served++
				}
				mu.Unlock()
				if time.Now().After(deadline) {
					return
				}
			}
		})
	}
	working.Wait()
	t.Logf("%d connections, %d served", len(all.conns), all.served)
	return all
}

func (all *crowd) leave() {
	for _, c := range all.conns {
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
	}
}

// visit sends requests from another host than the crowd's, and checks that all get 200. They also make garbage.
func visit(t *testing.T, hosts nodetest.Loopback, address, head string, requests int) {
	t.Helper()
	dialer := net.Dialer{Timeout: time.Minute, LocalAddr: &net.TCPAddr{IP: net.ParseIP(hosts.Host(100))}}
	c, err := dialer.Dial("tcp", address)
	must(t, err)
	defer c.Close()
	c.SetDeadline(time.Now().Add(2 * time.Minute))
	for i := range requests {
		if got := status(c, head); got != http.StatusOK {
			t.Fatalf("request %d of a visitor got %d", i, got)
		}
	}
}

func (s *site) expectService() {
	s.t.Helper()
	visit(s.t, s.net, s.address, head("/", cookies), 3000)
}

func (s *site) expectWarning(text string) {
	s.t.Helper()
	same(s.t, "the log has "+text, strings.Contains(s.Stderr.String(), text), true)
}

// openWebSocket returns a function that opens a WebSocket, and has a message of that size echoed.
func openWebSocket(size int, headers ...string) func(net.Conn) bool {
	return func(c net.Conn) bool {
		if status(c, head("/", append([]string{upgrade}, headers...)...)) != http.StatusSwitchingProtocols {
			return false
		}
		c.Write(filler[:size])
		_, err := io.CopyN(io.Discard, c, int64(size))
		return err == nil
	}
}

func openEventStream(c net.Conn) bool {
	io.WriteString(c, head("/stream"))
	_, err := io.CopyN(io.Discard, c, 40<<10)
	return err == nil
}

// openForm sends most of a small body, once the application has asked for it. So a crowd ends at the proxy's bound.
func openForm(c net.Conn) bool {
	if status(c, head("/sink", "Content-Length: 4096", "Expect: 100-continue")) != http.StatusContinue {
		return false
	}
	_, err := c.Write(filler[:4000])
	return err == nil
}

func TestProxySurvivesLongLivedRequests(t *testing.T) {
	for _, row := range []struct {
		name string
		mib  int
		open func(net.Conn) bool
	}{
		{"quiet", 128, openWebSocket(1)},
		{"busy", 256, openWebSocket(64 << 10)},
		{"busy", 512, openWebSocket(64 << 10)},
		{"events", 512, openEventStream},
		{"cookies", 256, openWebSocket(64<<10, cookies)},
		{"events", 256, openEventStream},
		{"forms", 256, openForm},
		{"long", 256, openWebSocket(1, "A: "+string(filler[:60_000]))},
		{"lines", 256, openWebSocket(1, strings.TrimSpace(shortLines()))},
	} {
		t.Run(fmt.Sprint(row.name, ",", row.mib), func(t *testing.T) {
			eachProxy(t, row.mib, func(t *testing.T, s *site) {
				all := gather(t, s.address, 7000, row.open)
				same(t, "the proxy has served some of the crowd", all.served > 0, true)
				(&crowd{conns: all.conns[:min(100, len(all.conns))]}).leave() // a visitor waits at the bound
				s.expectService()
			})
		})
	}
}

// The policy is that of the proxy's page.
func TestSlotsKeepStalledUploadsFromTakingAllConnections(t *testing.T) {
	s := startSite(t, 256, nodetest.Block(t, "../../docs/proxy.md", "slots"))
	gather(t, s.address, 7000, sendOnly(head("/sink", "Content-Length: 1000000")+string(filler)))
	visit(t, s.net, s.address, head("/", cookies), 300)
}

// The test logs what the sockets hold, which cgroup v2 charges to the limit.
func TestProxySurvivesSlowDownloads(t *testing.T) {
	s := startSite(t, 1024, pages)
	gather(t, s.address, 50, sendOnly(head("/download")))
	time.Sleep(5 * time.Second) // the buffers fill
	s.expectService()
}

func TestProxyServesSixThousandWebSockets(t *testing.T) {
	for name, open := range map[string]func(net.Conn) bool{"plain": openWebSocket(1), "cookies": openWebSocket(1, cookies)} {
		t.Run(name, func(t *testing.T) {
			eachProxy(t, 512, func(t *testing.T, s *site) {
				all := gather(t, s.address, 6000, open)
				s.expectService()
				echoes := 0
				for _, c := range all.conns {
					c.SetDeadline(time.Now().Add(time.Minute))
					c.Write(filler[:1])
					n, _ := c.Read(make([]byte, 1))
					echoes += n
				}
				same(t, "open WebSockets", echoes, 6000)
			})
		})
	}
}

func TestProxySurvivesIdleConnections(t *testing.T) {
	eachProxy(t, 128, func(t *testing.T, s *site) {
		gather(t, s.address, 7000, func(c net.Conn) bool { return status(c, head("/closed")) == http.StatusTooManyRequests })
		s.expectService()
		s.expectWarning("too many connections")
	})
}

// sendOnly returns a function that sends a text, and awaits no answer.
func sendOnly(text string) func(net.Conn) bool {
	return func(c net.Conn) bool {
		_, err := io.WriteString(c, text)
		return err == nil
	}
}

// longHeads is the warning that heads have filled their budget. Without it, a flood of lines has not reached that defence.
const longHeads = "long headers"

// shortLines returns lines of a head that take 3 KB on the wire, and many times as much in the proxy. They leave room for
// further lines, because a head with more than 500 gets 431 at once, and then holds nothing.
func shortLines() string {
	var lines strings.Builder
	for i := range 490 {
		fmt.Fprintf(&lines, "%x:\r\n", i)
	}
	return lines.String()
}

func TestProxySurvivesUnfinishedHeads(t *testing.T) {
	for _, row := range []struct {
		name, text  string
		connections int
	}{
		{"line", "A: " + string(filler[:60_000]), 2000},
		{"lines", shortLines(), 7000},
		{"cookies", cookies, 7000},
	} {
		t.Run(row.name, func(t *testing.T) {
			eachProxy(t, 256, func(t *testing.T, s *site) {
				all := gather(t, s.address, row.connections, sendOnly("GET / HTTP/1.1\r\n"+row.text))
				s.expectService()
				if row.name == "lines" {
					s.expectWarning(longHeads)
				}
				all.leave()
				s.expectService()
			})
		})
	}
}

// The heads begin together, when the connections have already taken all places.
func TestProxySurvivesHeadsOnIdleConnections(t *testing.T) {
	line := "GET / HTTP/1.1\r\nA: " + string(filler[:60_000])
	for _, row := range []struct {
		name   string
		pieces []string
	}{
		{"long", []string{line}},
		{"free", []string{line[:24_000]}}, // as much as a request may keep without a charge
		{"pieces", []string{line[:4000], line[4000:24_000], line[24_000:]}},
		{"lines", []string{"GET / HTTP/1.1\r\n" + shortLines()}},
	} {
		t.Run(row.name, func(t *testing.T) {
			eachProxy(t, 256, func(t *testing.T, s *site) {
				all := gather(t, s.address, 5000, func(c net.Conn) bool { return status(c, head("/")) == http.StatusOK })
				for _, piece := range row.pieces {
					all.send(piece)
					s.expectService()
				}
				if row.name == "lines" {
					s.expectWarning(longHeads)
				}
				all.leave()
				s.expectService()
			})
		})
	}
}

// send writes to all connections at once. The proxy may have closed some.
func (all *crowd) send(text string) {
	var sending sync.WaitGroup
	for _, c := range all.conns {
		c.SetDeadline(time.Now().Add(10 * time.Second))
		sending.Go(func() { io.WriteString(c, text) })
	}
	sending.Wait()
}

func TestNodeSurvivesConnections(t *testing.T) {
	for name, use := range map[string]func(net.Conn) bool{
		"idle":  func(c net.Conn) bool { return status(c, head("/healthz")) == http.StatusOK },
		"heads": sendOnly("GET / HTTP/1.1\r\n" + cookies),
	} {
		for _, mib := range []int{128, 256, 512, 1024} {
			t.Run(fmt.Sprint(name, ",", mib), func(t *testing.T) {
				c := newCluster(t, 1, mib).start()
				gather(t, c.net.At(1, 8080), 17_000, use)
				visit(t, c.net, c.net.At(1, 8080), head("/readyz"), 3000)
				if name == "idle" { // unfinished heads time out
					same(t, "a warning", strings.Contains(c.nodes[0].Stderr.String(), "too many connections"), true)
				}
			})
		}
	}
}
