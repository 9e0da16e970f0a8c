package leaky_test

import (
	"math"
	"testing"
	"time"

	"weir/leaky"
)

func TestChargeStopsAtTheGreatestDebt(t *testing.T) {
	const now = 1_800_000_000_000_000_000
	for _, c := range []struct {
		kind         leaky.Kind
		limit        int64
		window, want time.Duration
	}{
		{leaky.Meter, 100, time.Hour, 11 * time.Hour},
		{leaky.Meter, 100, time.Second, time.Hour + time.Second},
		{leaky.Meter, 1, leaky.MaxWindow, 11 * leaky.MaxWindow},
		{leaky.Meter, 0, time.Hour, 0},
		{leaky.ShortMeter, 100, time.Second, 2 * time.Second},
		{leaky.ShortMeter, 3_000_000, time.Second, 2002 * time.Millisecond},
		{leaky.ShortMeter, 4_000_000_000, time.Second, 5 * time.Second},
		{leaky.Bucket, 100, time.Hour, time.Hour},
		{leaky.Quota, 100, time.Hour, 0},
		{leaky.Lockout, 100, time.Hour, 0},
		{leaky.Cooldown, 1, time.Hour, 0},
	} {
		rule := mustRule(t, c.kind, c.limit, c.window)
		word := rule.Charge(rule.Charge(now, now, math.MaxInt64), now, math.MaxInt64)
		if got := time.Duration(word - now); got != c.want {
			t.Errorf("%s of %d in %s drains in %s, want %s", c.kind, c.limit, c.window, got, c.want)
		}
	}
}

func TestCarryKeepsDebtsAndBannedShares(t *testing.T) {
	const now = 1_800_000_000_000_000_000
	for _, c := range []struct {
		limit                int64
		used, from, to, want time.Duration
	}{
		{100, 150 * time.Minute, time.Hour, time.Minute, 150 * time.Second},
		{100, time.Hour, time.Millisecond, leaky.MaxWindow, 11 * leaky.MaxWindow},
		{0, 30 * time.Minute, time.Hour, time.Minute, 30 * time.Second},
	} {
		word := mustRule(t, leaky.Meter, c.limit, c.to).Carry(leaky.Word(now+c.used), c.from, now)
		if got := time.Duration(word - now); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
