package cli

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"weir/tests/kit/nodetest"
)

func TestReadySaysWhyNodeIsNotReady(t *testing.T) {
	ready := "http://" + nodetest.Start(t, 1, nodetest.DefaultPolicy(t), nil).Nodes[0].Self().HTTP
	expect(t, exitOK, "", "", "ready", "--http", ready)

	joining := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
		w.Write([]byte(`{"title":"Service Unavailable","status":503,"detail":"sees 1 of 2 expected members"}`))
	}))
	defer joining.Close()
	expect(t, exitUsage, "", "weir: "+joining.URL+": HTTP 503: sees 1 of 2 expected members\n", "ready", "--http", joining.URL)
}
