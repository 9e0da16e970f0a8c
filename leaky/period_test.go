package leaky_test

import (
	"math"
	"testing"
	"time"
	"unsafe"

	"weir/leaky"
)

func TestPeriodCountsAbsolutely(t *testing.T) {
	plan := func(limit int64) leaky.Rule {
		return mustRule(t, leaky.Period, limit, 24*time.Hour).EndingIn(time.Hour)
	}
	allowed := leaky.Flags{Allowed: true}
	half, _ := plan(1000).Take(0, t0, 500)
	for name, c := range map[string]struct {
		word        leaky.Word
		limit, cost int64
		want        leaky.Result
	}{
		"the rest":        {half, 1000, 500, leaky.Result{Flags: allowed}},
		"one more":        {half, 1000, 501, leaky.Result{Remaining: 500, RetryAfter: time.Hour}},
		"above the limit": {half, 1000, math.MaxInt64, leaky.Result{Never: true, Remaining: 500}},
		"larger plan":     {half, leaky.MaxPeriodLimit, 1, leaky.Result{Flags: allowed, Remaining: 49_999_999_499}},
		"smaller plan":    {half, 100, 1, leaky.Result{Remaining: -400, RetryAfter: time.Hour}},
		"ban":             {half, 0, 0, leaky.Result{Remaining: -500, RetryAfter: time.Hour}},
		"charged":         {plan(1000).Charge(half, t0, 700), 1000, 0, leaky.Result{Flags: allowed, Remaining: -200}},
		"huge charge":     {plan(1).Charge(half, t0, math.MaxInt64), 1, 1, leaky.Result{Remaining: 2 - 1<<36, RetryAfter: time.Hour}},
		"refunded":        {plan(100).Refund(half, t0, 1), 1000, 0, leaky.Result{Flags: allowed, Remaining: 501}},
		"huge refund":     {plan(1000).Refund(half, t0, 501), 1000, 0, leaky.Result{Flags: allowed, Remaining: 1000}},
		"merged":          {leaky.Merge(half, plan(1000).Charge(0, t0+9000*second, 1)), 1000, 0, leaky.Result{Flags: allowed, Remaining: 500}},
	} {
		c.want.ResetAfter = time.Hour
		if next, got := plan(c.limit).Take(c.word, t0+3000*second, c.cost); got != c.want || next < c.word {
			t.Errorf("%s: got %+v, want %+v; word %d became %d", name, got, c.want, c.word, next)
		}
	}
	if leaky.Expired(half, t0+3659*second) || !leaky.Expired(half, t0+3720*second) {
		t.Error("the word does not expire one to two minutes after its period")
	}
}

// Snapshots hold these values.
func TestPeriodKeepsItsFormat(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	c := leaky.Check{Fingerprint: 7, Rule: mustRule(t, leaky.Period, 9, time.Hour)}
	c.InPeriod(now.Add(time.Minute), now)
	if w := c.Rule.Charge(0, now.UnixNano(), 5); c.Fingerprint != 0xa27fbf434473303d || w != 1<<62|5<<26|30_000_002 {
		t.Errorf("fingerprint %#x, word %#x", c.Fingerprint, w)
	}
}

func TestResultFitsRegisters(t *testing.T) {
	if size := unsafe.Sizeof(leaky.Result{}); size > 32 {
		t.Errorf("a Result has %d bytes; see the comment of Flags", size)
	}
}
