package limiter_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"text/tabwriter"
	"time"

	"weir/cluster/txn"
	"weir/limiter"
	"weir/tests/kit/limitertest"

	"weir/leaky"
	"weir/policy"
)

var update = flag.Bool("update", false, "rewrite the files in testdata")

const twoBuckets = `
version: 1
mode: in_order
buckets:
  first: {limit: 2, window: 1h}
  second: {limit: 2, window: 1h, keyed_by: email}
routes: {GET /: [first, second]}
allowances:
  op:
    first: {kind: bucket, key: ip, limit: 2, window: 1h}
    second: {kind: bucket, key: email, limit: 2, window: 1h}
`

// A way prepares a take from the buckets of an address and an e-mail address. It returns their checks, and
// a function that takes.
type way func(t *testing.T, l *limiter.Limiter, ip, email string) ([]leaky.Check, func() (limiter.Reason, bool))

func byRoute(mode string) way {
	return func(t *testing.T, l *limiter.Limiter, ip, email string) ([]leaky.Check, func() (limiter.Reason, bool)) {
		request := &policy.Request{Route: "GET /", Mode: mode, Caller: policy.Caller{IP: ip}, Email: email}
		var plan policy.Plan
		same(t, "error", l.Policy().Plan(&plan, limitertest.Keys, request, policy.Arrival{Now: time.Now}), nil)
		return plan.Checks, func() (limiter.Reason, bool) {
			d, _ := l.Decide(t.Context(), request)
			return d.Reason, d.Degraded
		}
	}
}

func byChecks(t *testing.T, l *limiter.Limiter, ip, email string) (checks []leaky.Check, _ func() (limiter.Reason, bool)) {
	var c limiter.Checks
	for _, key := range []string{ip, email} {
		limit := policy.Limit{Key: key, Limit: 2, Window: "1h", Cost: 1}
		check, _ := limitertest.Keys.Check(&limit)
		c.Limits, checks = append(c.Limits, limit), append(checks, check)
	}
	return checks, func() (limiter.Reason, bool) {
		same(t, "error", l.Check(t.Context(), &c), nil)
		return c.Reason, c.Degraded
	}
}

func byOperation(t *testing.T, l *limiter.Limiter, ip, email string) ([]leaky.Check, func() (limiter.Reason, bool)) {
	request := &policy.OperationRequest{Subject: policy.Subject{IP: ip, Email: email}}
	plan, err := l.Policy().PlanOperation(limitertest.Keys, l.Policy().Operations[0], request)
	same(t, "error", err, nil)
	return []leaky.Check{plan.Checks[0].Check, plan.Checks[1].Check}, func() (limiter.Reason, bool) {
		d, _ := l.Operate(t.Context(), "op", request)
		return d.Reason, d.Degraded
	}
}

// byDescriptors returns Retry-After as the reason, because Envoy's protocol has none.
func byDescriptors(t *testing.T, l *limiter.Limiter, ip, email string) ([]leaky.Check, func() (limiter.Reason, bool)) {
	all := []policy.Descriptor{{Entries: []policy.Entry{{Key: "k", Value: ip}}, Hits: 1}, {Entries: []policy.Entry{{Key: "k", Value: email}}, Hits: 1}}
	plans := l.Policy().PlanDescriptors(limitertest.Keys, "shop", all)
	return []leaky.Check{plans[0].Check, plans[1].Check}, func() (limiter.Reason, bool) {
		d := l.DecideDescriptors(t.Context(), "shop", all)
		if d.Allowed {
			return "", d.Degraded
		}
		return limiter.Reason(l.DescriptorHeaders(&d)[0].Value + "s"), d.Degraded
	}
}

// The head of testdata/ways.txt explains the table.
func TestWaysInUnderEachFailurePolicy(t *testing.T) {
	var got strings.Builder
	got.WriteString(`A take from two buckets. Each is free (one unit left), spent, lost (its node is dead) or new (its node is full).
A cell has the reason, * if the answer is degraded, and the units left in each free bucket afterwards.

`)
	table := tabwriter.NewWriter(&got, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "on_unreachable\ton_full\tbuckets\tDecide\tDecide, all\tCheck\tOperate\tDecideDescriptors")
	for _, unreachable := range []string{"local", "allow", "deny"} {
		for _, full := range []string{"admit", "refuse"} {
			synctest.Test(t, func(t *testing.T) {
				for _, row := range askAllWays(t, twoBuckets+"on_unreachable: "+unreachable+"\non_full: "+full) {
					fmt.Fprintf(table, "%s\t%s\t%s\n", unreachable, full, row)
				}
			})
		}
	}
	table.Flush()
	if *update {
		same(t, "error", os.WriteFile("testdata/ways.txt", []byte(got.String()), 0o644), nil)
	}
	if want, _ := os.ReadFile("testdata/ways.txt"); got.String() != string(want) {
		t.Errorf("the answers differ from testdata/ways.txt:\n%s", &got)
	}
}

// askAllWays returns a row for each pair of states.
func askAllWays(t *testing.T, rules string) (rows []string) {
	l, c, network := limitertest.Start(t, rules, "n1", "n2")
	network.Crash("n2")
	apply := func(action leaky.Action, check leaky.Check) leaky.Result {
		return c.NewStore().Decide(t.Context(), [][]leaky.Check{{check}}, txn.Round{Action: action})[0].Results[0]
	}
	placed := func(check leaky.Check, state string) bool {
		owner, _ := c.View().Owner(check.Partition)
		return (c.View().Members()[owner].Name == "n2") == (state == "lost")
	}
	var cells []func()
	var filler leaky.Check
	serial := 0
	for row, pair := range []string{"free free", "free spent", "spent free", "lost free", "free lost", "lost spent", "spent lost", "new free", "free new", "new spent", "spent new"} {
		rows = append(rows, pair)
		states := strings.Fields(pair)
		for _, way := range []way{byRoute(""), byRoute("all"), byChecks, byOperation, byDescriptors} {
			var checks []leaky.Check
			var take func() (limiter.Reason, bool)
			for ; checks == nil || !placed(checks[0], states[0]) || !placed(checks[1], states[1]); serial++ {
				checks, take = way(t, l, fmt.Sprintf("10.0.%d.%d", serial/256, serial%256), fmt.Sprint(serial, "@example.com"))
			}
			for i, state := range states {
				for range map[string]int{"free": 1, "lost": 1, "spent": 2}[state] {
					apply(leaky.Take, checks[i])
				}
			}
			filler = checks[0]
			cells = append(cells, func() {
				reason, degraded := take()
				rows[row] += "\t" + string(cmp.Or(reason, "allowed")) + map[bool]string{true: "*"}[degraded]
				for i, state := range states {
					if state == "free" {
						rows[row] += fmt.Sprint(" ", apply(leaky.Peek, checks[i]).Remaining)
					}
				}
			})
		}
	}
	for !apply(leaky.Take, filler).NoCapacity {
		filler.Fingerprint += 2
	}
	for _, ask := range cells {
		ask()
	}
	return rows
}
