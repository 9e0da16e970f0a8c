package gateways

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// webSocketHeaders ask for an upgrade to a WebSocket.
const webSocketHeaders = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"

// largeBody is twice as long as what nginx accepts by default.
var largeBody = strings.Repeat("0123456789", 200_000)

// echoUpgrade accepts an upgrade to any protocol, and sends back what it then receives.
func echoUpgrade(w http.ResponseWriter, r *http.Request) {
	conn, buffer, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", r.Header.Get("Upgrade"))
	io.Copy(conn, buffer.Reader)
}

// begin sends the head of a request to the proxy. It returns the status, and the connection for
// what follows an upgrade.
func (p *proxied) begin(line, headers string) (int, io.ReadWriter) {
	p.t.Helper()
	conn, err := net.DialTimeout("tcp", p.proxy, time.Minute)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: %s\r\n%s\r\n", line, p.proxy, headers)
	reader := bufio.NewReader(conn)
	resp, err := http.ReadResponse(reader, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	return resp.StatusCode, struct {
		io.Reader
		io.Writer
	}{reader, conn}
}

// checkUpload checks that a large body reaches the API, and comes back in its answer.
func (p *proxied) checkUpload(what, path string) {
	p.t.Helper()
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	status, body := nodetest.ReadAnswer(client.Post("http://"+p.proxy+path, "text/plain", strings.NewReader(largeBody)))
	same(p.t, what, fmt.Sprint(status, strings.HasSuffix(body, largeBody)), "200 true")
}

// checkWebSocket checks that a WebSocket opens and carries data.
func (p *proxied) checkWebSocket(what, path, headers string) {
	p.t.Helper()
	status, socket := p.begin("GET "+path, webSocketHeaders+headers)
	if status != http.StatusSwitchingProtocols {
		p.t.Errorf("%s: status %d", what, status)
		return
	}
	fmt.Fprintln(socket, "hello")
	echo, err := bufio.NewReader(socket).ReadString('\n')
	same(p.t, what, fmt.Sprint(echo, err), "hello\n<nil>")
}

func TestProxiesCarryUploadsAndWebSockets(t *testing.T) {
	t.Parallel()
	net := nodetest.NewLoopback(t)
	policy := tempFile(t, "limits.yaml", strings.Replace(yearlyPolicy, "GET /once", "ANY /once", 1))
	node := nodetest.Run(t, nil, net.Flags(1, "--policy", policy, "--forward-auth")...)
	node.AwaitReady()
	proxies := startProxies(t, net, 1, func(k proxyKind) [][2]string {
		edits := slices.Concat(k.patient, k.others)
		if k.program == "nginx" {
			edits = append(edits, [2]string{"default_server;", "default_server; client_max_body_size 100m;"})
		}
		return edits
	})
	for name, p := range proxies {
		p.checkUpload(name+": an upload", "/once/upload-"+name)
		status, _ := p.begin("POST /once/upload-"+name, fmt.Sprintf("Content-Length: %d\r\n", len(largeBody)))
		same(t, name+": a second upload", fmt.Sprint(status), "429")
		p.checkWebSocket(name+": a WebSocket", "/once/socket-"+name, "")
		status, _ = p.begin("GET /once/socket-"+name, webSocketHeaders)
		same(t, name+": a second WebSocket", fmt.Sprint(status), "429")
	}
	// After an upgrade to HTTP/2, the client could send requests that the proxy does not see.
	status, _ := proxies["nginx"].begin("GET /busy/h2c", "Connection: Upgrade\r\nUpgrade: h2c\r\n")
	same(t, "nginx: another upgrade", fmt.Sprint(status), "200")

	node.Cmd.Process.Kill()
	node.Wait()
	for name, p := range proxies {
		p.checkUpload(name+": an upload without weir", "/once/upload-"+name)
		p.checkWebSocket(name+": a WebSocket without weir", "/once/socket-"+name, "")
	}
}

func TestEnvoyFilterCarriesUploadsAndWebSockets(t *testing.T) {
	t.Parallel()
	e := startEnvoy(t, 1, nil)
	e.checkUpload("an upload", "/files")
	var statuses []int
	for range 4 {
		status, _ := e.begin("GET /socket", webSocketHeaders+"X-Api-Key: ann\r\n")
		statuses = append(statuses, status)
	}
	same(t, "WebSockets", fmt.Sprint(statuses), "[101 101 101 429]")
	e.checkWebSocket("another key's WebSocket", "/socket", "X-Api-Key: bob\r\n")
}

// With the default of strip_prefixes, a route without limits would also cover other paths.
func TestPoliciesForProxiesStripNoPrefixes(t *testing.T) {
	t.Parallel()
	for _, page := range []string{"proxy.md", "proxies.md", "recipes/api-keys.md", "recipes/unchanged-app.md"} {
		if !strings.Contains(nodetest.Block(t, docs+page, "limits.yaml"), "\nstrip_prefixes: []") {
			t.Errorf("the policy of %s lacks strip_prefixes: []", page)
		}
	}
}
