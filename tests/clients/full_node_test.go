package clients

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
	"weir/tests/kit/testclock"
)

const fullNodePolicy = `
version: 1
buckets:
  logins: {limit: 5, window: 15m, refund_on: [handler]}
  pages:  {limit: 5, window: 20m, refund_on: [5xx]}
  tokens: {limit: 1000, window: 1h, counts: cost}
routes:
  POST /login: [logins]
  "*": [pages]
allowances:
  log_in: {failures: {kind: lockout, key: ip64, limit: 5, window: 15m, cleared_by_succeed: true}}
`

// onFullNodes is what the program of each client prints. It tries each of these 60 times, and prints how many have passed:
//
//   - a right login, which it refunds;
//   - a wrong login, followed by a right one;
//   - a reservation of 500, which it settles at 10;
//   - a login with a typo, followed by a right one, for which it sends succeed.
//
// It also prints how many decisions were not degraded, which shows that no key has got room.
const onFullNodes = "logins=60 guesses=5 reservations=51 successes=60 exact=0\n"

// startFullNodes returns the URLs of three nodes that a flood has filled, separated by commas.
func startFullNodes(t *testing.T) string {
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, fullNodePolicy), testclock.New(), func(c *daemon.Config) { c.MaxBuckets = 100 })
	var flood []string
	for i := range 1000 {
		flood = append(flood, fmt.Sprintf(`{"buckets":["pages"],"caller":{"ip":"10.0.%d.%d"}}`, i/256, i%256))
	}
	nodetest.PostBody(t, c.Next(), "decide", "application/json", "["+strings.Join(flood, ",")+"]")
	return "http://" + strings.Join(c.Addresses(), ",http://")
}

func TestGoClientGivesUnitsBackToFullNodes(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	limits, err := weir.New(weir.Config{Nodes: strings.Split(startFullNodes(t), ","), WhenAway: weir.Closed, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer limits.Close()
	caller, exact := weir.Caller{IP: "203.0.113.7"}, 0
	passes := func(d weir.Decision, err error) bool {
		if err != nil {
			t.Fatal(err)
		}
		if !d.Degraded {
			exact++
		}
		return d.Allowed
	}
	logIn := func(isRight bool) bool {
		permit, err := limits.Acquire(t.Context(), weir.Request{Route: "POST /login", Caller: caller})
		if refused, ok := errors.AsType[*weir.Refused](err); ok {
			return passes(refused.Decision, nil)
		}
		defer permit.Finish(http.StatusOK)
		return passes(permit.Decision(), err) && (!isRight || permit.Refund("logins"))
	}
	reserve := func() bool {
		d, reservation, err := limits.Reserve(t.Context(), weir.Request{Buckets: []string{"tokens"}, Caller: caller}, 500)
		return passes(d, err) && reservation.Settle(t.Context(), 10) == nil
	}
	try := func(outcome weir.Action) bool {
		subject := weir.Subject{IP: caller.IP}
		if !passes(limits.Allowance(t.Context(), "log_in", weir.AllowanceRequest{Subject: subject})) {
			return false
		}
		_, err := limits.Allowance(t.Context(), "log_in", weir.AllowanceRequest{Action: outcome, Subject: subject})
		return err == nil
	}
	logins := passesOf60(func() bool { return logIn(true) })
	guesses := passesOf60(func() bool {
		defer logIn(true)
		return logIn(false)
	})
	reservations := passesOf60(reserve)
	successes := passesOf60(func() bool { return try(weir.Fail) && try(weir.Succeed) })
	const format = "logins=%d guesses=%d reservations=%d successes=%d exact=%d\n"
	same(t, "passes", fmt.Sprintf(format, logins, guesses, reservations, successes, exact), onFullNodes)
}

func passesOf60(passes func() bool) (n int) {
	for range 60 {
		if passes() {
			n++
		}
	}
	return n
}

func TestJavaScriptClientGivesUnitsBackToFullNodes(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	dir := systemtest.BuildJavaScript(t, "../..")
	putFile(t, dir+"/full-node.mjs", nodetest.ReadFile(t, "testdata/applications/full-node.mjs"))
	same(t, "passes", outputIn(t, dir, "node", "full-node.mjs", startFullNodes(t)), onFullNodes)
}

func TestPythonClientGivesUnitsBackToFullNodes(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	same(t, "passes", outputIn(t, "testdata/applications", findPython(t), "-B", "full_node.py", startFullNodes(t)), onFullNodes)
}
