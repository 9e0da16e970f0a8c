package shard_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

// Each test in this file provokes one race very often, and checks the whole state at the end.

const workers = 8

// race runs f in several goroutines that begin together.
func race(f func(worker int)) {
	var wg sync.WaitGroup
	begin := make(chan struct{})
	for worker := range workers {
		wg.Go(func() {
			<-begin
			f(worker)
		})
	}
	close(begin)
	wg.Wait()
}

// longWindow returns a rule whose counts do not drain during a test.
func longWindow(t testing.TB, limit int64) leaky.Rule { return rule(t, limit, 24*time.Hour) }

// All workers insert the same keys in the same order, so they compete for each entry.
func TestRaceToClaimOneSlot(t *testing.T) {
	for name, fingerprint := range families() {
		t.Run(name, func(t *testing.T) {
			const keys, limit = 300, 3
			table, r := shard.NewTable(shard.NewRoom(0)), longWindow(t, limit)
			var admitted [keys]atomic.Int64
			race(func(int) {
				for key := range uint64(keys) {
					if table.Take(&leaky.Check{Fingerprint: fingerprint(key), Rule: r, Cost: 1}, t0).Allowed {
						admitted[key].Add(1)
					}
				}
			})
			for key := range admitted {
				if n := admitted[key].Load(); n != limit {
					t.Errorf("key %d: admitted %d, want %d", key, n, limit)
				}
			}
			if table.Len() != keys {
				t.Errorf("%d words, want %d", table.Len(), keys)
			}
		})
	}
}

// Some workers insert keys, so that the table grows, while all take from keys that the
// rebuilds move.
func TestRaceOfTakesWithGrowth(t *testing.T) {
	const contended, limit, fresh = 50, 1000, 4000
	table, r := shard.NewTable(shard.NewRoom(0)), longWindow(t, limit)
	var admitted [contended]atomic.Int64
	race(func(worker int) {
		for i := range fresh {
			if worker%2 == 0 {
				c := leaky.Check{Fingerprint: uint64(1_000_000*(worker+1) + i), Rule: r, Cost: 1}
				if got := table.Take(&c, t0); !got.Allowed || got.Remaining != limit-1 {
					t.Errorf("a fresh key: %+v", got)
				}
			}
			key := i % contended
			if table.Take(&leaky.Check{Fingerprint: uint64(key + 1), Rule: r, Cost: 1}, t0).Allowed {
				admitted[key].Add(1)
			}
		}
	})
	// Each gets 640 takes.
	for key := range admitted {
		if n := admitted[key].Load(); n != workers*fresh/contended {
			t.Errorf("key %d: admitted %d, want %d", key, n, workers*fresh/contended)
		}
		left := table.Peek(&leaky.Check{Fingerprint: uint64(key + 1), Rule: r}, t0).Remaining
		if left != limit-workers*fresh/contended {
			t.Errorf("key %d: %d remain", key, left)
		}
	}
	if want := contended + workers/2*fresh; table.Len() != want {
		t.Errorf("%d words, want %d", table.Len(), want)
	}
	table.Rebuild(t0)
	if table.Generations() != 1 {
		t.Errorf("%d generations after a rebuild", table.Generations())
	}
}

// A rebuild drops expired words while workers take from the same keys again.
func TestRaceOfTakesWithExpiry(t *testing.T) {
	const keys, rounds = 16, 400
	table := shard.NewTable(shard.NewRoom(0))
	brief := rule(t, 1, time.Millisecond)
	for round := range int64(rounds) {
		now := t0 + round*2*int64(time.Millisecond) // all have expired
		var admitted [keys]atomic.Int64
		race(func(worker int) {
			if worker == 0 {
				table.Rebuild(now)
				return
			}
			for key := range admitted {
				if table.Take(&leaky.Check{Fingerprint: uint64(key + 1), Rule: brief, Cost: 1}, now).Allowed {
					admitted[key].Add(1)
				}
			}
		})
		for key := range admitted {
			if n := admitted[key].Load(); n != 1 {
				t.Fatalf("round %d, key %d: admitted %d, want 1", round, key, n)
			}
		}
	}
}

// A rebuild must not restore a word that a refund has lowered.
func TestRaceOfRefundsWithRebuild(t *testing.T) {
	table, r := shard.NewTable(shard.NewRoom(0)), longWindow(t, 1000)
	c := leaky.Check{Fingerprint: 7, Rule: r, Cost: 1}
	var balance atomic.Int64
	race(func(worker int) {
		for range 3000 {
			switch worker {
			case 0:
				table.Rebuild(t0)
				table.Merge(uint64(1000+balance.Load()), leaky.Word(t0+1), t0) // something to drop next
			case 1, 2, 3:
				if table.Take(&c, t0).Allowed {
					balance.Add(1)
				}
			case 4:
				// Refund no more than was taken, so that the count is never clamped.
				if n := balance.Load(); n > 0 && balance.CompareAndSwap(n, n-1) {
					table.Refund(&c, t0)
				}
			default:
				table.Peek(&c, t0)
			}
		}
	})
	if left := table.Peek(&leaky.Check{Fingerprint: 7, Rule: r}, t0).Remaining; left != 1000-balance.Load() {
		t.Errorf("%d remain, want %d", left, 1000-balance.Load())
	}
}

// Copies are merged while the same keys are taken and the table grows.
func TestRaceOfMergesWithTakes(t *testing.T) {
	const keys = 2000
	table, r := shard.NewTable(shard.NewRoom(0)), longWindow(t, 10)
	interval := leaky.Word(24 * time.Hour / 10)
	race(func(worker int) {
		for key := range uint64(keys) {
			if worker%2 == 0 {
				table.Merge(key+1, leaky.Word(t0)+interval*2, t0)
			} else {
				table.Take(&leaky.Check{Fingerprint: key + 1, Rule: r, Cost: 1}, t0)
			}
		}
	})
	// Each key gets four takes, and a copy with two units. Depending on the order, the
	// copy adds up to two.
	for key := range uint64(keys) {
		if word := table.Get(key + 1); word < leaky.Word(t0)+4*interval || word > leaky.Word(t0)+6*interval {
			t.Fatalf("key %d: word %d, want 4 to 6 intervals", key, (word-leaky.Word(t0))/interval)
		}
	}
}

// Each clear allows at most one more take.
func TestRaceOfClearingWithTakes(t *testing.T) {
	table, r := shard.NewTable(shard.NewRoom(0)), longWindow(t, 1)
	var admitted atomic.Int64
	var clears atomic.Int64
	race(func(worker int) {
		for i := range 2000 {
			if worker == 0 {
				if i%20 == 0 {
					clears.Add(1)
					table.Clear()
				}
				continue
			}
			if table.Take(&leaky.Check{Fingerprint: 5, Rule: r, Cost: 1}, t0).Allowed {
				admitted.Add(1)
			}
		}
	})
	if n := admitted.Load(); n < 1 || n > clears.Load()+1 {
		t.Errorf("admitted %d, want 1 to %d", n, clears.Load()+1)
	}
	table.Clear()
	if table.Len() != 0 || table.Entries() > 16 {
		t.Errorf("%d words, %d slots after a clear", table.Len(), table.Entries())
	}
}

// Range must return each key once, and every key that was in the table before it began.
func TestRaceOfRangeWithGrowth(t *testing.T) {
	const before = 500
	table, r := shard.NewTable(shard.NewRoom(0)), longWindow(t, 1)
	for key := range uint64(before) {
		table.Take(&leaky.Check{Fingerprint: key + 1, Rule: r, Cost: 1}, t0)
	}
	race(func(worker int) {
		for i := range 2000 {
			if worker > 0 {
				table.Take(&leaky.Check{Fingerprint: uint64(10_000*worker + i), Rule: r, Cost: 1}, t0)
				continue
			}
			if i%50 > 0 {
				continue
			}
			seen := make(map[uint64]bool)
			table.Range(t0, func(fingerprint uint64, _ leaky.Word) bool {
				if seen[fingerprint] {
					t.Errorf("fingerprint %d comes twice", fingerprint)
				}
				seen[fingerprint] = true
				return true
			})
			for key := range uint64(before) {
				if !seen[key+1] {
					t.Errorf("key %d is missing", key)
				}
			}
		}
	})
}

// The workers never exceed the capacity. A worker that loses a race for an entry must release
// the room that it has reserved.
func TestRaceForCapacity(t *testing.T) {
	room := shard.NewRoom(1000)
	room.SetOnFull(shard.Refuse)
	tables := []*shard.Table{shard.NewTable(room), shard.NewTable(room), shard.NewTable(room)}
	r := rule(t, 1, time.Hour)
	var named, invented atomic.Int64
	race(func(worker int) {
		for i := range uint64(1000) {
			// Odd fingerprints belong to callers without account.
			key := 2*i + uint64(worker%2)
			if tables[i%3].Take(&leaky.Check{Fingerprint: key + 2, Rule: r, Cost: 1}, t0).Allowed {
				if worker%2 == 1 {
					invented.Add(1)
				} else {
					named.Add(1)
				}
			}
		}
	})
	if held := room.Held(); held > 1000 || held != named.Load()+invented.Load() {
		t.Errorf("%d held, %d and %d admitted, want 1000 at most", held, named.Load(), invented.Load())
	}
	if invented.Load() > 500 {
		t.Errorf("%d without account, want 500 at most", invented.Load())
	}
	// A worker that loses a race holds capacity for an instant, so a few takes may have been
	// turned away too early. Fill that capacity now.
	for key := uint64(10_000); key < 12_000; key += 2 {
		tables[0].Take(&leaky.Check{Fingerprint: key, Rule: r, Cost: 1}, t0)
	}
	if held := room.Held(); held != 1000 {
		t.Errorf("%d held, want 1000", held)
	}
	for _, table := range tables {
		table.Clear()
	}
	if held := room.Held(); held != 0 {
		t.Errorf("%d held after all tables were cleared, want 0", held)
	}
}
