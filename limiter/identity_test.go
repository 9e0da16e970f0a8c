package limiter_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

func TestRefundFindsTheCountOfItsTakeUnderEveryKey(t *testing.T) {
	keys := []string{"", "key: [caller],", "key: [account],", "key: [params.org, caller],", "key: [ip],", "key: [],"}
	kinds := []string{"window: 1h", "period: month", "period: month, report: true", "fixed: 1h", "rolling: 1h"}
	for _, name := range []string{"orders", "orders::shop"} {
		for _, key := range keys {
			for _, kind := range kinds {
				if key == "key: [ip]," && strings.Contains(kind, "report") {
					continue // loading refuses it
				}
				rules := fmt.Sprintf("version: 1\nbuckets: {%q: {limit: 5, %s %s, refund_on: [5xx]}}\n", name, key, kind) +
					fmt.Sprintf("routes: {GET /:org/:shop: [%q]}", name)
				synctest.Test(t, func(t *testing.T) {
					l, _, _ := limitertest.Start(t, rules, "n1")
					expectRefunds(t, l, rules, `"account":"1","ip":"192.0.2.1"`)
					if key != "key: [account]," {
						expectRefunds(t, l, rules, `"account":"","ip":"192.0.2.1"`)
					}
				})
			}
		}
	}
}

func expectRefunds(t *testing.T, l *limiter.Limiter, rules, caller string) {
	take := `"method":"GET","path":"/acme/7","caller":{` + caller + `}`
	for range 5 {
		limitertest.DecideText(t, l, refundOf(take, limitertest.DecideText(t, l, take)))
	}
	same(t, rules+"\nfor "+caller, fmt.Sprint(spentIn(t, l, take)), "[0]")
}

func TestReceiptOfAnotherCountIsWarnedOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		config := limiter.Config{Log: slog.New(slog.NewTextHandler(&log, nil))}
		l, _, _ := limitertest.StartWith(t, config, edited, "n1")
		d := limitertest.DecideText(t, l, searchOfAcme)
		warning := func(take string) string {
			var answer struct{ Warning string }
			refund := limitertest.DecideText(t, l, refundOf(take, d))
			same(t, "error", json.Unmarshal(refund.AppendJSON(nil), &answer), nil)
			return answer.Warning
		}
		const want = "the bucket monthly has refunded nothing, because its receipt is for another count; " +
			"send the caller, route and params of the take"
		same(t, "another organisation", warning(strings.Replace(searchOfAcme, "acme", "globex", 1)), want)
		same(t, "no organisation", warning(`"buckets":["monthly"]`), want)
		same(t, "log lines", strings.Count(log.String(), "a refund has found no count"), 1)
		time.Sleep(2 * time.Hour)
		same(t, "after the count of hourly has expired", warning(searchOfAcme), "")
	})
}

func TestCustomerWithALongNameInAPathKeepsItsCountAndStaysListed(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(edited)
		whole, long := strings.Repeat("x", 256), strings.Repeat("x", 16_000)
		for i, org := range []string{whole, whole + "x", long, long + "x", "x" + strings.Repeat("%C3%A4", 200)} {
			for range i + 1 {
				limitertest.DecideText(t, s.Next(), `"method":"GET","path":"/orgs/`+org+`/search"`)
			}
		}
		time.Sleep(time.Second) // the names reach all nodes
		list, err := s.Next().Usage(t.Context(), ofMonthly)
		same(t, "error", err, nil)
		used := map[string]int64{}
		for i := range list.Len() {
			u, _ := list.At(i)
			org := u.Key["org"]
			same(t, "a valid name of at most 256 bytes", utf8.ValidString(org) && len(org) <= 256, true)
			used[org] += u.Used
		}
		same(t, "the count of a name that fits", used[whole], 1)
		same(t, "all counts", fmt.Sprint(slices.Sorted(maps.Values(used))), "[1 2 3 4 5]")
	})
}
