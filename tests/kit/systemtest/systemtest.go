// Package systemtest has the helpers that tests/system and tests/libraries share. Its paths are relative to these folders.
package systemtest

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// Run runs the tests of a package, for its TestMain. All are long, so -short runs none.
//
// It keeps go test from caching the result, which also depends on the sources of weir's binary and on the installed programs.
func Run(m *testing.M) int {
	flag.Set("test.parallel", "8") // their nodes are processes of their own
	flag.Parse()
	if testing.Short() {
		fmt.Println("-short leaves out all tests of real processes")
		return 0
	}
	flag.Set("test.testlogfile", "") // go test caches nothing without this list of the files that were read
	return m.Run()
}

// Docs is the folder of the manual.
const Docs = "../../docs/"

// Needs skips the test if one of the programs is not installed. scripts/tools installs them.
func Needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s, which is not installed", program)
		}
	}
}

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
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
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
