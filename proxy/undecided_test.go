package proxy

import (
	"io"
	"net/http"
	"strings"
	"testing"

	weir "weir/clients/go"
)

func TestPathWithoutARouteCountsAsUnanswered(t *testing.T) {
	t.Parallel()
	echoMethod := func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Method) }
	s := startSite(t, strings.Replace(strict, `"*"`, "GET /a", 1), serve(t, echoMethod))
	_, method := s.open("OPTIONS /b", preflight...).answer()
	same(t, "a preflight", method, "OPTIONS")
	same(t, "by the fallback limit of 3", s.tally(4, head("GET /b")), "map[200:2 429:2]")
	same(t, "by the policy", s.tally(4, head("GET /a")), "map[200:2 429:2]")
	same(t, "the log", s.remedies(), `add "*" to its routes`)
}

func TestOnlyRejectionsThatNoVisitorCausesCountAsUnanswered(t *testing.T) {
	t.Parallel()
	const problem, page = "application/problem+json", "text/html"
	const away, failed = "map[200:3 429:1]", "map[500:4]"
	for _, c := range []struct {
		status                    int
		contentType, want, remedy string
	}{
		{401, problem, away, "check that all nodes accept --token-file"},
		{403, problem, away, "check that all nodes accept --token-file"},
		{401, page, away, "check that all nodes accept --token-file"},
		{404, page, away, "give the addresses of the nodes' --http"},
		{403, page, failed, "check the policy and --nodes"},
		{400, problem, failed, "check the policy and --nodes"},
		{413, problem, failed, "check the policy and --nodes"},
	} {
		node := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", c.contentType)
			w.WriteHeader(c.status)
			io.WriteString(w, `{"detail":"no"}`)
		})
		client, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Closed, Timeout: forever})
		must(t, err)
		defer client.Close()
		s := startSite(t, generous, serve(t, ok), func(config *Config) { config.Limits = client })
		same(t, http.StatusText(c.status)+" as "+c.contentType, s.tally(4, head("GET /"))+s.remedies(), c.want+c.remedy)
	}
}

func TestNoOddRequestCountsAsUnanswered(t *testing.T) {
	t.Parallel()
	s := startSite(t, strings.Replace(strict, "limit: 2", "limit: 1", 1), serve(t, ok))
	same(t, "the only request", s.status("GET /"), 200)
	for line, want := range map[string]int{
		"OPTIONS *": 429, "BREW /": 429, "get /": 429, "GET http://a": 429, "GET http://a?b": 429, "GET //": 429, "GET /../..": 429,
		"GET /%00": 400, "GET /" + strings.Repeat("a/", 4000): 429,
	} {
		same(t, line[:min(len(line), 20)], s.status(line), want)
	}
	same(t, "the log", s.remedies(), "")
}
