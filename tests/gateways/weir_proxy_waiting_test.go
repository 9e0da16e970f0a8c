package gateways

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// A pairedApp answers its requests in pairs, so two must be under way at once. It notes the most that were.
type pairedApp struct {
	partner chan struct{}

	mu            sync.Mutex
	running, most int
}

func (a *pairedApp) count(change int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running += change
	a.most = max(a.most, a.running)
}

func (a *pairedApp) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	a.count(1)
	defer a.count(-1)
	select {
	case a.partner <- struct{}{}:
	case <-a.partner:
	case <-r.Context().Done():
	}
	time.Sleep(100 * time.Millisecond) // A third request would overlap with the pair.
}

func TestEightRequestsPassTwoSlotsOfTheProxy(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	policy := strings.Replace(nodetest.Block(t, docs+"proxy.md", "waiting"), "wait: 1m", "wait: 4m", 1)
	app := &pairedApp{partner: make(chan struct{})}
	server := httptest.NewServer(app)
	t.Cleanup(server.Close)
	line := "weir proxy --to http://127.0.0.1:3000 --trusted-hops 0 --policy limits.yaml"
	url := "http://" + startWeirProxy(t, line, policy, server.Listener.Addr().String()) + "/shop.git/git-upload-pack"
	statuses := make([]int, 8)
	var visitors sync.WaitGroup
	for i := range statuses {
		visitors.Go(func() { statuses[i], _ = request(t, "POST", url, "want") })
	}
	visitors.Wait()
	same(t, "statuses", fmt.Sprint(statuses), "[200 200 200 200 200 200 200 200]")
	app.mu.Lock()
	defer app.mu.Unlock()
	same(t, "the most requests at once", fmt.Sprint(app.most), "2")
}
