package clients

import (
	"bufio"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/dnstest"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
	"weir/tests/kit/testclock"
)

// The variables with which the test runs itself in its namespaces.
const (
	dnsTestJavaScript = "WEIR_TEST_DNS_JAVASCRIPT"
	dnsTestPython     = "WEIR_TEST_DNS_PYTHON"
)

// The clients ask http://weir:8080 as in a pod, through the system's resolver with its default timeout of 5 s.
// Their own timeout is shorter, so a call that waited for a silent name server would fail.
func TestClientsKeepCountingWhileDNSFails(t *testing.T) {
	if os.Getenv(dnsTestPython) != "" {
		checkClientsWhileDNSFails(t)
		return
	}
	effort.Repetition(t)
	needsNetworks(t)
	needs(t, "mount")
	t.Parallel()
	script := systemtest.BuildJavaScript(t, "../..") + "/by-name.mjs"
	putFile(t, script, nodetest.ReadFile(t, "testdata/applications/by-name.mjs"))
	const setUp = `ip link set lo up && mount --bind "$0" /etc/resolv.conf && exec "$@"`
	resolvConf := tempFile(t, "resolv.conf", "search cluster.test\nnameserver 127.0.0.1\nnameserver 127.0.0.2\n")
	outputIn(t, ".", "env", dnsTestJavaScript+"="+script, dnsTestPython+"="+findPython(t),
		"unshare", "--net", "--mount", "sh", "-c", setUp, resolvConf, os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=5m")
}

func checkClientsWhileDNSFails(t *testing.T) {
	const name, old, moved = "weir.cluster.test", "127.0.0.11", "127.0.0.12"
	var zoneFails atomic.Bool
	first, second := serveZone(t, "127.0.0.1", &zoneFails), serveZone(t, "127.0.0.2", &zoneFails)
	setModes := func(ofFirst, ofSecond dnstest.Mode) {
		first.SetMode(ofFirst)
		second.SetMode(ofSecond)
	}
	var isInherited atomic.Bool
	reached := serveNodeAt(t, &isInherited, old, moved)
	clients := []namedClient{
		goClientByName(t),
		programByName(t, "JavaScript", "node", os.Getenv(dnsTestJavaScript)),
		programByName(t, "Python", os.Getenv(dnsTestPython), "testdata/applications/by_name.py", "sync"),
		programByName(t, "asyncio", os.Getenv(dnsTestPython), "testdata/applications/by_name.py", "asyncio"),
	}
	// ask returns the address at which a client has got its answer, or else "away".
	ask := func(c namedClient) string {
		if result := c.ask(); result != "answered" {
			return result
		}
		return *reached.Load()
	}
	expect := func(when, want string) {
		for range 5 {
			for _, c := range clients {
				same(t, c.name+", "+when, ask(c), want)
			}
		}
	}
	await := func(when, before, after string) {
		eventually(t, when, func() bool {
			changed := 0
			for _, c := range clients {
				if got := ask(c); got == after {
					changed++
				} else if got != before {
					t.Fatalf("%s, %s: %s", c.name, when, got)
				}
			}
			return changed == len(clients)
		})
		expect(when, after)
	}

	first.Set(name, old)
	second.Set(name, old)
	expect("at first", old)
	zoneFails.Store(true)
	expect("the zone fails, and the bare name does not exist", old)
	setModes(dnstest.ServFail, dnstest.ServFail)
	zoneFails.Store(false)
	expect("SERVFAIL", old)

	setModes(dnstest.Silent, dnstest.Answer)
	second.Set(name, moved)
	await("the first server is silent, and the node moves", old, moved)
	setModes(dnstest.Silent, dnstest.Silent)
	asked := second.Queries(name)
	await("both are silent", moved, moved)
	eventually(t, "a query reaches the second", func() bool { return second.Queries(name) > asked })
	expect("both are still silent", moved)
	for _, c := range clients {
		same(t, c.name+": lines about DNS in\n"+c.log.String(), strconv.Itoa(strings.Count(c.log.String(), "DNS fails or is slow")), "1")
	}

	setModes(dnstest.NXDomain, dnstest.NXDomain)
	asked = first.Queries(name)
	eventually(t, "clients hear that the name is deleted", func() bool {
		expect("the name is deleted, and the node answers", moved)
		return first.Queries(name) > asked+100
	})
	isInherited.Store(true)
	eventually(t, "no client calls the stranger any more", func() bool {
		reached.Store(nil)
		expect("a stranger has the address", "away")
		return reached.Load() == nil
	})
	isInherited.Store(false)
	setModes(dnstest.Answer, dnstest.Answer)
	await("the name returns", "away", old)
}

func serveZone(t *testing.T, ip string, fails *atomic.Bool) *dnstest.Server {
	conn, err := net.ListenPacket("udp", ip+":53")
	if err != nil {
		t.Fatal(err)
	}
	return dnstest.Serve(t, dnstest.FailingZone{PacketConn: conn, Fails: fails})
}

// serveNodeAt makes one node answer at port 8080 of several IP addresses. It returns the one that had the latest call.
// While isInherited is set, a stranger answers.
func serveNodeAt(t *testing.T, isInherited *atomic.Bool, ips ...string) *atomic.Pointer[string] {
	policy := nodetest.ParsePolicy(t, "version: 1\nbuckets: {all: {limit: 1000, window: 1m, key: []}}\nroutes: {GET /: [all]}\n")
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: nodetest.Start(t, 1, policy, testclock.New()).Next()})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	reached := new(atomic.Pointer[string])
	for _, ip := range ips {
		listener, err := net.Listen("tcp", ip+":8080")
		if err != nil {
			t.Fatal(err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			reached.Store(&ip)
			if isInherited.Load() {
				http.NotFound(w, r)
				return
			}
			proxy.ServeHTTP(w, r)
		})}}
		server.Start()
		t.Cleanup(server.Close)
	}
	return reached
}

// namedClient knows its node by name, and opens a connection for each call.
type namedClient struct {
	name string
	ask  func() string // returns "answered" or "away"
	log  *nodetest.Output
}

const nodeByName = "http://weir:8080"

func goClientByName(t *testing.T) namedClient {
	log := new(nodetest.Output)
	client, err := weir.New(weir.Config{
		Nodes: []string{nodeByName}, WhenAway: weir.Open, Timeout: 4 * time.Second, MaxConnectionAge: 1, Log: slog.New(slog.NewTextHandler(log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return namedClient{"Go", func() string {
		d, err := client.Decide(t.Context(), weir.Request{Route: "GET /"})
		switch {
		case err != nil:
			return err.Error()
		case d.Away:
			return "away"
		}
		return "answered"
	}, log}
}

func programByName(t *testing.T, name string, command ...string) namedClient {
	log := new(nodetest.Output)
	program := exec.CommandContext(t.Context(), command[0], append(command[1:], nodeByName)...)
	program.Stderr = log
	in, inErr := program.StdinPipe()
	out, outErr := program.StdoutPipe()
	if err := errors.Join(inErr, outErr, program.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Wait() })
	lines := bufio.NewScanner(out)
	return namedClient{name, func() string {
		fmt.Fprintln(in)
		if !lines.Scan() {
			t.Fatalf("%s has ended: %s", name, log)
		}
		return lines.Text()
	}, log}
}
