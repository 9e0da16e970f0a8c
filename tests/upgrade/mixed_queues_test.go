package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// slotAnswer has the fields of a decision about a slot.
type slotAnswer struct {
	Allowed, Degraded bool
	Place, Hold       string
}

// askForSlots sends a request of each account to a node, as a client that can queue and takes leases. fields returns its further fields.
func (c *company) askForSlots(node int, fields func(account int) string) []slotAnswer {
	c.T.Helper()
	var requests []string
	for account := range companyAccounts {
		requests = append(requests, fmt.Sprintf(`{"route":"GET /","can_wait":true,"caller":{"account":"%d"}%s}`, account, fields(account)))
	}
	body := strings.NewReader("[" + strings.Join(requests, ",") + "]")
	r, err := http.NewRequest(http.MethodPost, "http://"+c.Net.At(node, 8080)+"/v1/decide", body)
	same(c.T, "error", err, nil)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Weir-Can-Queue", "true")
	r.Header.Set("Weir-Renews", "true")
	_, answer := nodetest.ReadAnswer(c.HTTP.Do(r))
	var answers []slotAnswer
	same(c.T, answer, json.Unmarshal([]byte(answer), &answers), nil)
	return answers
}

// queueInMixedCluster checks that requests wait for a slot, whichever versions the asked node and the holder have. Each node must
// accept the places of the other version, which differ if a request has two queues.
func queueInMixedCluster(t *testing.T, old, current version) {
	const buckets = "version: 1\nbuckets: {exports: {limit: 1, hold: 1d, wait: 1d}, jobs: {limit: 9, hold: 1d, wait: 1d}}\n"
	for _, route := range []string{"[exports]", "[exports, jobs]"} {
		t.Run(route, func(t *testing.T) { waitInMixedCluster(t, old, current, buckets+"routes: {GET /: "+route+"}") })
	}
}

// holdIn returns the hold with which a place begins. The current version appends when the request has joined each further queue.
func holdIn(place string) string {
	hold, _, _ := strings.Cut(place, "ffffffff00000000")
	return hold
}

func waitInMixedCluster(t *testing.T, old, current version, rules string) {
	c := newCompany(t)
	c.policy = tempFile(t, "policy.yaml", rules)
	c.start(old, 1)
	c.start(current, 2, 3)

	plain := func(int) string { return "" }
	held := c.askForSlots(2, plain)
	firstAsks := [][]slotAnswer{c.askForSlots(1, plain), c.askForSlots(2, plain)}
	placeOf := func(account int) string { return firstAsks[account%2][account].Place }
	askAgain := func(node int, waited float64) []slotAnswer {
		return c.askForSlots(node, func(account int) string { return fmt.Sprintf(`,"place":%q,"waited":%g`, placeOf(account), waited) })
	}
	atRelease := askAgain(1, 0.5)
	atCurrent := askAgain(3, 1)
	sendToRelease := func(action string, hold func(account int) string) []slotAnswer {
		return c.askForSlots(1, func(account int) string { return fmt.Sprintf(`,"action":%q,"hold":%q`, action, hold(account)) })
	}
	holdOf := func(account int) string { return held[account].Hold }
	renewed := sendToRelease("renew", holdOf)
	left := sendToRelease("release", func(account int) string { return firstAsks[1-account%2][account].Place })
	sendToRelease("release", holdOf)
	last := askAgain(2, 86400)

	for account := range companyAccounts {
		same(t, "the take", held[account], slotAnswer{Allowed: true, Hold: held[account].Hold})
		for _, first := range firstAsks {
			same(t, "the first ask", first[account], slotAnswer{Place: first[account].Place})
			same(t, "the first ask has a place", first[account].Place != "", true)
		}
		same(t, "the ask at the release", atRelease[account], slotAnswer{Place: holdIn(placeOf(account))})
		same(t, "the ask at a current node", atCurrent[account], slotAnswer{Place: atCurrent[account].Place})
		same(t, "the hold in its place", holdIn(atCurrent[account].Place), holdIn(placeOf(account)))
		same(t, "the renewal of a lease at the release", renewed[account], slotAnswer{Allowed: true})
		same(t, "the release of the other place there", left[account], slotAnswer{Allowed: true})
		same(t, "the last try", last[account], slotAnswer{Allowed: true, Hold: holdIn(placeOf(account))})
	}
}
