package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const client = "../../clients/js"

// The tests of the client run against three nodes, of which the last test kills one.
func TestJavaScriptClientPassesItsTests(t *testing.T) {
	needs(t, "curl", "openssl")
	t.Parallel()
	needsJavaScript(t)
	npm(t, nil, "run", "pretest")
	t.Run("gateway", testJavaScriptGateway)
	// Each subtest ends its nodes, which would take CPU time even while idle.
	t.Run("policy", func(t *testing.T) {
		f, env := startForJavaScript(t, 3, client+"/test/policy.yaml")
		npm(t, env, "run", "test:policy")
		testJavaScriptWorkers(t, f, env)
	})
	t.Run("middleware", func(t *testing.T) {
		_, env := startForJavaScript(t, 1, javaScriptScenarioPolicy(t))
		npm(t, env, "run", "test:middleware")
	})
	t.Run("waiting", func(t *testing.T) {
		folder := t.TempDir()
		for _, name := range []string{"default.yaml", "shop.yaml"} {
			putFile(t, filepath.Join(folder, name), nodetest.ReadFile(t, client+"/test/waiting.yaml"))
		}
		_, env := startForJavaScript(t, 1, folder)
		npm(t, env, "run", "test:waiting")
	})
	t.Run("quickstart", func(t *testing.T) {
		_, env := startForJavaScript(t, 1, "../../examples/limits.yaml")
		npm(t, env, "run", "test:quickstart")
	})
	t.Run("built-in policy", func(t *testing.T) {
		f, env := startForJavaScript(t, 3, "../../policy/file/default.yaml")
		env = append(env, "WEIR_KILL="+strconv.Itoa(f.Shown[2].Cmd.Process.Pid))
		npm(t, env, "test", "--ignore-scripts") // pretest has already run
		npm(t, env, "run", "test:kill")
	})
}

// The lock file holds the frameworks still. This test gives a copy of the client their latest releases.
func TestJavaScriptMiddlewareWorksWithNewestFrameworks(t *testing.T) {
	effort.Repetition(t)
	needsJavaScript(t)
	t.Parallel()
	folder := copyJavaScriptClient(t)
	install := []string{"install", "--ignore-scripts", "--no-audit", "--no-fund", "--save-dev"}
	for _, name := range []string{
		"express", "express-ws", "hono", "@hono/node-server", "fastify", "koa", "ws", "socket.io", "socket.io-client",
		"express-rate-limit", "@fastify/rate-limit", "@nestjs/common", "@nestjs/core", "@nestjs/throttler", "rate-limiter-flexible",
	} {
		install = append(install, name+"@latest")
	}
	npmIn(t, folder, nil, install...)
	testJavaScriptMiddleware(t, folder, "express", "stores")
}

// The client's tests import Hono 5. This test compiles and runs a copy of them with Hono 4.
func TestJavaScriptMiddlewareWorksWithHono4(t *testing.T) {
	effort.Gate(t)
	needsJavaScript(t)
	t.Parallel()
	folder := copyJavaScriptClient(t)
	shell(t, client, fmt.Sprintf("cp -a node_modules %q", folder))
	shell(t, folder, "rm -r node_modules/hono && mv node_modules/hono4 node_modules/hono")
	testJavaScriptMiddleware(t, folder, "choice", "forwarded", "middleware-habits", "permit", "protection")
}

// copyJavaScriptClient copies the client with the files that its tests read, and returns its folder.
func copyJavaScriptClient(t *testing.T) string {
	root := t.TempDir()
	shell(t, "../..", fmt.Sprintf("git ls-files -z clients/js clients/*.json docs | xargs -0 cp --parents -t %q", root))
	return filepath.Join(root, "clients/js")
}

// testJavaScriptMiddleware builds a copy of the client, and runs the tests of its middleware and those of further files.
func testJavaScriptMiddleware(t *testing.T, folder string, further ...string) {
	npmIn(t, folder, nil, "run", "pretest")
	t.Run("middleware", func(t *testing.T) {
		_, env := startForJavaScript(t, 1, javaScriptScenarioPolicy(t))
		npmIn(t, folder, env, "run", "test:middleware")
	})
	t.Run("policy", func(t *testing.T) {
		_, env := startForJavaScript(t, 3, client+"/test/policy.yaml")
		npmIn(t, folder, env, "run", "test:policy")
	})
	t.Run("built-in policy", func(t *testing.T) {
		_, env := startForJavaScript(t, 3, "../../policy/file/default.yaml")
		run := []string{"run", "test:files", "--"}
		for _, name := range append(further, "hono", "middleware", "routers", "existing-apps", "slots", "slot-endings") {
			run = append(run, "build/"+name+".test.js")
		}
		npmIn(t, folder, env, run...)
	})
}

// npm runs npm in the client's directory, with these variables added to the environment.
func npm(t *testing.T, env []string, args ...string) {
	t.Helper()
	npmIn(t, client, env, args...)
}

func npmIn(t *testing.T, folder string, env []string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute) // only to end a hang
	defer cancel()
	cmd := exec.CommandContext(ctx, "npm", args...)
	cmd.Dir = folder
	// The tests stay on loopback, and each process would spend 0.1 s on parsing the machine's certificates.
	cmd.Env = append(cmd.Environ(), "NODE_EXTRA_CA_CERTS=")
	cmd.Env = append(cmd.Env, env...)
	cmd.WaitDelay = 10 * time.Second // for the children of npm
	out, err := cmd.CombinedOutput()
	if err != nil {
		first := regexp.MustCompile(`not ok .*|✖ .*|.*error TS.*`).Find(out)
		t.Fatalf("npm %s: %v: %s\n%s", strings.Join(args, " "), err, first, out)
	}
	skipped := regexp.MustCompile(`(?m)^(#|ℹ) skipped [1-9]`).Match(out)
	if skipped && effort.Gating() { // scripts/test sees only the skips of Go's tests
		t.Run("skipped", func(t *testing.T) { t.Skipf("npm %s has skipped a test\n%s", strings.Join(args, " "), out) })
	}
}

// startForJavaScript starts a cluster, and returns the variables by which the client's tests find it.
func startForJavaScript(t *testing.T, size int, policy string) (f *fleet, env []string) {
	f = newFleet(t, size, "--policy", policy)
	var nodes []int
	var urls []string
	for i := 1; i <= size; i++ {
		nodes, urls = append(nodes, i), append(urls, "http://"+f.Net.At(i, 8080))
	}
	f.AwaitAgreement(size, nodes...)
	return f, []string{"LIMITER_NODES=" + strings.Join(urls, ",")}
}

// javaScriptScenarioPolicy returns a file with the policy of the scenarios for middleware.
func javaScriptScenarioPolicy(t *testing.T) string {
	var scenarios struct {
		Middleware struct{ Policy json.RawMessage }
	}
	if err := json.Unmarshal([]byte(nodetest.ReadFile(t, client+"/../scenarios.json")), &scenarios); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "policy.yaml")
	putFile(t, file, string(scenarios.Middleware.Policy))
	return file
}

// testJavaScriptWorkers checks that four processes admit exactly their stores' limit together,
// while a node restarts.
func testJavaScriptWorkers(t *testing.T, f *fleet, env []string) {
	api := exec.Command("node", client+"/build/workers.js")
	api.Env, api.Stderr = append(api.Environ(), env...), t.Output()
	in, inErr := api.StdinPipe()
	out, outErr := api.StdoutPipe()
	if err := errors.Join(inErr, outErr, api.Start()); err != nil {
		t.Fatal(err)
	}
	defer api.Wait()
	defer in.Close()
	var port string
	if _, err := fmt.Fscan(out, &port); err != nil {
		t.Fatal(err)
	}

	var mu sync.Mutex
	got := make(map[string]int)
	callDuring := func(event func()) {
		var callers sync.WaitGroup
		defer callers.Wait()
		for _, path := range slices.Repeat([]string{"/express", "/fastify"}, 4) {
			callers.Go(func() {
				for range 20 {
					status, _ := f.Get("127.0.0.1:" + port + path)
					mu.Lock()
					got[fmt.Sprint(path, " ", status)]++
					mu.Unlock()
					time.Sleep(10 * time.Millisecond) // spreads the calls over the event
				}
			})
		}
		event()
	}
	callDuring(func() {})
	callDuring(func() { f.Leave(2) })
	callDuring(func() { f.Start(2) })
	want := map[string]int{"/express 200": 200, "/express 429": 40, "/fastify 200": 200, "/fastify 429": 40}
	if !maps.Equal(got, want) {
		t.Errorf("responses: %v, want %v", got, want)
	}
}
