package clients

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const javaScriptPage = docs + "frameworks/javascript.md"

func TestFrameworksOfNode(t *testing.T) {
	effort.Gate(t)
	needsJavaScript(t)
	t.Parallel()
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS("testdata/applications")); err != nil {
		t.Fatal(err)
	}
	shell(t, folder, "npm ci --prefer-offline --no-audit --no-fund")
	installed := filepath.Join(folder, "node_modules", "weir-client")
	// The build has a copy of its own, because other tests build in the client's folder.
	shell(t, client, fmt.Sprintf("mkdir %q && cp -r src package.json tsconfig.json %[1]q && node_modules/.bin/tsc --noCheck -p %[1]q", installed))
	t.Run("OpenAI", func(t *testing.T) { testOpenAIGivesUpOnQuota(t, folder) })
	t.Run("Next.js", func(t *testing.T) {
		buildNext(t, folder)
		t.Run("permits", func(t *testing.T) { testNextPermits(t, folder) })
		t.Run("probe", func(t *testing.T) { probeNext(t, folder) })
		t.Run("fails open", func(t *testing.T) { testNextFailsOpen(t, folder) })
	})
	for _, name := range []string{"Express", "Hono"} {
		t.Run(name+" refunds", func(t *testing.T) { newRefundingSite(t).Run(folder, "node", "refunds.js "+name+" HOST 3000").Check() })
	}
	t.Run("fake timers", func(t *testing.T) {
		nodes := threeNodesWith(t, `{version: 1, buckets: {all: {limit: 100, window: 1h}}, routes: {"*": [all]}}`)
		shell(t, folder, "node timers.js node "+nodes)
		shell(t, folder, "node timers.js sinon "+nodes)
	})
	t.Run("mocks", func(t *testing.T) {
		nodes := threeNodesWith(t, `{version: 1, routes: {"*": []}}`)
		shell(t, folder, "node mocks.js msw "+nodes)
		shell(t, folder, "node mocks.js nock "+nodes)
	})
	t.Run("two hooks", func(t *testing.T) { testTwoHooksUnderStarterPolicy(t, folder) })
	t.Run("probe", func(t *testing.T) { probeOnNode(t, folder) })
	t.Run("probe sockets", func(t *testing.T) { probeSockets(t, folder) })
	t.Run("other frameworks", func(t *testing.T) { testOtherFrameworks(t, folder) })
}

// threeNodesWith starts a cluster, and returns the value of LIMITER_NODES.
func threeNodesWith(t *testing.T, rules string) string {
	return "http://" + strings.Join(nodetest.Start(t, 3, nodetest.ParsePolicy(t, rules), testclock.New()).Addresses(), ",http://")
}

// testOtherFrameworks runs frameworks.js, which tests the manual's lines for JavaScript.
func testOtherFrameworks(t *testing.T, folder string) {
	const additions = `
  two: {limit: 2, window: 1h, refund_on: [404]}
  monthly: {limit: 2, period: month, key: [params.org]}
  signins: {limit: 1, window: 1h, refund_on: [handler]}
  tools: {limit: 3, window: 1h, refund_on: [5xx]}
  running: {limit: 1, hold: 1h}
  visitors: {limit: 3, window: 1h}
routes:
  ANY /:framework/login: [two]
  GET /orgs/:org/search: [monthly]
  GET /signin: [signins]
  POST /graphql/login: [bad_logins]
  POST /tools/search: [tools]
  POST /work: [running]
  GET /visitors: [visitors]
  "*": []`
	rules := nodetest.Block(t, docs+"recipes/login.md", "penalties")
	nodes := threeNodesWith(t, strings.Replace(rules, "\nroutes:", additions, 1))
	shell(t, folder, fmt.Sprintf("node frameworks.js %s %q", nodes, absolute(t, "../..")))
}

// testTwoHooksUnderStarterPolicy adds the manual's route for Fastify's second hook to the policy of weir policy init.
func testTwoHooksUnderStarterPolicy(t *testing.T, folder string) {
	route := regexp.MustCompile(`GET /visitors: \[.*?\]`).FindString(nodetest.ReadFile(t, javaScriptPage))
	edits := strings.NewReplacer(
		"\nroutes:", "  visitors: {limit: 6000, window: 1m}\nroutes:\n  "+route,
		"# global: {limit: 50,", "global: {limit: 10,",
	)
	nodes := threeNodesWith(t, edits.Replace(nodetest.ReadFile(t, "../../cli/starter.yaml")))
	shell(t, folder, fmt.Sprintf("node two-hooks.js %s %q", nodes, absolute(t, "../..")))
}

// testOpenAIGivesUpOnQuota checks that the SDK reports the refusal of the example's monthly budget.
func testOpenAIGivesUpOnQuota(t *testing.T, folder string) {
	net := nodetest.NewLoopback(t)
	nodetest.Run(t, nil, net.Flags(1, "--policy", "../../examples/openai.yaml")...).AwaitReady()
	node := nodetest.NewClient(t, net.At(1, 8080))
	node.Decide(`{"action": "charge", "buckets": ["spend"], "params": {"org": "acme"}, "costs": {"cents": 10000}}`)
	refusal := node.Decide(`{"route": "POST /v1/responses", "params": {"org": "acme", "model": "mini"}, "costs": {"tokens": 1, "cents": 1}}`)
	putFile(t, filepath.Join(folder, "refusal.json"), refusal)
	same(t, "the SDK", shell(t, folder, "node openai.js"), "429 spend after 1 call\n")
}

// nextPreamble has the names that the manual's route handler and server action use.
const nextPreamble = `import { headers } from "next/headers";
import { redirect } from "next/navigation";
import { Client, RefusedError } from "weir-client";
const weir = new Client({ nodes: (process.env.LIMITER_NODES ?? "http://127.0.0.1:8080").split(","), whenAway: "throw", timeout: 60_000 });
const accountOf = (request) => request.text();
const sendCode = (request) => ({ status: Number(request.nextUrl.searchParams.get("status")), body: {} });
const checkPassword = (password) => password === "right";
`

// buildNext builds an application with the lines of the manual.
func buildNext(t *testing.T, folder string) {
	block := func(name string) string { return nodetest.Block(t, javaScriptPage, name) }
	edits := strings.NewReplacer("static/", "static/|own/", "whenAway:", "timeout: Number(process.env.LIMITER_TIMEOUT ?? 1000), whenAway:")
	putFile(t, filepath.Join(folder, "middleware.js"), edits.Replace(block("next-middleware")))
	handlers := filepath.Join(folder, "app", "[kind]", "[id]", "route.js")
	putFile(t, handlers, nextPreamble+nodetest.ReadFile(t, handlers)+block("next-handler"))
	putFile(t, filepath.Join(folder, "app", "actions.js"), block("next-action")+nextPreamble)
	shell(t, folder, "NEXT_TELEMETRY_DISABLED=1 node_modules/.bin/next build")
}

// startNext serves that application, and returns its URL.
func startNext(t *testing.T, folder, nodes string, env ...string) string {
	host := nodetest.NewLoopback(t).Host(1)
	next := exec.Command("node", "node_modules/next/dist/bin/next", "start", "--hostname", host, "--port", "3000")
	next.Dir = folder
	next.Env = append(os.Environ(), "NEXT_TELEMETRY_DISABLED=1", "LIMITER_NODES="+nodes)
	next.Env = append(next.Env, env...)
	beside(t, next)
	site := "http://" + host + ":3000"
	awaitServer(t, site+"/busy/1")
	return site
}

func testNextPermits(t *testing.T, folder string) {
	site := startNext(t, folder, threeNodesWith(t, `version: 1
buckets:
  once: {limit: 1, window: 1h, refund_on: [404]}
  bad_logins: {limit: 2, window: 1h, key: [ip64], refund_on: [handler]}
routes: {"POST /own/:id": [once], "POST /actions/login": [bad_logins], "*": []}
`))
	for _, step := range [][3]string{{"ann", "404", "404"}, {"ann", "200", "200"}, {"ann", "200", "429"}, {"bob", "200", "200"}} {
		status, _ := request(t, "POST", site+"/own/2?status="+step[1], step[0])
		same(t, "the route handler", fmt.Sprint(status), step[2])
	}
	same(t, "the route handler's refusal", cacheControlOf(t, site+"/own/2?status=200 -d ann"), "no-store")
	shell(t, folder, "node next-action.js "+site)
}

// cacheControlOf returns that header of the response to curl with these arguments.
func cacheControlOf(t *testing.T, arguments string) string {
	return shell(t, ".", "curl -s --noproxy '*' -o /dev/null -w '%header{cache-control}' "+arguments)
}

// testNextFailsOpen runs the middleware of the manual in the edge runtime.
func testNextFailsOpen(t *testing.T, folder string) {
	net := nodetest.NewLoopback(t)
	node := nodetest.Run(t, nil, net.Flags(1, "--policy", tempFile(t, "limits.yaml", yearlyPolicy))...)
	node.AwaitReady()
	site := startNext(t, folder, "http://"+net.At(1, 8080))
	isRefused := func() bool {
		status, _ := request(t, "GET", site+"/once/1", "")
		return status == http.StatusTooManyRequests
	}
	eventually(t, "Next.js refuses", isRefused)
	eventually(t, "its refusal is not cached", func() bool { return cacheControlOf(t, site+"/once/1") == "no-store" })
	node.Cmd.Process.Signal(syscall.SIGSTOP)
	defer node.Cmd.Process.Signal(syscall.SIGCONT)
	eventually(t, "the node has stopped", func() bool { return !isRefused() })
	for range 5 {
		status, body := request(t, "GET", site+"/once/1", "")
		same(t, "while the node hangs", fmt.Sprint(status, " ", body), "200 served")
	}
	node.Cmd.Process.Signal(syscall.SIGCONT)
	eventually(t, "Next.js refuses again", isRefused)
}
