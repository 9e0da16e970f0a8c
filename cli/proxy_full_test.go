package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const refundingProxyPolicy = `version: 1
strip_prefixes: []
buckets:
  logins: {limit: 5, window: 15m, refund_on: [handler]}
  pages:  {limit: 5, window: 20m, refund_on: [5xx]}
routes: {GET /login: [logins], "*": [pages]}
`

func TestProxyGivesUnitsBackToFullNodes(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, refundingProxyPolicy), testclock.New(), func(c *daemon.Config) { c.MaxBuckets = 100 })
	var flood []string
	for i := range 1000 {
		flood = append(flood, fmt.Sprintf(`{"buckets":["pages"],"caller":{"ip":"10.0.%d.%d"}}`, i/256, i%256))
	}
	nodetest.PostBody(t, c.Next(), "decide", "application/json", "["+strings.Join(flood, ",")+"]")
	app := startApplication(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Has("right"):
			w.Header().Set("Weir-Refund", "logins")
		case r.URL.Path == "/broken":
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	p := startProxy(t, nil, app, "--nodes", strings.Join(c.Addresses(), ","), "--when-away", "closed")

	same(t, "right logins", p.statuses(8, "/login?right"), "200 200 200 200 200 200 200 200")
	var guesses []string
	for range 7 {
		guesses = append(guesses, p.statuses(1, "/login"))
		p.statuses(2, "/login?right")
	}
	same(t, "guesses between right logins", strings.Join(guesses, " "), "200 200 200 200 200 429 429")
	same(t, "failures of the application", p.statuses(8, "/broken"), "500 500 500 500 500 500 500 500")
	peeked := nodetest.PostFields(t, c.Next(), "decide", `"buckets":["logins"],"caller":{"ip":"127.0.0.1"},"action":"peek"`)
	same(t, "the guesser has only an estimate", fmt.Sprint(nodetest.Parse[nodetest.Decision](t, peeked).Degraded), "true")
}
