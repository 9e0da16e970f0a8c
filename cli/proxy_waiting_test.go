package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

func TestRequestWaitsInTheProxyOfANamespace(t *testing.T) {
	t.Parallel()
	const rules = `{version: 1, buckets: {slots: {limit: 1, hold: 1h, wait: 1h}}, routes: {"*": [slots]}}`
	folder := t.TempDir()
	for name, text := range map[string]string{"default.yaml": "version: 1", "shop.yaml": rules} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const free = "127.0.0.1:0"
	n, _ := open(t, func(*daemon.Config) {}, "--policy", folder, "--http", free, "--admin", free, "--gossip", free, "--rpc", free)
	mayEnd := make(chan struct{})
	application := startApplication(t, func(http.ResponseWriter, *http.Request) { <-mayEnd })
	p := startProxy(t, nil, application, "--when-away", "closed", "--nodes", "http://"+n.Self().HTTP+"/ns/shop")

	var visitors sync.WaitGroup
	defer visitors.Wait()
	defer close(mayEnd)
	for range 2 {
		visitors.Go(func() { same(t, "status", p.statuses(1, "/"), "200") })
	}
	nodetest.Eventually(t, "one request waits", func() bool {
		_, metrics := nodetest.Get(t, "http://"+n.Self().Admin+"/metrics")
		return strings.Contains(metrics, "\n"+`weir_waits_total{bucket="shop/slots"} 1`+"\n")
	})
}
