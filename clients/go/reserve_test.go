package weir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// captureRequests starts a node that gives the answers in turn, and allows all later requests. For an
// empty answer it hangs up. The returned function lists the requests so far.
func captureRequests(w *world, answers ...string) (requests func() string) {
	received := make(chan string, 10)
	w.serve("a", answerEach(func(request string) string {
		at := len(received)
		received <- request
		if at >= len(answers) {
			return anyJSON
		}
		if answers[at] == "" {
			panic(http.ErrAbortHandler)
		}
		return answers[at]
	}))
	return func() (text string) {
		for len(received) > 0 {
			text += <-received + "\n"
		}
		return text
	}
}

// Each case settles twice, after its context has ended.
func TestSettleSendsTheDifferenceOnce(t *testing.T) {
	const refused = `{"allowed":false,"status":429,"body":{},"buckets":[],"checks":[{}]}`
	degraded := strings.Replace(anyJSON, "false", "true", 1)
	for name, c := range map[string]struct {
		answer         string
		estimate, used int
		costs, action  string
	}{
		"more":           {anyJSON, 20, 130, "20 110", "charge"},
		"less":           {anyJSON, 20, 5, "20 15", "refund"},
		"as estimated":   {anyJSON, 20, 20, "20", ""},
		"estimate 0":     {anyJSON, 0, 5, "1 4", "charge"},
		"refused":        {refused, 20, 0, "20", ""},
		"degraded, more": {degraded, 20, 130, "20 110", "charge"},
		"degraded, less": {degraded, 20, 5, "20", ""},
		"taken, less":    {strings.Replace(anyJSON, "false", `true,"taken":true`, 1), 20, 5, "20 15", "refund"},
		"away":           {"", 20, 5, "20 20 5", "charge"},
		"away, unused":   {"", 20, 0, "20 20", ""},
	} {
		for _, byRoute := range []bool{true, false} {
			simulate(t, func(t *testing.T, w *world) {
				answers := []string{c.answer}
				if c.answer == "" {
					answers = append(answers, "") // the only address is tried twice
				}
				requests, client := captureRequests(w, answers...), w.client(Config{}, "a")
				ctx, cancel := context.WithCancel(t.Context())
				var r *Reservation
				var err error
				if byRoute {
					_, r, err = client.Reserve(ctx, Request{}, c.estimate)
				} else {
					_, r, err = client.ReserveChecks(ctx, c.estimate, Check{})
				}
				cancel()
				same(t, name, errors.Join(err, r.Settle(ctx, c.used), r.Settle(ctx, 999)), nil)
				sent := requests()
				same(t, name, strings.Join(regexp.MustCompile(`[1-9]\d*`).FindAllString(sent, -1), " "), c.costs)
				same(t, name, regexp.MustCompile(`charge|refund`).FindString(sent), c.action)
			})
		}
	}
}

func TestSettleSendsTheRequestAsReserved(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		requests := captureRequests(w)
		request := Request{Limits: map[string]int{"a": 7}, Caller: Caller{Flags: []string{"PRO"}}}
		_, r, _ := w.client(Config{}, "a").Reserve(t.Context(), request, 2)
		request.Limits["a"], request.Caller.Flags[0] = 8, "FREE"
		same(t, "error", r.Settle(t.Context(), 5), nil)
		same(t, "requests", requests(), `{"action":"take","cost":2,"limits":{"a":7},"mode":"all","caller":{"flags":["PRO"]}}
{"action":"charge","cost":3,"limits":{"a":7},"caller":{"flags":["PRO"]}}
`)
	})
}

func TestSettleDoesNotRepeatLostCall(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		requests := captureRequests(w, anyJSON, "")
		_, r, _ := w.client(Config{}, "a").Reserve(t.Context(), request, 2)
		same(t, "negative", r.Settle(t.Context(), -1).Error(), "weir: cannot settle -1 units; the number must not be negative")
		same(t, "lost", errors.Is(r.Settle(t.Context(), 5), ErrAway), true)
		same(t, "again", r.Settle(t.Context(), 5), nil)
		same(t, "requests", strings.Count(requests(), "\n"), 2)
	})
}

func TestSettleCostsChargesAndRefunds(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		requests, ctx := captureRequests(w, anyJSON, ""), t.Context()
		fixed := Request{Cost: new(3), Costs: map[string]int{"images": 2}}
		_, r, _ := w.client(Config{}, "a").ReserveCosts(ctx, fixed, map[string]int{"in": 900, "out": 0, "cached": 5})
		same(t, "unnamed", r.Settle(ctx, 1).Error(), "weir: the reservation has named costs; use SettleCosts")
		same(t, "misspelt", r.SettleCosts(ctx, map[string]int{"inn": 1}).Error(), `weir: cannot settle the cost "inn"; it was not reserved`)
		same(t, "lost charge", errors.Is(r.SettleCosts(ctx, map[string]int{"in": 800, "out": 41}), ErrAway), true)
		take, rest, _ := strings.Cut(requests(), "\n")
		var taken Request
		same(t, "error", json.Unmarshal([]byte(take), &taken), nil)
		same(t, "take", fmt.Sprint(*taken.Cost, taken.Costs), "3 map[cached:5 images:2 in:900 out:1]")
		same(t, "settlement", rest, `{"action":"charge","costs":{"out":40},"caller":{}}
{"action":"refund","costs":{"in":100},"caller":{}}
`)
	})
}
