package clients

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestServletFilterWarnsOnceOfAProxy(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "javac", "mvn")
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[]}`)
	}))
	defer node.Close()
	const file = "../../clients/forwarded.json"
	cases := nodetest.Parse[map[string]any](t, nodetest.ReadFile(t, file))["cases"].([]any)
	args := slices.Concat(quickJVM, []string{"-cp", compileServlet(t, "Forwarded.java"), "example.Forwarded", file, node.URL})
	same(t, "wrong cases", strings.TrimSpace(outputIn(t, ".", "java", args...)), fmt.Sprint(len(cases), " cases"))
}

// Tomcat's valve takes the visitor's address out of X-Forwarded-For, so only another proxy's X-Real-IP remains.
func TestServletFilterKnowsWhenTomcatTrustsTheProxy(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "javac", "mvn")
	t.Parallel()
	api, log := startServlet(t, newFilterProxy(t, servletPolicy).URL)
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	request, err := http.NewRequestWithContext(t.Context(), "GET", string(api)+"/finish", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header = http.Header{"X-Forwarded-For": {"10.0.0.5, 10.0.0.2"}, "X-Real-Ip": {"10.0.0.2"}}
	status, _ := nodetest.ReadAnswer(transport.RoundTrip(request))
	same(t, "status", fmt.Sprint(status), "200")

	const warning = "if a proxy is in front"
	api.statuses(t, "GET /one/broken")
	eventually(t, "the log has a later line", func() bool { return strings.Contains(log.String(), "broken on purpose") })
	if strings.Contains(log.String(), warning) {
		t.Fatalf("a trusted proxy has caused a warning:\n%s", log)
	}
	same(t, "a header that the valve ignores", api.statuses(t, "GET /finish X-Real-IP:203.0.113.7"), "200")
	eventually(t, "the filter warns", func() bool { return strings.Contains(log.String(), warning) })
}
