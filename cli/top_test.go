package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"weir/httpfront/activity"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestTopShowsAddressesBesideHashes(t *testing.T) {
	t.Parallel()
	const rules = `version: 1
buckets:
  pages: {limit: 1, window: 1h}
  trial: {limit: 1, window: 1h, enforce: false}
routes: {GET /pages: [pages], GET /trial: [trial]}
`
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
	c.DecideMany(9, `{"route": "GET /pages", "caller": {"ip": "192.0.2.1", "account": "ann"}}`)
	c.DecideMany(2, `{"route": "GET /pages", "caller": {"ip": "192.0.2.2", "account": "ann"}}`)
	c.DecideMany(5, `{"route": "GET /pages", "caller": {"ip": "192.0.2.1"}}`)
	c.DecideMany(4, `{"route": "GET /pages", "caller": {"ip": "2001:db8::1"}}`)
	c.DecideMany(3, `{"route": "GET /pages", "caller": {"account": "bob"}}`)
	c.DecideMany(2, `{"route": "GET /trial", "caller": {"ip": "192.0.2.3"}}`)
	c.Clock.Advance(activity.Step)
	var callers string
	for _, row := range regexp.MustCompile(`(?m)^[0-9a-f]{16}(.*?) +(\d+)$`).FindAllStringSubmatch(c.run("top"), -1) {
		callers += "HASH" + row[1] + " " + row[2] + "\n"
	}
	same(t, "callers", callers, `HASH (from 192.0.2.1) 10
HASH (address 192.0.2.1) 4
HASH (address 2001:db8::1) 3
HASH 2
HASH (address 192.0.2.3) 1
`)
}

func TestTopShowsHashesIfTheNodeExplainsNothing(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/top", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"seconds": 600, "callers": [{"caller_hash": "a70f4aa261fa813f", "refused": 2}]}`)
	})
	node := httptest.NewServer(mux)
	defer node.Close()
	expect(t, exitOK, `Most refusals in the last 10m, on all nodes

CALLER            REFUSED
a70f4aa261fa813f        2

What a caller requests: weir why --caller HASH
`, "", "top", "--admin", node.URL)
}
