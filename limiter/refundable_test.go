package limiter_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

const refunding = `
version: 1
buckets:
  user:   {limit: 1, window: 1h}
  daily:  {limit: 100, period: day, key: [params.org], report: true, refund_on: [4xx], flags: {TOP: unlimited}}
  tokens: {limit: 100, fixed: 1h, counts: costs.tokens, enforce: false, refund_on: [500]}
routes:
  GET /orgs/:org/search: [{daily: 3}, tokens]
  "*": [user]
`

const searchOfAcme = `"method":"GET","path":"/orgs/acme/search"`

func withRefunds(t *testing.T, test func(t *testing.T, l *limiter.Limiter, log *strings.Builder)) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l, _, _ := limitertest.StartWith(t, limiter.Config{Log: slog.New(slog.NewTextHandler(&log, nil))}, refunding, "n1")
		test(t, l, &log)
	})
}

// usedByAcme returns the counts of daily and tokens.
func usedByAcme(t *testing.T, l *limiter.Limiter) string {
	d := limitertest.DecideText(t, l, searchOfAcme+`,"action":"peek"`)
	return fmt.Sprint(d.Results[0].Used, d.Results[1].Used)
}

func TestUndoReturnsWhatTheTakeHasSpent(t *testing.T) {
	withRefunds(t, func(t *testing.T, l *limiter.Limiter, _ *strings.Builder) {
		const take = searchOfAcme + `,"costs":{"tokens":40}`
		limitertest.DecideText(t, l, take)
		d := limitertest.DecideText(t, l, take)
		_, listed, _ := strings.Cut(string(d.AppendJSON(nil)), `"refundable":`)
		daily, tokens := d.Refundable[0].Receipt, d.Refundable[1].Receipt
		same(t, "answer", listed, `[{"bucket":"daily","statuses":["4xx"],"receipt":"`+daily+`"},{"bucket":"tokens","statuses":["500"],"within":3600,"receipt":"`+tokens+`"}]}`)
		same(t, "beyond a limit in shadow mode", fmt.Sprint(limitertest.DecideText(t, l, take).Refundable), "[{daily [4xx] 0s "+daily+"}]")
		same(t, "a peek", len(limitertest.DecideText(t, l, take+`,"action":"peek"`).Refundable), 0)
		same(t, "before", usedByAcme(t, l), "9 80")
		limitertest.DecideText(t, l, take+`,"action":"refund","undo":["daily"]`)
		same(t, "one bucket", usedByAcme(t, l), "6 80")
		limitertest.DecideText(t, l, take+`,"action":"refund","undo":["daily","tokens"]`)
		same(t, "both", usedByAcme(t, l), "3 40")

		takenAt, err := time.Parse(time.RFC3339, d.ReservedAt)
		same(t, "error", err, nil)
		yesterday := takenAt.AddDate(0, 0, -1).Format(time.RFC3339)
		limitertest.DecideText(t, l, take+`,"action":"refund","undo":["daily"],"reserved_at":"`+yesterday+`"`)
		same(t, "a take of the last period", usedByAcme(t, l), "3 40")
	})
}

func TestRefusedRequestSpendsNothingRefundable(t *testing.T) {
	withRefunds(t, func(t *testing.T, l *limiter.Limiter, _ *strings.Builder) {
		limitertest.DecideText(t, l, `"buckets":["user"]`)
		for _, fields := range []string{
			`"buckets":["daily","user"],"params":{"org":"acme"}`,
			`"method":"GET","path":"/orgs/acme/x/../search"`, // counts in both routes
		} {
			d := limitertest.DecideText(t, l, fields)
			same(t, fields, fmt.Sprint(d.Status, d.Refundable), "429 []")
			same(t, fields, usedByAcme(t, l), "0 0")
		}
	})
}

func TestInvalidUndoIsAnError(t *testing.T) {
	withRefunds(t, func(t *testing.T, l *limiter.Limiter, _ *strings.Builder) {
		for want, request := range map[string]policy.Request{
			"undo: only the action refund has this field": {Undo: []string{"user"}},
			"undo: name at least one bucket":              {Action: "refund", Undo: []string{}},
			`undo: unknown bucket "dayly"`:                {Action: "refund", Undo: []string{"dayly"}},
			"undo: 65 buckets, at most 64":                {Action: "refund", Undo: make([]string, 65)},

			"receipts: give one for each bucket in undo":                     {Action: "refund", Receipts: []string{"x"}},
			"receipts: not a receipt; send those that the take has answered": {Action: "refund", Undo: []string{"user"}, Receipts: []string{"AAAA"}},
		} {
			request.Route = "*"
			_, err := l.Decide(t.Context(), &request)
			same(t, "error", fmt.Sprint(err), want)
		}
	})
}

func TestRequestOfProxyCountsAndIsLoggedOnce(t *testing.T) {
	withRefunds(t, func(t *testing.T, l *limiter.Limiter, log *strings.Builder) {
		for range 3 {
			var b limiter.Batch
			item := b.Add(&policy.Request{Caller: policy.Caller{Account: "1"}})
			item.Method, item.Target = "GET", "/orgs/acme/search"
			l.DecideBatch(t.Context(), &b)
		}
		same(t, "counts", usedByAcme(t, l), "9 3")
		same(t, "log lines, one for each bucket", strings.Count(log.String(), "refund_on does not apply"), 2)
	})
}
