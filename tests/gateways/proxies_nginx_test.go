package gateways

import (
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// stubNode allows every request. While it is down, it drops the connection, which nginx counts like a timeout.
type stubNode struct {
	isDown atomic.Bool
	calls  atomic.Int64
}

func (n *stubNode) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	n.calls.Add(1)
	if n.isDown.Load() {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Connection", "close") // nginx grants a further try after the failure of a reused connection
}

// stubbedNginx is nginx in front of three stubs.
type stubbedNginx struct {
	proxied
	nodes [3]stubNode
}

// startStubbedNginx starts an nginx that never forgets a failure. lines returns its lines for the hosts.
func startStubbedNginx(t *testing.T, workers int, lines func(hosts []string) string) *stubbedNginx {
	s := &stubbedNginx{proxied: proxied{t: t, net: nodetest.NewLoopback(t)}}
	hosts := []string{s.host(11), s.host(12), s.host(13)}
	for i, host := range hosts {
		listener, err := net.Listen("tcp", host+":8080")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: &s.nodes[i]}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
	}
	var master *exec.Cmd
	kind := proxyKinds()["nginx"]
	kind.command = func(_ *proxied, file string) *exec.Cmd {
		master = exec.Command("nginx", "-p", t.TempDir(), "-e", "stderr", "-c", file, "-g", "daemon off; pid "+file+".pid;")
		master.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		return master
	}
	defer t.Cleanup(func() { // deferred, so that it runs before the cleanup that waits for nginx
		if master != nil && master.Process != nil {
			syscall.Kill(-master.Process.Pid, syscall.SIGKILL) // with its workers
		}
	})
	s.start(kind, nil, slices.Concat(kind.patient, [][2]string{
		{"upstream weir {", "upstream weir {\n" + lines(hosts)},
		{"fail_timeout=10s", "fail_timeout=1h"},
		{"worker_processes auto", fmt.Sprint("worker_processes ", workers)},
		{":8000;\n", ":8000 reuseport;\n"}, // spreads the connections over the workers
	}))
	for i := range s.nodes {
		s.nodes[i].calls.Store(0)
	}
	return s
}

// send makes 100 requests, which must all pass. It returns the number of calls at the first node.
func (s *stubbedNginx) send() string {
	s.t.Helper()
	same(s.t, "requests that pass", fmt.Sprint(s.count(100, http.StatusOK, 20, orders)), "100")
	return fmt.Sprint(s.nodes[0].calls.Swap(0))
}

// Each call at a node that has vanished is a request that waits.
func TestWorkersOfNginxShareFailures(t *testing.T) {
	t.Parallel()
	s := startStubbedNginx(t, 4, linesOfRing)
	s.nodes[0].isDown.Store(true)
	same(t, "calls at the failed node", s.send(), "3")
}

func TestNginxWithPrimarySurvivesRestartsInTurn(t *testing.T) {
	t.Parallel()
	file := nodetest.ReadFile(t, docs+"proxies/nginx-http.conf")
	line := func(name, host string) string {
		return strings.ReplaceAll(regexp.MustCompile("server "+name+".*\n").FindString(file), name, host)
	}
	s := startStubbedNginx(t, 1, func(hosts []string) string { return line("PRIMARY", hosts[0]) + line("OTHER", hosts[1]) })
	same(t, "calls at a healthy primary", s.send(), "100")
	s.nodes[0].isDown.Store(true)
	same(t, "calls at a failed primary", s.send(), "3")
	s.nodes[0].isDown.Store(false)
	s.nodes[1].isDown.Store(true)
	same(t, "calls at a primary that nginx still avoids", s.send(), "100")
}

// Each call at a hung node is a request that waits. nginx tries again in each second, so the bound grows with the test's duration.
func TestNginxSparesRequestsWhileAllNodesFail(t *testing.T) {
	t.Parallel()
	s := startStubbedNginx(t, 1, linesOfRing)
	for i := range s.nodes {
		s.nodes[i].isDown.Store(true)
	}
	began := time.Now()
	same(t, "requests that fail closed", fmt.Sprint(s.count(100, http.StatusInternalServerError, 20, orders)), "100")
	bound := 3 + 3 + time.Now().Unix() - began.Unix()
	if calls := s.nodes[0].calls.Load(); calls > bound {
		t.Errorf("%d calls at a failed node, want at most %d", calls, bound)
	}
	s.nodes[2].isDown.Store(false)
	eventually(t, "nginx finds a node that is back", func() bool { return s.count(1, http.StatusOK, 20, orders) == 1 })
}

func linesOfRing(hosts []string) (lines string) {
	for _, host := range hosts {
		lines += strings.ReplaceAll(proxyKinds()["nginx"].node, "127.0.0.1", host)
	}
	return lines
}
