package shard_test

import (
	"math"
	"math/big"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
	"weir/shard"
)

// ledger is a model of one count. It knows no instants, only the time in which its content drains.
// It multiplies in unbounded integers.
type ledger struct {
	window, maxDebt int64
	limit           int64
	used            int64
}

func (l *ledger) unit() int64 { return l.window / l.limit }
func (l *ledger) full() int64 { return l.unit() * l.limit }

// counted returns the part of the content that matters. A count that cannot owe is at most full.
func (l *ledger) counted() int64 {
	if l.maxDebt == 0 {
		return min(l.used, l.full())
	}
	return l.used
}

// plus returns the content with that many units more, or fewer.
func (l *ledger) plus(units int64) int64 {
	sum := new(big.Int).Mul(big.NewInt(units), big.NewInt(l.unit()))
	switch sum.Add(sum, big.NewInt(l.counted())); {
	case sum.Sign() < 0:
		return 0
	case !sum.IsInt64():
		return math.MaxInt64
	}
	return sum.Int64()
}

func (l *ledger) peek(cost int64) (r leaky.Result) {
	if l.limit == 0 {
		return leaky.Result{RetryAfter: time.Duration(l.window), ResetAfter: time.Duration(l.window)}
	}
	spent := (l.counted() + l.unit() - 1) / l.unit()
	r.Remaining, r.ResetAfter = max(l.limit-spent, 0), time.Duration(l.counted())
	r.Allowed, r.Never = cost <= r.Remaining, cost > l.limit
	if !r.Allowed && !r.Never {
		r.RetryAfter = time.Duration(l.plus(cost) - l.full())
	}
	return r
}

func (l *ledger) apply(action string, cost int64) leaky.Result {
	switch {
	case action == "peek", action == "take" && (cost == 0 || !l.peek(cost).Allowed):
		return l.peek(cost)
	case action == "take":
		l.used = l.plus(cost)
		return l.peek(0)
	case action == "reset":
		l.used = 0
	case l.limit == 0 || cost == 0:
	case action == "charge":
		l.used = max(l.used, min(l.plus(cost), l.full()+l.maxDebt))
	case action == "refund":
		l.used = l.plus(-cost)
	}
	r := l.peek(1)
	r.Allowed = true
	return r
}

func TestActionsAgreeWithModelWhileLimitsChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		window := rapid.SampledFrom([]time.Duration{time.Millisecond, 7 * time.Second, time.Hour, leaky.MaxWindow}).Draw(t, "window")
		kind := rapid.SampledFrom([]leaky.Kind{leaky.Meter, leaky.Bucket}).Draw(t, "kind")
		model := ledger{window: int64(window)}
		if kind == leaky.Meter {
			model.maxDebt = int64(max(10*window, time.Hour))
		}
		table, now := shard.NewTable(shard.NewRoom(0)), int64(1_800_000_000_000_000_000)
		actions := map[string]func(*leaky.Check, int64) leaky.Result{
			"take": table.Take, "peek": table.Peek, "charge": table.Charge, "refund": table.Refund, "reset": table.Reset,
		}
		for range 100 {
			pause := rapid.Int64Range(0, int64(window)).Draw(t, "pause")
			now, model.used = now+pause, max(model.used-pause, 0)
			model.limit = rapid.Int64Range(0, min(int64(window/time.Microsecond), leaky.MaxLimit)).Draw(t, "limit")
			rule, err := leaky.NewRule(kind, model.limit, window)
			if err != nil {
				t.Fatal(err)
			}
			action := rapid.SampledFrom([]string{"take", "charge", "peek", "refund", "take", "reset"}).Draw(t, "action")
			cost := rapid.OneOf(rapid.Int64Range(0, model.limit), rapid.Int64Range(0, 3*model.limit), rapid.Int64Min(0)).Draw(t, "cost")
			got := actions[action](&leaky.Check{Fingerprint: 2, Rule: rule, Cost: cost}, now)
			if want := model.apply(action, cost); got != want {
				t.Fatalf("%s %d of %d: got %+v, want %+v", action, cost, model.limit, got, want)
			}
		}
	})
}

func TestConcurrentChargesAddUpWhileTableGrows(t *testing.T) {
	const now, counts = 1, 2000
	rule, err := leaky.NewRule(leaky.Meter, 10, 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	table := shard.NewTable(shard.NewRoom(0))
	fingerprint := func(i uint64) uint64 { return (i + 1) * 0x9e3779b97f4a7c15 }
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for i := range uint64(counts) {
				table.Charge(&leaky.Check{Fingerprint: fingerprint(i), Rule: rule, Cost: 3}, now)
			}
		})
	}
	callers.Wait()
	for i := range uint64(counts) {
		if got := time.Duration(table.Get(fingerprint(i)) - now); got != 24*time.Second {
			t.Fatalf("bucket %d drains in %s, want 24s", i, got)
		}
	}
}
