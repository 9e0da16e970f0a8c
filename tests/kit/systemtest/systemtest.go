// Package systemtest has the helpers that the tests of real processes share. Its paths are relative to a folder in tests/.
package systemtest

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// Main runs the tests of a package, like [nodetest.Main]. All are long, so -short runs none.
func Main(m *testing.M) { nodetest.Main(suite(func() int { return Run(m) })) }

// MainWithQuickTests is Main for a package whose long tests ask effort themselves.
func MainWithQuickTests(m *testing.M) {
	nodetest.Main(suite(func() int {
		prepare()
		return m.Run()
	}))
}

type suite func() int

func (s suite) Run() int { return s() }

// Run is the part of [Main] that does not look for goroutines which are left.
func Run(m *testing.M) int {
	prepare()
	if testing.Short() {
		fmt.Println("-short leaves out all tests of real processes")
		return 0
	}
	return m.Run()
}

// prepare keeps go test from caching the result, which also depends on the sources of weir's binary and on the installed programs.
func prepare() {
	flag.Set("test.parallel", "8") // their nodes are processes of their own
	flag.Parse()
	if !testing.Short() {
		flag.Set("test.testlogfile", "") // go test caches nothing without this list of the files that were read
	}
}

// Docs is the folder of the manual.
const Docs = "../../docs/"

// Eventually waits until the condition holds. It polls slowly, because each call costs a busy
// process time.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	nodetest.Eventually(t, what, func() bool {
		holds := condition()
		if !holds {
			time.Sleep(50 * time.Millisecond)
		}
		return holds
	})
}

// Same fails the test if the texts differ.
func Same(t *testing.T, what, got, want string) {
	t.Helper()
	nodetest.Same(t, what, got, want)
}

// AwaitServer waits until a URL answers with 200.
func AwaitServer(t *testing.T, url string) {
	t.Helper()
	Eventually(t, url+" answers", func() bool {
		status, _ := nodetest.Get(t, url)
		return status == http.StatusOK
	})
}

// ServeHandler serves until the test ends, and returns the URL.
func ServeHandler(t *testing.T, handler http.Handler) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// TempFile writes a file into a new directory, and returns its path.
func TempFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Request returns the status and the body of the response. It ends the test if there is none.
func Request(t *testing.T, method, url, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	return nodetest.ReadAnswer(resp, nil)
}

// TokensOfTests returns a file with the token that may decide.
func TokensOfTests(t *testing.T) string {
	t.Helper()
	return TempFile(t, "tokens", "decide "+nodetest.DecideToken+"\n")
}

// YearlyPolicy has limits of which no unit drains during a test.
const YearlyPolicy = `version: 1
ratelimit_headers: draft-06
buckets:
  "busy::id": {limit: 50000, window: 365d, exempt_from_global: true}
  "once::id": {limit: 1, window: 365d, exempt_from_global: true}
routes:
  GET /busy/:id: ["busy::id"]
  GET /once/:id: ["once::id"]
`
