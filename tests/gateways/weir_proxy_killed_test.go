package gateways

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// The slots would last for a day, so only the end of their leases can free them.
func TestSlotsOfAKilledProxyReturnToTheOther(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	const policy = `{version: 1, buckets: {shared: {limit: 4, hold: 1d, key: []}}, routes: {"*": [shared]}}`
	cluster := nodetest.Start(t, 1, nodetest.ParsePolicy(t, policy), nil)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/endless" {
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	}))
	t.Cleanup(app.Close)
	line := "weir proxy --to http://127.0.0.1:3000 --trusted-hops 0 --when-away closed --nodes " + cluster.Next()
	address := nodetest.NewLoopback(t).At(1, 8000)
	victim := runWeirProxy(t, line, "", app.Listener.Addr().String(), address)
	other := "http://" + startWeirProxy(t, line, "", app.Listener.Addr().String())

	// takeSlot reports whether a request is served. It then goes on until the test ends.
	takeSlot := func(proxy string) bool {
		resp, err := http.Get(proxy + "/endless")
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != http.StatusOK {
			resp.Body.Close()
			return false
		}
		t.Cleanup(func() { resp.Body.Close() })
		return true
	}
	takeAllSlots := func(proxy string) {
		for i := range 4 {
			nodetest.Eventually(t, fmt.Sprint(proxy, " has slot ", i+1), func() bool { return takeSlot(proxy) })
		}
	}
	takeAllSlots("http://" + address)
	nodetest.Eventually(t, "the other proxy refuses", func() bool {
		status, _ := request(t, "GET", other, "")
		return status == http.StatusTooManyRequests
	})

	victim.Cmd.Process.Kill()
	victim.Wait()
	takeAllSlots(other)
}
