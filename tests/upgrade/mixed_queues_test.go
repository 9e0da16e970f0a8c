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

// askForSlots sends a request of each account to a node, as a client that can queue. fields returns its further fields.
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
	_, answer := nodetest.ReadAnswer(c.HTTP.Do(r))
	var answers []slotAnswer
	same(c.T, answer, json.Unmarshal([]byte(answer), &answers), nil)
	return answers
}

// queueInMixedCluster checks that requests wait where the asked node and the holder are both current, and are refused at
// once elsewhere. Release 0.22 would close the connection at a waiter's check, so no answer may be degraded.
func queueInMixedCluster(t *testing.T, old, current version) {
	c := newCompany(t, old)
	start := func(node int, v version, fields string) {
		rules := "version: 1\nbuckets: {exports: {limit: 1, hold: 1d" + fields + "}}\nroutes: {GET /: [exports]}"
		c.Args = []string{"--policy", tempFile(t, "policy.yaml", rules), "--forward-timeout", "5s"}
		c.restart(node, v)
	}
	start(1, old, "")
	start(2, current, ", wait: 1d")
	start(3, current, ", wait: 1d")
	c.settle()

	plain := func(int) string { return "" }
	held := c.askForSlots(2, plain)
	first := c.askForSlots(2, plain)
	// The requests that a holder of the release has refused come with a place, too, as if their partitions had moved to it.
	placeOf := func(account int) string { return fmt.Sprintf("%016x00000000", account+1) }
	again := func(account int) string { return fmt.Sprintf(`,"place":%q,"waited":0.5`, placeOf(account)) }
	second := c.askForSlots(3, again)
	atRelease := c.askForSlots(1, plain)
	c.askForSlots(1, func(account int) string { return fmt.Sprintf(`,"action":"release","hold":%q`, held[account].Hold) })
	last := c.askForSlots(2, func(account int) string { return strings.Replace(again(account), "0.5", "86400", 1) })

	waiters := 0
	for account := range companyAccounts {
		if first[account].Place != "" {
			waiters++
		}
		same(t, "the take", held[account], slotAnswer{Allowed: true, Hold: held[account].Hold})
		same(t, "the first ask", first[account], slotAnswer{Place: first[account].Place})
		same(t, "the second ask", second[account], slotAnswer{Place: second[account].Place})
		same(t, "both asks have a place, or neither", second[account].Place != "", first[account].Place != "")
		same(t, "the answer of the release", atRelease[account], slotAnswer{})
		same(t, "the last try", last[account], slotAnswer{Allowed: true, Hold: last[account].Hold})
	}
	if waiters == 0 || waiters == companyAccounts {
		t.Errorf("%d of %d requests wait, but each version holds some counts", waiters, companyAccounts)
	}
}
