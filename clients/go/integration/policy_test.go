package integration_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	weir "weir/clients/go"
)

// clientOf returns the client of a real node with a policy.
func clientOf(t *testing.T, rules string) *weir.Client {
	node, stop := startNode("version: 1\n" + rules)
	t.Cleanup(stop)
	c, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Failing, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func expect(t *testing.T, want string, got ...any) {
	t.Helper()
	if text := fmt.Sprintln(got...); text != want+"\n" {
		t.Errorf("got %swant %s", text, want)
	}
}

func TestOneLineLimitsTenRoutes(t *testing.T) {
	limits := clientOf(t, `
buckets:
  rest: {limit: 8, window: 1h}
  item: {limit: 1, window: 1h, key: [caller, params.item]}
  team: {limit: 1, window: 1h, key: [params.org], status: 503}
routes: {"GET /items/:item": [item], "GET /admin/*": [team], "*": [rest]}`)
	mux := http.NewServeMux()
	for _, pattern := range []string{"/items/{id}", "/admin/users", "/1", "/2", "/3", "/4", "/5", "/6", "/7", "/8/"} {
		mux.HandleFunc(pattern, func(http.ResponseWriter, *http.Request) {})
	}
	for name, router := range map[string]http.Handler{"mux": mux, "other": http.HandlerFunc(mux.ServeHTTP)} {
		api := limits.Limit(router, weir.Options{Prepare: func(_ *http.Request, request *weir.Request) bool {
			request.Caller.Account, request.Params["org"] = name, name
			return true
		}})
		get := func(paths ...string) (statuses []int) {
			for _, path := range paths {
				w := httptest.NewRecorder()
				api.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
				statuses = append(statuses, w.Code)
			}
			return statuses
		}
		expect(t, name+" [200 200 429 200 503]", name, get("/items/1", "/items/2", "/items/1", "/admin/users", "/admin/users"))
		expect(t, name+" [200 200 200 200 200 200 200 200 429]", name, get("/1", "/2", "/3", "/4", "/5", "/6", "/7", "/8/x", "/1"))
	}
}

func TestSettlesCostsPeriodAndSlotOfRoute(t *testing.T) {
	limits := clientOf(t, `
buckets:
  in: {limit: 100, period: month, key: [], counts: costs.in}
  out: {limit: 100, window: 1h, key: [], counts: costs.out}
  running: {limit: 1, hold: 1m, key: []}
routes: {POST /chat: [running, in, out]}`)
	request := weir.Request{Method: "POST", Path: "/chat", BillingDay: 3}
	d, reservation, err := limits.ReserveCosts(ctx, request, map[string]int{"in": 50, "out": 50})
	expect(t, "true 1m0s <nil>", d.Allowed, d.HoldFor, err)
	renewal := request
	renewal.Action, renewal.Hold = weir.Renew, d.Hold
	d, err = limits.Decide(ctx, renewal)
	expect(t, "true <nil>", d.Allowed, err)
	d, err = limits.Decide(ctx, request)
	expect(t, "concurrency <nil>", d.Reason, err)
	expect(t, "<nil>", reservation.SettleCosts(ctx, map[string]int{"in": 10, "out": 130}))
	d, err = limits.Decide(ctx, renewal)
	expect(t, "false <nil>", d.Allowed, err)
	if d, err = limits.Decide(ctx, request); len(d.Buckets) != 3 {
		t.Fatal(d, err)
	}
	expect(t, "10 48h0m0s 30", d.Buckets[1].Used, d.Buckets[1].ResetAfter, d.Buckets[2].Debt)
}

func TestSettlesPeriodAndSlotOfChecks(t *testing.T) {
	limits := clientOf(t, "")
	week := weir.Check{Key: "k", Limit: 100, Period: "week", Zone: "Europe/Berlin", Starts: "friday"}
	running := weir.Check{Key: "k", Limit: 1, Hold: time.Minute}
	_, reservation, err := limits.ReserveChecks(ctx, 50, week, running)
	expect(t, "<nil> <nil>", err, reservation.Settle(ctx, 10))
	result, err := limits.Check(ctx, weir.All, week, running)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, "true 11 23h0m0s", result.Allowed, result.Checks[0].Used, result.Checks[0].ResetAfter)
}
