package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const (
	triesRules = `version: 1
buckets:
  exports: {limit: 9, hold: 5m, key: []}
  once:    {limit: 1, window: 1h}
  daily:   {limit: 9, period: day}
routes:
  GET /slot: [exports]
  GET /after: [once, exports]
  GET /before: [exports, once]
  GET /spared: [once, daily, exports]
  GET /leading: [exports, once, daily]
`
	slotRequest = `{"route":"GET /slot","caller":{"account":"1"}}`
	slotCheck   = `{"checks":[{"key":"k","limit":9,"hold":"5m"}]}`
)

// sendTry sends a call to the next node, with headers such as "Weir-Call: 7". It returns the answer.
func sendTry(t *testing.T, c *nodetest.Cluster, path, body string, headers ...string) string {
	t.Helper()
	r, err := http.NewRequest(http.MethodPost, "http://"+c.Next()+path, strings.NewReader(body))
	same(t, "error", err, nil)
	r.Header.Set("Content-Type", "application/json")
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header[name] = []string{value}
	}
	status, answer := nodetest.ReadAnswer(c.HTTP.Do(r))
	same(t, answer, status, http.StatusOK)
	return answer
}

// slotsInUse returns the occupied slots of the count of slotRequest, plus those of slotCheck.
func slotsInUse(t *testing.T, c *nodetest.Cluster) int {
	t.Helper()
	type results struct{ Buckets, Checks []struct{ Used int } }
	peek := func(path, body string) results {
		return parseSome[results](t, sendTry(t, c, path, `{"action":"peek",`+body[1:]))
	}
	return peek("/v1/decide", slotRequest).Buckets[0].Used + peek("/v1/check", slotCheck).Checks[0].Used
}

func TestAllTriesOfACallGetTheSameSlotsAtAnyNode(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, triesRules), testclock.New(), nodetest.Exact)
	want := 0
	for i, call := range []struct {
		path, body string
		slots      int
	}{
		{"/v1/decide", slotRequest, 1},
		{"/v1/decide", "[" + slotRequest + "," + slotRequest + "]", 2},
		{"/v1/check", slotCheck, 1},
		{"/v1/check", "[" + slotCheck + "," + slotCheck + "]", 2},
	} {
		sendTry(t, c, call.path, call.body, fmt.Sprint("Weir-Call: ", i))
		sendTry(t, c, call.path, call.body, fmt.Sprint("weir-call: ", i))
		sendTry(t, c, call.path, call.body, fmt.Sprint("Weir-Call: ", i), "Weir-Retry: true")
		want += call.slots
		same(t, "slots after "+call.body, slotsInUse(t, c), want)
	}
	for range 2 {
		sendTry(t, c, "/v1/decide", slotRequest, "Weir-Call: ")
	}
	same(t, "slots after two calls without an ID", slotsInUse(t, c), want+2)
}

// A node of any later release may get the retry, so the ticket of an ID must never change.
func TestTicketOfACallNeverChanges(t *testing.T) {
	t.Parallel()
	c := nodetest.OneBy(t, triesRules)
	ticket := func(headers ...string) string {
		return parseSome[queueAnswer](t, sendTry(t, c, "/v1/decide", slotRequest, headers...)).Hold[:16]
	}
	same(t, "a ticket", ticket("Weir-Call: 3k9x"), "6f5c773af9a2945a")
	same(t, "that of a lease", ticket("Weir-Call: 3k9x", "Weir-Renews: true"), "ffffff3af9a2945a")
}

// The first try spends the last unit of the bucket once, which then refuses the second try.
func TestRefusedRetryFreesTheSlotsOfItsFirstTry(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, triesRules), testclock.New(), nodetest.Exact)
	sendTry(t, c, "/v1/decide", slotRequest) // No retry may free this slot.
	calls := map[string]string{`{"checks":[{"key":"o","limit":1,"window":"1h"},{"key":"k","limit":9,"hold":"5m"}]}`: "/v1/check"}
	for _, route := range []string{"after", "before", "spared", "leading"} {
		calls[fmt.Sprintf(`{"route":"GET /%s","caller":{"account":"%[1]s"}}`, route)] = "/v1/decide"
		calls[fmt.Sprintf(`{"route":"GET /%s","mode":"all","caller":{"account":"all-%[1]s"}}`, route)] = "/v1/decide"
	}
	for body, path := range calls {
		sendTry(t, c, path, body, "Weir-Call: "+body)
		same(t, "slots after "+body, slotsInUse(t, c), 2)
		retry := sendTry(t, c, path, body, "Weir-Call: "+body, "Weir-Retry: true")
		same(t, "its retry is allowed", parseSome[queueAnswer](t, retry).Allowed, false)
		same(t, "slots after the retry of "+body, slotsInUse(t, c), 1)
	}
}

func TestReleaseByCallFreesOnlyTheSlotsOfOneTake(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, triesRules+"  GET /plain: [once]\n"), testclock.New(), nodetest.Exact)
	release := func(body, hold string) string { return fmt.Sprintf(`{"action":"release","hold":%q,%s`, hold, body[1:]) }
	for path, body := range map[string]string{"/v1/decide": slotRequest, "/v1/check": slotCheck} {
		sendTry(t, c, path, "["+body+","+body+"]", "Weir-Call: a/b")
		var used []int
		for _, hold := range []string{"other/0", "a/b/2", "a/b/1", "a/b/1", "a/b/0"} {
			sendTry(t, c, path, release(body, hold))
			used = append(used, slotsInUse(t, c))
		}
		same(t, "slots after each release at "+path, fmt.Sprint(used), "[2 2 1 1 0]")
	}
	for path, body := range map[string]string{
		"/v1/decide": `{"route":"GET /plain","caller":{"account":"1"}}`,
		"/v1/check":  `{"checks":[{"key":"o","limit":1,"window":"1h"}]}`,
	} {
		same(t, "a release without slots", parseSome[queueAnswer](t, sendTry(t, c, path, release(body, "a/0"))).Allowed, true)
		same(t, "the take after it", parseSome[queueAnswer](t, sendTry(t, c, path, body)).Allowed, true)
	}
	for _, hold := range []string{"/0", "a/", "a/-1", "a/x"} {
		status, _ := c.Post("/v1/decide", "application/json", release(slotRequest, hold))
		same(t, "the status for "+hold, status, http.StatusBadRequest)
	}
}

func TestOnlyLeasesLapseBeforeTheirHoldEnds(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, triesRules), testclock.New(), nodetest.Exact)
	sendTry(t, c, "/v1/decide", slotRequest, "Weir-Call: a")
	sendTry(t, c, "/v1/decide", slotRequest, "Weir-Renews: false")
	sendTry(t, c, "/v1/decide", slotRequest, "Weir-Call: b", "Weir-Renews: true")
	sendTry(t, c, "/v1/decide", slotRequest, "Weir-Renews: true")
	sendTry(t, c, "/v1/check", slotCheck, "Weir-Renews: true")
	var used []int
	for range 3 {
		c.Clock.Advance(6 * time.Second)
		used = append(used, slotsInUse(t, c))
	}
	same(t, "slots after 6, 12 and 18 s", fmt.Sprint(used), "[5 2 2]")
}
