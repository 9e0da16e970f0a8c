package cli

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// A heldSocket stays open between processes, as systemd's does.
type heldSocket struct {
	t    *testing.T
	addr net.Addr
	file *os.File
}

func holdSocket(t *testing.T, network string) *heldSocket {
	address := "127.0.0.1:0"
	if network == "unix" {
		dir, err := os.MkdirTemp("", "weir") // the path of a socket must be short
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.RemoveAll(dir) })
		address = filepath.Join(dir, "socket")
	}
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	file, err := l.(interface{ File() (*os.File, error) }).File()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return &heldSocket{t, l.Addr(), file}
}

// start passes the socket to a proxy. The variables may use $$ for its process ID.
func (s *heldSocket) start(variables string, flags ...string) *proxyProcess {
	args := []string{"-c", variables + ` exec "$0" "$@"`, nodetest.Program(s.t), "proxy", "--admin", "127.0.0.1:0", "--trusted-hops", "1"}
	cmd := exec.Command("sh", append(args, flags...)...)
	cmd.ExtraFiles = []*os.File{s.file}
	return &proxyProcess{Process: nodetest.RunCmd(s.t, cmd), t: s.t}
}

const oneSocket = "LISTEN_PID=$$ LISTEN_FDS=1"

// send begins a request, and returns a function that waits for its status.
func (s *heldSocket) send() func() string {
	c, err := net.Dial(s.addr.Network(), s.addr.String())
	if err != nil {
		s.t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(2 * time.Minute))
	io.WriteString(c, "POST / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n")
	return func() string {
		defer c.Close()
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(resp.StatusCode)
	}
}

func TestProxyServesVisitorsThatWaitedDuringItsRestart(t *testing.T) {
	t.Parallel()
	for _, network := range []string{"tcp", "unix"} {
		t.Run(network, func(t *testing.T) {
			t.Parallel()
			s := holdSocket(t, network)
			snapshot := filepath.Join(t.TempDir(), "state")
			flags := []string{"--to", startApplication(t, emptyPage), "--policy", writeLimits(t, proxyPolicy), "--snapshot", snapshot}
			for _, want := range []string{"200 200", "200 429"} {
				waiting := s.send()
				p := s.start(oneSocket, flags...)
				same(t, "statuses", waiting()+" "+s.send()(), want)
				p.AwaitReady()
				same(t, "the ready line", addressInReadyLine(p.Process, "listen"), s.addr.String())
				same(t, "exit status", fmt.Sprint(p.stop()), "0")
				same(t, "warns", fmt.Sprint(strings.Contains(p.Stderr.String(), "WARN")), "false")
			}
		})
	}
}

func TestProxyRefusesMistakesWithItsSocket(t *testing.T) {
	t.Parallel()
	port := holdSocket(t, "tcp")
	path := holdSocket(t, "unix")
	for _, c := range []struct {
		socket                 *heldSocket
		variables, flags, want string
	}{
		{port, "LISTEN_PID=$$ LISTEN_FDS=2", "", "begin a drop-in with an empty ListenStream="},
		{port, oneSocket + " 3</dev/null", "", "give a ListenStream with a port or a path"},
		{port, oneSocket, "--to http://" + port.addr.String(), "its socket from systemd"},
		{path, oneSocket, "--to unix://" + path.addr.String(), "its socket from systemd"},
		{path, oneSocket, "--trusted-hops 0", "visitors have no address on a Unix socket"},
		{port, "LISTEN_PID=1 LISTEN_FDS=1", "--listen " + port.addr.String(), "is in use by another process"},
	} {
		flags := []string{"--to", "http://127.0.0.1:1", "--policy", writeLimits(t, proxyPolicy)}
		p := c.socket.start(c.variables, append(flags, strings.Fields(c.flags)...)...)
		if status := p.Wait(); status != exitUsage || !strings.Contains(p.Stderr.String(), c.want) {
			t.Errorf("%s %s: status %d, and %q, want %q", c.variables, c.flags, status, p.Stderr, c.want)
		}
	}
}

func TestProxyExitsIfItCannotAccept(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux can shut a listener down")
	}
	s := holdSocket(t, "tcp")
	p := s.start(oneSocket, "--to", "http://127.0.0.1:1", "--policy", writeLimits(t, proxyPolicy))
	p.AwaitReady()
	raw, err := s.file.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	raw.Control(func(fd uintptr) { syscall.Shutdown(int(fd), syscall.SHUT_RD) })
	same(t, "exit status", fmt.Sprint(p.Wait()), "1")
	same(t, "says why", fmt.Sprint(strings.Contains(p.Stderr.String(), "cannot accept connections")), "true")
}

func TestProxysNodeMayTakeLongerToStopThanTheDrain(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	app := startApplication(t, emptyPage)
	flags := []string{"--policy", writeLimits(t, proxyPolicy), "--snapshot", filepath.Join(t.TempDir(), "state"), "--drain-timeout", "1s"}
	p := startProxy(t, nil, app, flags...)
	same(t, "before the restart", p.statuses(2, "/"), "200 200")
	p.Cmd.Process.Signal(syscall.SIGTERM)
	nodetest.Eventually(t, "the node stops", func() bool {
		resp, err := http.Get("http://" + p.admin + "/readyz")
		if err != nil {
			return true
		}
		resp.Body.Close()
		return resp.StatusCode != http.StatusOK
	})
	p.Cmd.Process.Signal(syscall.SIGSTOP)
	time.Sleep(1500 * time.Millisecond)
	p.Cmd.Process.Signal(syscall.SIGCONT)
	same(t, "exit status", fmt.Sprint(p.Wait()), "0")
	same(t, "after it", startProxy(t, nil, app, flags...).statuses(2, "/"), "200 429")
	http.DefaultClient.CloseIdleConnections()
}

func TestProxyObeysWhenAwayOnceItsTokenIsRejected(t *testing.T) {
	t.Parallel()
	c := nodetest.NewCredentials(t)
	c.Write("token", []byte(nodetest.DecideToken))
	const free = "127.0.0.1:0"
	args := []string{"--policy", writeLimits(t, proxyPolicy), "--http", free, "--admin", free, "--gossip", free, "--rpc", free}
	node := nodetest.Run(t, nil, append(args, c.Flags(false)...)...)
	node.AwaitReady()
	address := addressInReadyLine(node, "http")
	app := startApplication(t, emptyPage)
	proxies := map[string]*proxyProcess{}
	rules := map[string]string{"open": "200 200 200 200", "closed": "503 503 503 503", "2/24h": "200 200 429 429"}
	for rule := range rules {
		proxies[rule] = startProxy(t, nil, app, "--nodes", address, "--token-file", c.Path("token"), "--when-away", rule)
	}
	c.Write("tokens", []byte("decide "+strings.Repeat("n", 32)+"\n"))
	node.Cmd.Process.Signal(syscall.SIGHUP)
	nodetest.Eventually(t, "the node rejects the old token", func() bool {
		_, _, stderr := command("decide", "--http", address, "--token-file", c.Path("token"), "--bucket", "pages", "--action", "peek")
		return strings.Contains(stderr, "token")
	})
	for rule, want := range rules {
		p := proxies[rule]
		same(t, rule, p.statuses(4, "/"), want)
		same(t, rule, strings.Split(p.counters(), "\n")[0], "weir_client_unanswered_total 4")
		p.stop()
		same(t, "warnings", fmt.Sprint(strings.Count(p.Stderr.String(), "check that all nodes accept --token-file")), "1")
	}
}

func TestAddressesThatLeadBackToTheProxy(t *testing.T) {
	t.Parallel()
	cases := map[string]bool{
		"http://localhost:8000 127.0.0.1:8000":          true,
		"http://LOCALHOST:8000 127.0.0.1:8000":          true,
		"h2c://127.0.0.1:08000 localhost:8000":          true,
		"http://0.0.0.0:8081 127.0.0.1:8081":            true,
		"http://[::]:8081 127.0.0.1:8081":               true,
		"http://:8081 127.0.0.1:8081":                   true,
		"http://[::ffff:127.0.0.1]:8081 127.0.0.1:8081": true,
		"http://localhost :80":                          true,
		"https://127.0.0.2 0.0.0.0:443":                 true,
		"http://[::1]:8000 [::]:8000":                   true,
		"http://127.0.0.2:8000 127.0.0.1:8000":          false,
		"http://0.0.0.0:8000 192.0.2.1:8000":            false,
		"http://192.0.2.1:8000 0.0.0.0:8000":            false,
		"https://localhost :80":                         false,
		"http://127.0.0.1:0 127.0.0.1:0":                false,
		"unix:///no/such/socket 127.0.0.1:80":           false,
		"http://localhost ":                             false,
	}
	own, _ := net.InterfaceAddrs()
	for _, a := range own {
		cases["http://"+net.JoinHostPort(a.(*net.IPNet).IP.String(), "8000")+" :8000"] = true
	}
	for pair, want := range cases {
		text, address, _ := strings.Cut(pair, " ")
		to, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		same(t, pair, fmt.Sprint(leadsTo(to, address)), fmt.Sprint(want))
	}
}

func TestProxyFollowsTheRotationOfItsTokenAndCA(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := nodetest.NewCredentials(t)
	c.Write("token", []byte(nodetest.DecideToken))
	c.Write("proxy-ca", c.CA.PEM())
	const free = "127.0.0.1:0"
	args := []string{"--policy", writeLimits(t, proxyPolicy), "--http", free, "--admin", free, "--gossip", free, "--rpc", free}
	node := nodetest.Run(t, nil, append(args, c.Flags(true)...)...)
	node.AwaitReady()
	address := addressInReadyLine(node, "http")
	p := startProxy(t, nil, startApplication(t, emptyPage),
		"--nodes", address, "--token-file", c.Path("token"), "--ca", c.Path("proxy-ca"), "--when-away", "open")
	awaitLog := func(text string, times int) {
		nodetest.Eventually(t, text, func() bool { return strings.Count(p.Stderr.String(), text) == times })
	}

	c.Write("token", []byte("# half a file"))
	p.Cmd.Process.Signal(syscall.SIGHUP)
	awaitLog("cannot reload", 1)
	same(t, "with the old files", p.statuses(1, "/"), "200")

	ca, token := nodetest.NewAuthority(t), strings.Repeat("n", 32)
	c.Write("ca", append(ca.PEM(), c.CA.PEM()...))
	c.Write("tokens", []byte("decide "+token+"\n"))
	c.Certify(ca, "weir:weir", time.Hour)
	c.Write("token", []byte(token))
	awaitLog("msg=reloaded", 1)
	c.Write("proxy-ca", ca.PEM())
	awaitLog("msg=reloaded", 2)
	nodetest.Eventually(t, "the node has the new files", func() bool {
		status, _, _ := command("decide", "--http", "https://"+address, "--token-file", c.Path("token"), "--ca", c.Path("proxy-ca"),
			"--bucket", "pages", "--ip", "192.0.2.1", "--action", "peek")
		return status == 0
	})
	same(t, "with the new ones", p.statuses(3, "/"), "200 200 429")
	same(t, "unanswered", strings.Split(p.counters(), "\n")[0], "weir_client_unanswered_total 0")
}
