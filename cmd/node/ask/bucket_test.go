package ask

import "testing"

func TestDebtFollowsFromTheDelays(t *testing.T) {
	for _, tt := range []struct {
		name       string
		bucket     bucket
		cost, want int64
	}{
		{"one unit", bucket{Limit: 100, RetryAfter: 5436, ResetAfter: 9000}, 1, 150},
		{"many units", bucket{Limit: 100, RetryAfter: 7200, ResetAfter: 9000}, 50, 150},
		{"full", bucket{Limit: 100, RetryAfter: 1800, ResetAfter: 3600}, 50, 0},
		{"full of requests", bucket{Limit: 100, RetryAfter: 36, ResetAfter: 3600}, 50, 0},
		{"full, with a rounded delay", bucket{Limit: 1e6, RetryAfter: 0.001, ResetAfter: 1}, 1, 0},
		{"the whole limit", bucket{Limit: 1, RetryAfter: 10, ResetAfter: 10}, 1, 0},
	} {
		if got := tt.bucket.debt(tt.cost); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}
