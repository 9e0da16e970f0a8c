package customers_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"weir/internal/records"
	"weir/limiter"
	"weir/tests/kit/limitertest"
)

// Each write of a record first removes those that have expired, so it would wait for all names of a month.
func TestNamesOfAMonthExpireOverAnHour(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		for i := range 1000 {
			s.Take(1, "monthly", fmt.Sprint(i), "")
		}
		s.Clusters[0].FlushNotes(t.Context())
		bySecond := make(map[int64]int)
		for r := range s.Clusters[0].Records().All(records.Names) {
			bySecond[r.Expires.Unix()]++
		}
		seconds := slices.Sorted(maps.Keys(bySecond))
		clock := func(second int64) string { return time.Unix(second, 0).UTC().Format(time.DateTime) }
		same(t, "the first", clock(seconds[0]), "2026-03-04 02:00:01")
		same(t, "the last", clock(seconds[len(seconds)-1]), "2026-03-04 02:59:57")
		same(t, "the most in one second", slices.Max(slices.Collect(maps.Values(bySecond))), 4)
	})
}

func TestNoticeOfAVisitorNamesNoOrganisation(t *testing.T) {
	const bucket = "  seats: {limit: 1, period: month, key: [params.org, caller], report: true, notify: [100%]}"
	limitertest.WithBuckets(t, bucket, func(t *testing.T, s *limitertest.Nodes) {
		var keys []map[string]string
		s.Notify = func(e limiter.Event) { keys = append(keys, e.Key) }
		s.Take(1, "seats", "acme", `"caller":{"ip":"203.0.113.7"}`)
		s.Take(1, "seats", "acme", `"caller":{"account":"7"}`)
		same(t, "keys", fmt.Sprint(keys), "[map[] map[account:7 credential:session org:acme]]")
	})
}
