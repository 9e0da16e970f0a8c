package limiter_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/tests/kit/limitertest"

	"weir/cluster"
	"weir/policy"
)

// Time passes between the plan of a request and its headers.
func TestPeriodResetsExactlyAtItsEnd(t *testing.T) {
	for headers, want := range map[string]limiter.Header{
		`{Reset: "{reset_rfc3339}"}`: {"Reset", "1970-01-02T00:00:00Z"},
		"always":                     {"X-RateLimit-Reset", "86400"},
	} {
		synctest.Test(t, func(t *testing.T) {
			now := time.Unix(1000, 0)
			config := limiter.Config{Now: func() time.Time { now = now.Add(1234 * time.Microsecond); return now }}
			l, _, _ := limitertest.StartWith(t, config, "version: 1\nbuckets: {b: {limit: 1, period: day, key: []}}\nroutes: {'*': [b]}\nresponse: {headers: "+headers+"}", "a")
			d, err := l.Decide(t.Context(), &policy.Request{Route: "GET /"})
			if err != nil || d.Headers[len(d.Headers)/2] != want {
				t.Errorf("got %v, %v, want %v", d.Headers, err, want)
			}
		})
	}
}

func TestTemplatesApplyToRefusalsWithoutAResult(t *testing.T) {
	const rules = `version: 1
on_unreachable: deny
on_full: refuse
buckets: {b: {limit: 1, window: 1h}}
routes: {"*": [b]}
response: {headers: {Left: "{remaining}"}, refusal: {status: 503, body: ["{retry_after}", "{limit}"]}}`
	synctest.Test(t, func(t *testing.T) {
		l, c, network := limitertest.Start(t, rules, "a", "b")
		var b limiter.Batch
		decide := func(account int) *limiter.Item {
			b.Reset()
			item := b.Add(&policy.Request{Route: "GET /", Caller: policy.Caller{Account: fmt.Sprint(account)}})
			l.DecideBatch(t.Context(), &b)
			return item
		}
		if _, err := c.Block(t.Context(), cluster.Block{Caller: decide(0).Caller(), Rest: time.Hour}); err != nil {
			t.Fatal(err)
		}
		network.Crash("b")
		seen := make(map[limiter.Reason]string)
		for account := range 3000 {
			d := &decide(account).Decision
			seen[d.Reason] = fmt.Sprintf("%d %v %s", d.Status, d.Headers, d.Body)
		}
		for reason, wait := range map[limiter.Reason]int{limiter.ReasonBlocked: 3600, limiter.ReasonFull: 1, limiter.ReasonUnreachable: 1} {
			if want := fmt.Sprintf("503 [{Retry-After %d}] [%[1]d,null]", wait); seen[reason] != want {
				t.Errorf("%s: got %s, want %s", reason, seen[reason], want)
			}
		}
	})
}
