package limiter_test

import (
	"fmt"
	"testing"

	"weir/tests/kit/limitertest"
)

func TestVisitorsBehindATranslatorCountAsTheirIPv4Addresses(t *testing.T) {
	const buckets = "  visits: {limit: 2, window: 1h, exempt: [198.51.100.0/24, '64:ff9b::203.0.113.0/120']}"
	limitertest.WithBuckets(t, buckets, func(t *testing.T, s *limitertest.Nodes) {
		for _, c := range []struct {
			ip      string
			allowed int
		}{
			{"64:ff9b::192.0.2.1", 2}, {"64:ff9b::192.0.2.2", 2}, {"192.0.2.1", 0}, {"[64:FF9B::c000:202]:443", 0},
			{"64:ff9b::198.51.100.1", 3}, {"64:ff9b::203.0.113.1", 3},
			{"64:ff9b::1:0:1", 2}, {"64:ff9b::1:0:2", 0}, // outside the /96, a /64 is still one visitor
		} {
			same(t, c.ip, s.Take(3, "visits", "", fmt.Sprintf(`"caller":{"ip":%q}`, c.ip)), c.allowed)
		}
	})
}
