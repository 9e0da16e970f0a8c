package policy_test

import (
	"testing"
	"time"

	"weir/policy"
)

func TestParseWindow(t *testing.T) {
	day := 24 * time.Hour
	for _, c := range []struct {
		text string
		want time.Duration
	}{
		{"1ms", time.Millisecond}, {"1000us", time.Millisecond}, {"1000µs", time.Millisecond}, {"1000001ns", time.Millisecond + 1},
		{"0.5s", 500 * time.Millisecond}, {".5s", 500 * time.Millisecond}, {"10s", 10 * time.Second}, {"1h30m", 90 * time.Minute},
		{"1d", day}, {"1.5d", 36 * time.Hour}, {"1d12h", 36 * time.Hour}, {"12h1d", 36 * time.Hour}, {"366d", 366 * day}, {"8784h", 366 * day},
		{"365d23h59m60s", 366 * day}, {"1 minute", time.Minute}, {"1H", time.Hour}, {" 1 Hour 30 mins ", 90 * time.Minute}, {"2w", 14 * day},
	} {
		if got, err := policy.ParseWindow(c.text); err != nil || got != c.want {
			t.Errorf("%q: got %v and %v, want %v", c.text, got, err, c.want)
		}
	}
	for _, text := range []string{
		"0s", "0d", "999us", "366d1ns", "8785h", "367d", "183d184d", "200000d", "99999999999999999999d", "99999999999999999999h", "9999999999999999999999ns",
		"", "0", "10", "s", "d", "-1s", "+1s", "1d-1h", "1M", "1 month", "1 000s", "53w", "1e3s", "0x1s", ".s", "1..5s", "1.2.3s", "1_0s", "١s", "1s,", "1m2", "1m0",
	} {
		if got, err := policy.ParseWindow(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}
