package clients

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestPythonFrameworksWithstandProbe(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	python := findPython(t)
	const gunicorn = "-B -m gunicorn --bind HOST:3000 probed:"
	const uvicorn = "-B -m uvicorn --host HOST --port 3000 --forwarded-allow-ips 127.0.0.0/8 --factory "
	for name, arguments := range map[string]string{
		"WSGI":          gunicorn + "with_flask(False)",
		"Flask":         gunicorn + "with_flask(True)",
		"Django":        gunicorn + "with_django(False)",
		"DRF":           gunicorn + "with_django(True)",
		"Flask-Limiter": gunicorn + "with_flask_limiter()",
		"ASGI":          uvicorn + "refunds:with_fastapi",
		"FastAPI":       uvicorn + "refunds:with_dependency",
		"slowapi":       uvicorn + "probed:with_slowapi",
	} {
		t.Run(name, func(t *testing.T) {
			site := &refundingSite{T: t, Nodes: nodetest.Start(t, 1, nodetest.ParsePolicy(t, probedPolicy), testclock.New())}
			site.Run("testdata/applications", python, arguments)
			probeBehindProxy(t, "http://"+site.Address, "GET /runs", "POST /login?status=401")
		})
	}
}

// probeOnNode probes the applications of probed.js, whose packages are installed in the folder.
func probeOnNode(t *testing.T, folder string) {
	list := nodetest.NewLoopback(t).Host(1)
	node := exec.Command("node", "probed.js", list, absolute(t, "../.."))
	node.Dir = folder
	node.Env = append(os.Environ(), "LIMITER_NODES="+startProbedNode(t))
	beside(t, node)
	awaitServer(t, "http://"+list+":3000")
	_, body := request(t, "GET", "http://"+list+":3000", "")
	for name, site := range nodetest.Parse[map[string]string](t, body) {
		t.Run(name, func(t *testing.T) {
			if name == "tRPC" || name == "Passport" { // they have only a login
				probeBehindProxy(t, site, "POST /login", "POST /login")
				return
			}
			probeBehindProxy(t, site, "GET /runs", "POST /login")
		})
	}
}

// probeSockets probes the handshakes of the manual's lines for ws and Socket.IO. The folder has the client installed.
func probeSockets(t *testing.T, folder string) {
	const main = `
import { createServer } from "node:http";
const server = createServer((req, res) => res.writeHead(req.url === "/ready" ? 200 : 404).end());
// Socket.IO would hang up on other paths, and the probe would list those spellings as not examined.
if (process.argv[2] === "withSocketIO")
  server.on("upgrade", (req, socket) => req.url.startsWith("/socket.io/") || socket.on("error", () => {}).end("HTTP/1.1 404 Not Found\r\n\r\n"));
({ withWs, withSocketIO })[process.argv[2]](server.listen(3000, process.argv[3]));
`
	recipe := nodetest.Block(t, javaScriptPage, "sockets.ts")
	folder = filepath.Join(folder, "sockets")
	tools := absolute(t, client+"/node_modules")
	shell(t, ".", fmt.Sprintf("mkdir -p %q/node_modules && ln -s %q/ws %[2]q/socket.io %[1]q/node_modules", folder, tools))
	putFile(t, filepath.Join(folder, "sockets.ts"), strings.Replace(recipe, "whenAway:", "timeout: 60_000, whenAway:", 1)+main)
	putFile(t, filepath.Join(folder, "tsconfig.json"), `{"compilerOptions": {"module": "nodenext", "noCheck": true, "noResolve": true}}`)
	shell(t, folder, fmt.Sprintf("%q/.bin/tsc", tools))

	upgrade := []string{"-H", "Connection: Upgrade", "-H", "Upgrade: websocket", "-H", "Sec-WebSocket-Version: 13", "-H", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="}
	for name, c := range map[string]struct {
		function, path string
		flags          []string
	}{
		"ws":                     {"withWs", "/chat", upgrade},
		"Socket.IO":              {"withSocketIO", "/socket.io/?EIO=4&transport=websocket", upgrade},
		"Socket.IO with polling": {"withSocketIO", "/socket.io/?EIO=4&transport=polling", nil},
	} {
		t.Run(name, func(t *testing.T) {
			host := nodetest.NewLoopback(t).Host(1)
			node := exec.Command("node", filepath.Join(folder, "sockets.js"), c.function, host)
			node.Env = append(os.Environ(), "LIMITER_NODES="+startProbedNode(t))
			beside(t, node)
			site := "http://" + host + ":3000"
			awaitServer(t, site+"/ready")
			probeHolds(t, 5, append([]string{site + c.path}, c.flags...)...)
		})
	}
}

func TestEmbeddedNodeWithstandsProbe(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	site := "http://" + startEmbedded(t, `"1m"`, `"100d"`) // so that no unit returns on a slow machine
	eventually(t, "the API answers", func() bool {
		status, _ := nodetest.Get(t, site)
		return status == http.StatusNotFound
	})
	probeHolds(t, 10, site+"/orders")
}

// probeNext probes the middleware and the route handler of [buildNext].
func probeNext(t *testing.T, folder string) {
	site := startNext(t, folder, startProbedNode(t), "LIMITER_TIMEOUT=60000")
	probeBehindProxy(t, site, "GET /one/plain", "GET /one/plain", "POST /own/plain?status=401")
}

func TestServletFilterWithstandsProbe(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	needs(t, "java", "javac", "mvn")
	api, _ := startServlet(t, startProbedNode(t))
	probeBehindProxy(t, string(api), "GET /one/plain", "POST /one/plain")
}
