package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

const (
	queueRules = "version: 1\nbuckets: {exports: {limit: 1, hold: 5m, wait: 30s}}\nroutes: {GET /: [exports]}"
	exportOf   = `{"route":"GET /","caller":{"account":"1"},"locale":"en-US",%s}`
)

// queueAnswer has the fields of a decision that a waiter needs.
type queueAnswer struct {
	Allowed     bool
	Place, Hold string
}

// exportWithHeader asks about an export, with a value for the header Weir-Can-Queue.
func exportWithHeader(t *testing.T, c *nodetest.Cluster, value, fields string) string {
	t.Helper()
	r, err := http.NewRequest(http.MethodPost, "http://"+c.Next()+"/v1/decide", strings.NewReader(fmt.Sprintf(exportOf, fields)))
	same(t, "error", err, nil)
	r.Header.Set("Content-Type", "application/json")
	r.Header["weir-can-queue"] = []string{value}
	_, answer := nodetest.ReadAnswer(c.HTTP.Do(r))
	return strings.TrimSpace(answer)
}

func TestRequestWaitsForASlotIfItsCallSaysSo(t *testing.T) {
	t.Parallel()
	c := nodetest.OneBy(t, queueRules)
	export := func(format string, args ...any) queueAnswer {
		return parseSome[queueAnswer](t, c.Decide(fmt.Sprintf(exportOf, fmt.Sprintf(format, args...))))
	}
	held := export(`"can_wait":true`)
	same(t, "without the header", export(`"can_wait":true`), queueAnswer{})
	same(t, "with false", parseSome[queueAnswer](t, exportWithHeader(t, c, "false", `"can_wait":true`)), queueAnswer{})
	same(t, "without can_wait", parseSome[queueAnswer](t, exportWithHeader(t, c, "true", `"can_wait":false`)), queueAnswer{})

	first := exportWithHeader(t, c, "true", `"can_wait":true`)
	place := parseSome[queueAnswer](t, first).Place
	same(t, "the first answer", first, `{"allowed":false,"reason":"concurrency","status":429,`+
		`"headers":{"Retry-After":"1","X-RateLimit-Scope":"user"},"body":{"code":"RATE_LIMITED",`+
		`"message":"You are doing that too often. Please wait a moment and try again.","global":false,"retry_after":1},`+
		`"effects":[],"degraded":false,"place":"`+place+`","ask_in":0.001,"buckets":[]}`)
	same(t, "the second ask", export(`"can_wait":true,"place":%q,"waited":0.001`, place), queueAnswer{Place: place})
	export(`"action":"release","hold":%q`, held.Hold)
	same(t, "after the release", export(`"can_wait":true,"place":%q,"waited":2.25`, place), queueAnswer{Allowed: true, Hold: place})

	_, metrics := nodetest.Get(t, "http://"+c.Nodes[0].Self().Admin+"/metrics")
	for _, line := range []string{
		`weir_requests_total{outcome="refused"} 3`,
		`weir_decisions_total{bucket="exports",outcome="allowed"} 2`,
		`weir_decisions_total{bucket="exports",outcome="refused"} 3`,
		`weir_waits_total{bucket="exports"} 1`,
		`weir_wait_duration_seconds_bucket{bucket="exports",outcome="allowed",le="1"} 0`,
		`weir_wait_duration_seconds_bucket{bucket="exports",outcome="allowed",le="2.5"} 1`,
		`weir_wait_duration_seconds_sum{bucket="exports",outcome="allowed"} 2.25`,
		`weir_wait_duration_seconds_count{bucket="exports",outcome="refused"} 0`,
	} {
		same(t, line, strings.Contains(metrics, "\n"+line+"\n"), true)
	}
}

func TestWrongPlaceOrWaitedNamesItsField(t *testing.T) {
	t.Parallel()
	c := nodetest.OneBy(t, queueRules)
	const place = `"place":"000000000000000100000000"`
	const seconds = "waited: a number of seconds from 0 on is wanted, such as 1.25"
	const malformed = "place: malformed; send the place that the last answer has"
	for fields, want := range map[string]string{
		place + `,"waited":-1`:               seconds,
		place + `,"waited":"1s"`:             seconds,
		place + `,"waited":[1]`:              seconds,
		`"waited":1`:                         "waited: it needs the place of the last answer",
		place + `,"action":"release"`:        "place: only a take has one; to leave the queue, send the place as the hold of a release",
		`"place":"first"`:                    malformed,
		`"place":"000000000000000000000000"`: malformed,
	} {
		status, answer := c.Post("/v1/decide", "application/json", fmt.Sprintf(exportOf, fields))
		problem := parseSome[struct{ Field, Detail string }](t, answer)
		same(t, fields, fmt.Sprint(status, " ", problem.Field, ": ", problem.Detail), "400 "+want)
	}
}

// parseSome reads those fields of an answer that the type has.
func parseSome[T any](t *testing.T, answer string) (fields T) {
	t.Helper()
	same(t, answer, json.Unmarshal([]byte(answer), &fields), nil)
	return fields
}
