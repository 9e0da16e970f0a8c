package limiter_test

import (
	"testing"
	"time"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

func TestRetryAfterKnowsThatAnOverrideEnds(t *testing.T) {
	for _, c := range []struct {
		span        string
		used, limit int
		cost, want  string
	}{
		{"period: month", 1, 1, "1", "5"},
		{"period: month, report: true", 1, 0, "1", "5"},
		{"period: month", 1, 1, "9", "5"},
		{"fixed: 1h", 1, 1, "1", "5"},
		{"fixed: 1h", 1, 1, "10", "3600"}, // it would not pass then either
		{"fixed: 1h, block_for: 2h", 1, 1, "1", "7200"},
		{"window: 1h", 1, 1, "1", "5"},
		{"window: 1h", 1, 0, "1", "5"},
		{"window: 1h", 10, 1, "1", "360"},
	} {
		limitertest.WithBuckets(t, "  m: {limit: 10, counts: cost, key: [params.org], "+c.span+"}", func(t *testing.T, s *limitertest.Nodes) {
			s.Take(c.used, "m", "acme", "")
			s.Set(limiter.Override{Limits: amounts{"m": int64(c.limit)}, Until: s.Clock.Now().Add(5 * time.Second)})
			same(t, c.span, s.Decide("m", "acme", `"cost":`+c.cost).Headers[0], limiter.Header{Name: "Retry-After", Value: c.want})
		})
	}
}

func TestRetryAfterWaitsForTheLastOverrideThatRefuses(t *testing.T) {
	limitertest.WithBuckets(t, "  m: {limit: 1, period: month, key: [params.org], flags: {PRO: 9}, report: true}", func(t *testing.T, s *limitertest.Nodes) {
		s.Take(2, "m", "acme", asPro)
		s.Set(limiter.Override{Name: "a", Flags: []string{}, Until: s.Clock.Now().Add(time.Minute)})
		s.Set(limiter.Override{Name: "b", Limits: amounts{"m": 2}, Until: s.Clock.Now().Add(time.Second)})
		same(t, "with the remembered plan", s.Decide("m", "acme", `"action":"peek"`).Results[0].RetryAfter, time.Minute)
		s.Clock.Advance(time.Minute)
		same(t, "allowed", s.Take(1, "m", "acme", asPro), 1)
	})
}
