package memory

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

func TestWaitersOfOneCallerLeaveTheProxyToOthers(t *testing.T) {
	const policy = `{version: 1, buckets: {slots: {limit: 2, hold: 5m, wait: 4m}}, routes: {"*": [slots]}}`
	s := startSite(t, 256, policy)
	gather(t, s.address, 2000, sendOnly(head("/stream", cookies)))
	s.expectService()

	// Another visitor can still wait: its third request is served once it ends one of two streams.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(s.net.Host(101))}}
	transport := &http.Transport{DialContext: dialer.DialContext}
	defer transport.CloseIdleConnections()
	get := func(ctx context.Context, path string) *http.Response {
		r, err := http.NewRequestWithContext(ctx, "GET", "http://"+s.address+path, nil)
		must(t, err)
		resp, err := transport.RoundTrip(r)
		must(t, err)
		t.Cleanup(func() { resp.Body.Close() })
		same(t, "status of "+path, resp.StatusCode, http.StatusOK)
		return resp
	}
	first, end := context.WithCancel(t.Context())
	defer end()
	get(first, "/stream")
	get(t.Context(), "/stream")
	time.AfterFunc(time.Second, end)
	io.Copy(io.Discard, get(t.Context(), "/").Body)
}
