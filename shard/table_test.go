package shard_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

const t0 = 1_700_000_000 * int64(time.Second)

func rule(t testing.TB, limit int64, window time.Duration) leaky.Rule {
	t.Helper()
	r, err := leaky.NewRule(leaky.Bucket, limit, window)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Many goroutines take from three counts, one of each kind. They also insert keys that
// expire after a millisecond, so that rebuilds drop nearly the whole table again and again.
func TestContendedKeysAdmitExactlyTheLimitAcrossRebuilds(t *testing.T) {
	const workers, rounds = 64, 300
	table := shard.NewTable(shard.NewRoom(0))
	var contended [3]leaky.Check
	var admitted [3]atomic.Int64
	for i, kind := range []leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Lockout} {
		r, err := leaky.NewRule(kind, 500, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		contended[i] = leaky.Check{Fingerprint: uint64(i + 1), Rule: r, Cost: 1}
	}
	brief := rule(t, 1, time.Millisecond)
	// The test spans 20 ms of this clock, in which no unit of the three counts drains.
	var clock atomic.Int64
	var fresh atomic.Uint64
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for i := range rounds {
				now := t0 + clock.Add(int64(time.Microsecond))
				if !table.Take(&leaky.Check{Fingerprint: 10 + fresh.Add(1), Rule: brief, Cost: 1}, now).Allowed {
					t.Error("a fresh key was refused")
				}
				for k, c := range contended {
					if table.Take(&c, now).Allowed {
						admitted[k].Add(1)
					}
				}
				if i%100 == 50 {
					table.Rebuild(now)
				}
			}
		})
	}
	wg.Wait()
	for k := range contended {
		if got := admitted[k].Load(); got != 500 {
			t.Errorf("%s: admitted %d, want 500", contended[k].Rule.Kind(), got)
		}
	}
	if n := table.Len(); n >= workers*rounds {
		t.Errorf("%d words are left: no rebuild dropped any", n)
	}
	table.Rebuild(t0 + second)
	if n := table.Len(); n != 3 {
		t.Errorf("%d words live, want the three contended ones", n)
	}
}

func TestRebuildsByInsertionKeepWhatLives(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	brief, long := rule(t, 1, time.Millisecond), rule(t, 1, time.Hour)
	for i := range int64(10_000) {
		now := t0 + i*int64(time.Microsecond)
		table.Take(&leaky.Check{Fingerprint: uint64(i + 1_000), Rule: brief, Cost: 1}, now)
		if i%100 == 0 {
			table.Take(&leaky.Check{Fingerprint: uint64(i/100 + 1), Rule: long, Cost: 1}, now)
		}
	}
	if n := table.Len(); n >= 10_100 {
		t.Fatalf("%d words: no rebuild dropped any", n)
	}
	for key := range uint64(100) {
		if table.Peek(&leaky.Check{Fingerprint: key + 1, Rule: long, Cost: 1}, t0+second).Allowed {
			t.Fatalf("key %d was forgotten", key+1)
		}
	}
}

func TestPeekKeepsTheWord(t *testing.T) {
	for i, kind := range []leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Lockout} {
		r, err := leaky.NewRule(kind, 4, 8*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		// Two of four units are spent: half of the drain time, or a count of two.
		want := leaky.Word([]int64{t0 + 4*second, t0 + 8*second + 2, t0 + 8*second + 2}[i])
		table := shard.NewTable(shard.NewRoom(0))
		table.Take(&leaky.Check{Fingerprint: 1, Rule: r, Cost: 2}, t0)
		for _, cost := range []int64{0, 1, 2, 3, 4, 5, -1} {
			for _, now := range []int64{t0 - second, t0, t0 + 3*second, t0 + 9*second} {
				table.Peek(&leaky.Check{Fingerprint: 1, Rule: r, Cost: cost}, now)
			}
		}
		var held []leaky.Word
		table.Range(t0, func(_ uint64, word leaky.Word) bool { held = append(held, word); return true })
		if len(held) != 1 || held[0] != want {
			t.Errorf("%s: held %d after peeks, want %d", kind, held, want)
		}
	}
}

func TestMergeIgnoresExpiredWords(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	for key, word := range []leaky.Word{0, 1, leaky.Word(t0 - second), leaky.Word(t0 - 1), leaky.Word(t0)} {
		table.Merge(uint64(key+1), word, t0)
	}
	if n := table.Len(); n != 0 {
		t.Fatalf("%d words, want none", n)
	}
	table.Merge(9, leaky.Word(t0+1), t0)
	if n := table.Len(); n != 1 {
		t.Fatalf("%d words, want the live one", n)
	}
}

func TestRefusalsAndPeeksStoreNothing(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	r := rule(t, 1, time.Second)
	table.Peek(&leaky.Check{Fingerprint: 1, Rule: r, Cost: 1}, t0)
	table.Take(&leaky.Check{Fingerprint: 2, Rule: r, Cost: 2}, t0)
	table.Take(&leaky.Check{Fingerprint: 3, Rule: r, Cost: 0}, t0)
	table.Refund(&leaky.Check{Fingerprint: 4, Rule: r, Cost: 1}, t0)
	if n := table.Len(); n != 0 {
		t.Fatalf("%d words, want none", n)
	}
}

func TestRangeStopsWhenFReturnsFalse(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	for key := range uint64(10) {
		table.Take(&leaky.Check{Fingerprint: key + 1, Rule: rule(t, 1, time.Second), Cost: 1}, t0)
	}
	calls := 0
	table.Range(t0, func(uint64, leaky.Word) bool { calls++; return calls < 3 })
	if calls != 3 {
		t.Fatalf("%d calls, want 3", calls)
	}
}
