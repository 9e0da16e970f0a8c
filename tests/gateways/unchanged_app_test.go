package gateways

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const unchangedAppPage = docs + "recipes/unchanged-app.md"

// startWiki starts nginx and weir proxy as the recipe says, before an application that redirects after every password.
func startWiki(t *testing.T) *proxied {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/login" {
			w.WriteHeader(http.StatusFound)
		}
	}))
	t.Cleanup(app.Close)
	block := func(name string) string { return nodetest.Block(t, unchangedAppPage, name) }
	p := &proxied{t: t, net: nodetest.NewLoopback(t)}
	p.proxy = p.net.At(2, 8000)
	lines := strings.NewReplacer(
		"# your listen, server_name and certificate", "listen "+p.proxy+";",
		"127.0.0.1:8000", startWeirProxy(t, block("proxy"), block("limits.yaml"), app.Listener.Addr().String()),
	).Replace(block("nginx"))
	startFront(t, "nginx", "OUTER", lines)
	return p
}

func TestUnchangedApplicationLimitsWrongPasswordsThatItRedirects(t *testing.T) {
	t.Parallel()
	p := startWiki(t)
	same(t, "wrong passwords", p.logIn(20, "wrong"), "map[302:7]")
	same(t, "further ones", p.logIn(20, "wrong"), "map[302:3 429:4]")
	same(t, "another visitor's right ones", p.logIn(21, "right"), "map[302:7]")

	resp, body := p.ask(p.host(20), p.proxy, "POST", "/login?wrong")
	same(t, "the refusal's type", resp.Header.Get("Content-Type"), "text/plain; charset=utf-8")
	if !prints(nodetest.Block(t, unchangedAppPage, "refusal"), body) {
		t.Errorf("the refusal: %s", body)
	}
}

func TestAnonymousVisitorsOfUnchangedApplicationShareOneLimit(t *testing.T) {
	t.Parallel()
	p := startWiki(t)
	statuses := map[int]int{}
	for i := range 40 {
		resp, _ := p.ask(p.host(20+i), p.proxy, "GET", fmt.Sprint("/history/", i), "X-Anonymous", fmt.Sprint(i), "Cookie", "session=1")
		statuses[resp.StatusCode]++
	}
	same(t, "a crawler with 40 addresses", fmt.Sprint(statuses), "map[200:30 429:10]")

	_, body := p.ask(p.host(19), p.proxy, "POST", "/history/start")
	if !prints("This page is busy. Please log in, or try again in … seconds.", body) {
		t.Errorf("an anonymous person gets %q", body)
	}
	same(t, "that person's other pages", fmt.Sprint(p.count(40, http.StatusOK, 19, "/start")), "40")
	same(t, "a member", fmt.Sprint(p.count(40, http.StatusOK, 19, "/history/start", "Cookie", "session=1; logged_in=1")), "40")
}

func TestHealthCheckAndAssetsOfUnchangedApplicationAreFree(t *testing.T) {
	t.Parallel()
	p := startWiki(t)
	same(t, "pages", fmt.Sprint(p.count(601, http.StatusOK, 20, "/start")), "600")
	for path, served := range map[string]int{"/health": 1, "/assets/logo.png": 1, "/v1/assets/x": 0} {
		same(t, path, fmt.Sprint(p.count(1, http.StatusOK, 20, path)), fmt.Sprint(served))
	}
}

func TestPolicyCheckHasNoNoteOnTheRecipe(t *testing.T) {
	t.Parallel()
	folder := filepath.Dir(tempFile(t, "limits.yaml", nodetest.Block(t, unchangedAppPage, "limits.yaml")))
	printed := shell(t, folder, fmt.Sprintf("%q policy check limits.yaml 2>&1; echo status $?", nodetest.Program(t)))
	if strings.Contains(printed, "note:") || !strings.HasSuffix(printed, "status 0\n") {
		t.Errorf("the policy: %s", printed)
	}
}

// Jupyter's server runs behind weir proxy with the policy and the command of the recipe.
func TestApplicationWorksBehindRecipe(t *testing.T) {
	effort.Gate(t)
	needs(t, "python3")
	t.Parallel()
	const recipe = docs + "recipes/unchanged-app.md"
	net, folder := nodetest.NewLoopback(t), t.TempDir()
	rules := strings.Replace(nodetest.Block(t, recipe, "limits.yaml"), "limit: 600", "limit: 3", 1)

	shell(t, folder, "python3 -m pip install -q --no-compile --target packages jupyter-server==2.21.3")
	jupyter := exec.Command("python3", "-m", "jupyter_server", "--allow-root", "--ip", net.Host(2), "--port", "3000", "--IdentityProvider.token=secret")
	jupyter.Dir = t.TempDir()
	jupyter.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(folder, "packages"), "HOME="+folder)
	beside(t, jupyter)
	// Its imports take many seconds of CPU time, which it shares with the other tests.
	nodetest.Within(t, 10*time.Minute, "Jupyter answers", func() bool {
		status, _ := nodetest.Get(t, "http://"+net.At(2, 3000)+"/api")
		return status == http.StatusOK
	})
	p := &proxied{t: t, proxy: startWeirProxy(t, nodetest.Block(t, recipe, "proxy"), rules, net.At(2, 3000))}

	upload := fmt.Sprintf(`{"type": "file", "format": "text", "content": %q}`, largeBody)
	status, _ := request(t, "PUT", "http://"+p.proxy+"/api/contents/large.txt?token=secret", upload)
	same(t, "the upload", fmt.Sprint(status), "201")
	download := "http://" + p.proxy + "/files/large.txt?token=secret"
	status, body := request(t, "GET", download, "")
	same(t, "the download", fmt.Sprint(status, body == largeBody), "200 true")

	const events = "GET /api/events/subscribe?token=secret"
	status, socket := p.begin(events, webSocketHeaders)
	same(t, "the WebSocket", fmt.Sprint(status), "101")
	if _, err := io.WriteString(socket, "\x89\x82\x00\x00\x00\x00hi"); err != nil { // a ping
		t.Fatal(err)
	}
	pong := make([]byte, 4)
	_, err := io.ReadFull(socket, pong)
	same(t, "its pong", fmt.Sprintf("%q %v", pong, err), `"\x8a\x02hi" <nil>`)

	status, _ = p.begin(events, webSocketHeaders)
	same(t, "a WebSocket beyond the limit", fmt.Sprint(status), "429")
	status, _ = request(t, "GET", download, "")
	same(t, "a download beyond the limit", fmt.Sprint(status), "429")
}
