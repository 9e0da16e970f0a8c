package upgrade

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"weir/tests/kit/nodetest"
)

// switchProxies checks that the proxies of two versions go on with each other's snapshot.
func switchProxies(t *testing.T, old, current version) {
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	policy := tempFile(t, "limits.yaml", `{version: 1, buckets: {all: {limit: 3, window: 365d}}, routes: {"*": [all]}}`)
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	var statuses []int
	for _, v := range []version{old, current, old, current} {
		p := nodetest.RunLine(t, nil, v.binary, "proxy", "--policy", policy, "--snapshot", snapshot, "--to", app.URL,
			"--trusted-hops", "0", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0")
		p.AwaitReady()
		address := regexp.MustCompile(` listen=(\S+)`).FindStringSubmatch(p.Stdout.String())[1]
		status, _ := nodetest.Get(t, "http://"+address)
		statuses = append(statuses, status)
		p.Cmd.Process.Signal(syscall.SIGTERM)
		same(t, "exit status of "+v.name, fmt.Sprint(p.Wait()), "0")
	}
	same(t, "statuses", fmt.Sprint(statuses), "[200 200 200 429]")
}
