package cli

import (
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const shadowRules = `version: 1
buckets:
  user: {limit: 20, window: 1m, key: [account], enforce: false}
  org: {limit: 80, window: 1m, key: [params.org], enforce: false}
  plain: {limit: 1, window: 1m, enforce: false}
  "shop::id": {limit: 1, window: 1m, enforce: false}
routes: {"*": [user], GET /org: [user, org], GET /plain: [plain], "GET /shops/:id": ["shop::id"]}
`

func startWithShadows(t *testing.T, n int) withCustomers {
	log := new(nodetest.Output)
	nodes := nodetest.Start(t, n, nodetest.ParsePolicy(t, shadowRules), testclock.New(), func(c *daemon.Config) {
		c.Log = slog.New(slog.NewTextHandler(log, nil))
		c.ForwardTimeout = time.Minute
	})
	return withCustomers{t, nodes, log}
}

func TestShadowBucketFailsNoRequest(t *testing.T) {
	t.Parallel()
	c := startWithShadows(t, 1)
	for _, tt := range []struct{ request, bucket, needs string }{
		{`{"method":"GET","path":"/","caller":{"ip":"192.0.2.1"}}`, "user", "caller.account"},
		{`{"buckets":["user"]}`, "user", "caller.account"},
		{`{"route":"GET /plain"}`, "plain", "caller"},
		{`{"route":"GET /shops/:id","caller":{"account":"1"}}`, "shop::id", "params.id"},
	} {
		same(t, tt.request, strings.TrimSpace(c.Decide(tt.request)), `{"allowed":true,"headers":{},"effects":[],"degraded":false,"warning":"the bucket `+tt.bucket+
			` is in shadow mode and was skipped; if it were enforced, this request would fail without `+tt.needs+`","buckets":[]}`)
	}
	c.Clock.Advance(5 * time.Second)
	same(t, "top", linesWith(c.run("top"), " needs "), `user needs caller.account           2
plain needs caller                  1
shop::id needs params.id            1
`)
	same(t, "log", fmt.Sprint(strings.Count(c.log.String(), "a request lacks caller.account")), "1")
}

func TestTopAndWhyShowWhomShadowModeWouldRefuse(t *testing.T) {
	t.Parallel()
	c := startWithShadows(t, 2)
	c.DecideMany(25, `{"route":"GET /org","params":{"org":"acme"},"caller":{"account":"bob"}}`)
	for range 2 { // at both nodes
		c.DecideMany(30, `{"route":"GET /org","params":{"org":"acme"},"caller":{"account":"ann"}}`)
	}
	c.Clock.Advance(5 * time.Second)
	find := func(pattern, command string) string {
		var found []string
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(c.run(command), -1) {
			found = append(found, match[1])
		}
		slices.Sort(found)
		return strings.Join(found, " ")
	}
	same(t, "real refusals", find(`(REFUSED)`, "top"), "")
	same(t, "callers", find(`[0-9a-f]{16} +(\d+)`, "top"), "40 5")
	same(t, "params", find(`org=acme +(\d+)`, "top"), "5")
	for question, want := range map[string]string{"--bucket user": "40 5", "--account bob": "5", "--param org=acme": "5", "--account eve": ""} {
		same(t, question, find(`(\d+)  [0-9a-f]{16}`, "why "+question), want)
	}
	same(t, "verdict", c.firstLine("why --account ann"), "0 Account ann is not limited now")
}
