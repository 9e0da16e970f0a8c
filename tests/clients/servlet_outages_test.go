package clients

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// testdata/servlet/Outages.java runs the steps. Each call to a hung node is a wait.
func TestServletFilterSurvivesOutages(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "javac", "mvn")
	t.Parallel()
	const open = "nodes hung; take 3; "
	scenarios := []scenario{
		{"three requests wait", "nodes hung hung hung; take 3; take 20", "9 0"},
		{"other failures hide no timeout", "nodes unready hung dead; take 3; take 20", "9 0"},
		{"one request asks every five seconds", open + "sleep 4999; take 5; sleep 1; take 5; sleep 5000; together 8", "3 0 1 1"},
		{"only timeouts count", "nodes dead unready broken; take 10", "30"},
		{"concurrent requests count as one", "nodes hung; together 8; take 5", "8 2"},
		{"timeouts count only in a row", "nodes hung; take 2; nodes well; take 1; nodes hung; take 5", "2 1 3"},
		{"a decision ends the pause", open + "nodes well; take 5; sleep 5000; take 5", "3 0 5"},
		{"a rejection ends the pause", open + "nodes rejecting; sleep 5000; take 5", "3 5"},
		{"an answered refund ends the pause", open + "nodes well; refund 1; take 5", "3 1 5"},
		{"releases and refunds always ask", open + "release 2; refund 2", "3 2 2"},

		{"a refund passes a stopped node", "nodes dead well well; refund 1", "2"},
		{"a refund passes a starting node", "nodes unready dead well; refund 1", "3"},
		{"a refund passes a node that lacks its namespace", "nodes lacking well; refund 1", "2"},
		{"a refund tries each node once", "nodes dead dead dead; refund 1", "3"},
		{"a hung node may have got the refund", "nodes hung well; refund 1", "1"},
		{"a broken connection may have carried it", "nodes broken well; refund 1", "1"},
		{"a proxy may have passed it on", "nodes proxy well; refund 1", "1"},
	}
	runScenarios(t, "Outages", scenarios)
}

// A scenario is an argument of a program in testdata/servlet, with the line that the program must print for it.
type scenario struct{ name, steps, want string }

// runScenarios runs the program of that class beside nodes that fail in various ways.
func runScenarios(t *testing.T, class string, scenarios []scenario) {
	args := slices.Concat(quickJVM, failingNodes(t), []string{"-cp", compileServlet(t, class+".java"), "example." + class})
	for _, s := range scenarios {
		args = append(args, s.steps)
	}
	java := exec.CommandContext(t.Context(), "java", args...)
	java.Stderr = new(nodetest.Output)
	out, err := java.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, java.Stderr)
	}
	lines := splitLines(string(out))
	for i, s := range scenarios {
		same(t, s.name, lines[i], s.want)
	}
}

// failingNodes starts a server for each kind of node, and returns their URLs as Java's system properties.
func failingNodes(t *testing.T) []string {
	reply := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
	}
	properties := []string{"-Ddead=http://" + nodetest.NewLoopback(t).At(1, 8080)}
	for kind, handler := range map[string]http.HandlerFunc{
		"well":      reply(200, `{"allowed":true}`),
		"degraded":  reply(200, `{"allowed":true,"degraded":true}`),
		"rejecting": reply(400, `{"field":"receipts"}`),
		"unready":   reply(503, `{"detail":"this node is not ready to decide"}`),
		"lacking":   reply(503, `{"detail":"any text","field":"namespace"}`),
		"proxy":     reply(503, `{"detail":null}`),
		"broken":    func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"hung": func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		},
	} {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		properties = append(properties, "-D"+kind+"="+server.URL)
	}
	return properties
}
