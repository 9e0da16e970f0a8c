package replay

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// twoRequests are far enough apart for a window of a minute.
var twoRequests = lines("192.0.2.1", "/a", 0, 120)

func TestNamesWhatTheLogHasNotExamined(t *testing.T) {
	const other = "buckets: {seen: {limit: 9, window: 1m}, b: {window: 1m, "
	for rules, want := range map[string]string{
		other + "limit: 1}}\nroutes: {GET /a: [seen, b]}":                                     "",
		other + "limit: 1, enforce: false}}\nroutes: {GET /a: [seen, b]}":                     "",
		other + "limit: 5, counts: cost}}\nroutes: {GET /a: [seen, {b: 2}]}":                  "",
		other + "limit: 0}}\nroutes: {GET /a: [seen, {b: 0}]}":                                "",
		other + "limit: 1}}\nroutes: {GET /a: [seen, {b: 0}]}":                                "b",
		other + "limit: 1}}\nroutes: {GET /a: [seen]}":                                        "b",
		other + "limit: 1}}\nroutes: {GET /a: [seen], GET /b: [b]}":                           "b",
		other + "limit: 1}}\nroutes: {GET /a: [seen, 'b?rare']}":                              "b",
		other + "limit: 1, key: email, optional: true}}\nroutes: {GET /a: [seen, b]}":         "b",
		other + "limit: 1, counts: costs.prompt}}\nroutes: {GET /a: [seen, b]}":               "b",
		other + "limit: 1, exempt: 192.0.2.1}}\nroutes: {GET /a: [seen, b]}":                  "b",
		other + "limit: 1}}\nroutes: {GET /a: []}\nglobal: {limit: 9, window: 1m}":            "seen, b, global",
		"buckets: {b: {limit: 1, hold: 1m}}\nroutes: {GET /a: [b]}":                           "b",
		"allowances: {log_in: {attempts: {kind: bucket, key: email, limit: 5, window: 15m}}}": "allowances.log_in",
	} {
		line := regexp.MustCompile(`Not examined: .*`).FindString(replay(t, options(t, rules), twoRequests).String())
		same(t, rules+strings.TrimPrefix(line, "Not examined: "), rules+want)
	}
}

func TestCostOfZeroProvesNothing(t *testing.T) {
	r := replay(t, options(t, "buckets: {b: {limit: 1, window: 1m, block_for: 1h}}\nroutes: {GET /a: [{b: 0}]}"), twoRequests)
	same(t, fmt.Sprint(r.Counted, r.Buckets[0].Requests, r.Buckets[0].Suggested), "0 2 {0 0 0}")
	same(t, strings.Join(r.Warnings, "\n"), `no request counts in any bucket
b: the route's cost is 0 for 2 requests, and the log does not show what handlers charge`)
}

func TestSkippedBucketLacksNoKey(t *testing.T) {
	for _, fields := range []string{"exempt: 192.0.2.1", "key: anonymous"} {
		opts := options(t, "buckets: {seen: {limit: 9, window: 1m}, b: {limit: 1, window: 1m, "+fields+"}}\nroutes: {GET /a: [seen, b]}")
		same(t, replay(t, opts, strings.ReplaceAll(twoRequests, "- - ", "- ann ")).Warnings, "[]")
	}
}

func TestWarnsThatRefusedRequestsMightWait(t *testing.T) {
	r := replay(t, oneBucket(t, "limit: 1, window: 1m, wait: 5m"), twoRequests+lines("192.0.2.1", "/a", 120))
	same(t, r.Warnings[1:], "[b: the log does not show which requests can wait, so none does]")
}

func TestListsRoutesThatNoRequestMatched(t *testing.T) {
	opts := options(t, "routes: {GET /a: [], PUT /a: [], GET /b/:id: [], GET /b/all: [], GET /c: [], '*': []}")
	r := replay(t, opts, twoRequests, lines("192.0.2.1", "/b/all.json", 1)) // which has two readings
	same(t, regexp.MustCompile(`Routes that.*(\n .*)*`).FindString(r.String()), "Routes that no request matched:\n  PUT /a\n  GET /c")
}

func TestCountsAPathAfterAScriptForTheScript(t *testing.T) {
	opts := options(t, "buckets: {b: {limit: 1, window: 1m}}\nroutes: {GET /index.php: [b], GET /login: [], GET /c: []}")
	r := replay(t, opts, lines("192.0.2.1", "/index.php/login", 0, 1, 2))
	same(t, fmt.Sprint(r.Counted, r.Buckets[0].Requests, r.Refused), "3 3 2")
	same(t, regexp.MustCompile(`Routes that.*(\n .*)*`).FindString(r.String()), "Routes that no request matched:\n  GET /c")
}
