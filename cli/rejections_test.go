package cli

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const rejectingRules = `version: 1
buckets:
  user: {limit: 1000, window: 1m}
  login: {limit: 5, window: 1m, key: [email]}
  api: {limit: 1000, window: 1m, key: [params.key]}
  "shop::id": {limit: 1, window: 1m}
routes: {GET /: [user], ANY /login: [user, login], GET /api: [api], "GET /shops/:id": ["shop::id"]}
allowances: {reset: {mail: {kind: bucket, key: email, limit: 5, window: 1m}}}
`

func startRejecting(t *testing.T) withCustomers {
	log := new(nodetest.Output)
	nodes := nodetest.Start(t, 3, nodetest.ParsePolicy(t, rejectingRules), testclock.New(), func(c *daemon.Config) {
		c.Log = slog.New(slog.NewTextHandler(log, nil))
	})
	return withCustomers{t, nodes, log}
}

// sendToEach sends a list of so many requests to each node.
func (c withCustomers) sendToEach(times int, path, request string) {
	for range c.Nodes {
		status, _ := c.Post(path, "application/json", nodetest.Array(times, request))
		same(c.T, "the status of a list", http.StatusText(status), "OK")
	}
}

func (c withCustomers) rejectedMetrics() string {
	_, metrics := nodetest.Get(c.T, "http://"+c.Nodes[0].Self().Admin+"/metrics")
	return linesWith(metrics, "weir_rejected_total{")
}

// The login has 1 % of the traffic.
func TestBucketThatRejectsNearlyAllOfItsRequestsIsNamed(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := startRejecting(t)
	c.sendToEach(300, "/v1/decide", `{"method":"GET","path":"/","caller":{"account":"1"}}`)
	c.sendToEach(3, "/v1/decide", `{"method":"POST","path":"/login","caller":{"account":"secret"}}`)
	c.sendToEach(2, "/v1/allowances/reset", `{"subject":{"account":"secret"}}`)
	c.sendToEach(1, "/v1/decide", `{"route":"GET /shops/:id","caller":{"account":"secret"}}`)
	c.Clock.Advance(5 * time.Second)

	same(t, "metrics", c.rejectedMetrics(), `weir_rejected_total{bucket="login",needs="email"} 3
weir_rejected_total{bucket="reset/mail",needs="subject.email"} 2
weir_rejected_total{bucket="shop::id",needs="params.id"} 1
`)
	const remedy = ". Send that field, or correct the bucket's key in the policy\n"
	status := c.run("status")
	same(t, "exit status", status[:1], "0")
	same(t, "status", linesWith(status, "Your API"),
		"Your API fails: nearly all requests of the bucket login are invalid, and 9 in the last minute lacked email"+remedy+
			"Your API fails: nearly all requests of the bucket reset/mail are invalid, and 6 in the last minute lacked subject.email"+remedy)
	same(t, "faults", linesWith(status, "No faults"), "No faults of the nodes themselves\n")
	same(t, "top", squeezed(linesWith(c.run("top"), " needs ")),
		"login needs email 9\nreset/mail needs subject.email 6\nshop::id needs params.id 3\n")
	nodetest.Eventually(t, "the log names both", func() bool {
		return strings.Contains(c.log.String(), "bucket=login needs=email last_minute=9") &&
			strings.Contains(c.log.String(), "bucket=reset/mail needs=subject.email last_minute=6")
	})

	c.sendToEach(1, "/v1/decide", `{"method":"POST","path":"/login","email":"a@example.com","caller":{"account":"1"}}`)
	c.Clock.Advance(5 * time.Second)
	same(t, "after the repair", linesWith(c.run("status"), "bucket login"), "")
	c.Clock.Advance(time.Minute)
	same(t, "without requests", linesWith(c.run("status"), "Your API"), "")
}

func TestInvalidRequestsOfAHealthyAPIRaiseNoWarning(t *testing.T) {
	t.Parallel()
	c := startRejecting(t)
	for _, request := range []string{
		`{"route":"GET /nested/","caller":{"account":"1"}}`,
		`{"method":"GET","path":"/wp-admin","caller":{"account":"1"}}`,
		`{"method":"GET","path":"/%zz","caller":{"account":"1"}}`,
		`{"method":"OPTIONS","path":"/login","caller":{"ip":"192.0.2.1"}}`,
		`{"route":"OPTIONS /login","caller":{"ip":"192.0.2.1"}}`,
		`{"action":"peek","buckets":["login"]}`,
		`{"method":"GET","path":"/api","caller":{"ip":"192.0.2.1"}}`, // a visitor without a key
	} {
		status, _ := c.Post("/v1/decide", "application/json", request)
		same(t, request, http.StatusText(status), "Bad Request")
		c.sendToEach(40, "/v1/decide", request)
	}
	c.sendToEach(20, "/v1/decide", `{"method":"GET","path":"/api","params":{"key":"k"},"caller":{"ip":"192.0.2.1"}}`)
	c.Clock.Advance(5 * time.Second)
	same(t, "status", linesWith(c.run("status"), "Your API"), "")
	same(t, "top", squeezed(linesWith(c.run("top"), " needs ")), "api needs params.key 121\n")
}

func TestFirstBurstOfInvalidRequestsIsSetAgainstTheWholeMinute(t *testing.T) {
	t.Parallel()
	c := startRejecting(t)
	c.sendToEach(20, "/v1/decide", `{"method":"GET","path":"/api","params":{"key":"k"},"caller":{"ip":"192.0.2.1"}}`)
	c.Clock.Advance(5 * time.Second)
	c.run("status") // the nodes record that step
	c.sendToEach(20, "/v1/decide", `{"method":"GET","path":"/api","caller":{"ip":"192.0.2.1"}}`)
	c.Clock.Advance(5 * time.Second)
	same(t, "status", linesWith(c.run("status"), "Your API"), "")
}

func TestUnknownPathsBelowANestedMuxAreNoRejections(t *testing.T) {
	t.Parallel()
	const rules = `version: 1
buckets:
  files: {limit: 9, window: 1m, key: [account]}
  other: {limit: 9, window: 1m, key: [account]}
routes: {GET /files/*: [files], ANY /blobs/*: [files], "*": [other]}`
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
	for _, route := range []string{"GET /*", "GET /api/*", "GET /files/*", "GET /blobs/*", "GET /items"} {
		status, _ := c.Post("/v1/decide", "application/json", `{"route":"`+route+`","caller":{"ip":"192.0.2.1"}}`)
		same(t, route, http.StatusText(status), "Bad Request")
	}
	same(t, "metrics", c.rejectedMetrics(), `weir_rejected_total{bucket="files",needs="caller.account"} 2
weir_rejected_total{bucket="other",needs="caller.account"} 1
`)
}

func TestPreviewBeginsWithRequestsThatMayBecomeInvalid(t *testing.T) {
	t.Parallel()
	const rules = "version: 1\nbuckets: {user: {limit: 9, window: 1m}}\nroutes: {'*': [user]}\n"
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
	preview := c.run("policy preview", writeTemp(t, strings.Replace(rules, "1m", "1m, key: [email]", 1)))
	first, rest, _ := strings.Cut(preview, "\n\n")
	same(t, "beginning", first, "1 Requests may now be invalid, so that your API answers them with 500:\n"+
		"  *: its requests now need email for user, unless that is optional")
	same(t, "the rest", linesWith(rest, "now need"), "")
}
