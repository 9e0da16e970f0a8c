//go:build !race

// These tests have one goroutine, so the race detector would find nothing. With it they
// take 50 times as long.

package shard_test

import (
	"runtime"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

// A table drops expired words while it is used, so new keys cannot fill the memory.
func TestTableSizeIsBoundedByLiveWords(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	r := rule(t, 1, time.Millisecond)
	most := 0
	for i := range int64(100_000) {
		table.Take(&leaky.Check{Fingerprint: uint64(i + 1), Rule: r, Cost: 1}, t0+i*int64(time.Microsecond))
		most = max(most, table.Len())
	}
	// A thousand words live at any instant, and twice as many are held before a rebuild.
	if most > 2001 {
		t.Fatalf("held %d words at most, want 2001", most)
	}
}

func TestRebuildFreesMemoryOfExpiredWords(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	before := heap()
	r := rule(t, 1, time.Second)
	for key := range uint64(200_000) {
		table.Take(&leaky.Check{Fingerprint: key + 1, Rule: r, Cost: 1}, t0)
	}
	full := heap()
	if n := table.Len(); n != 200_000 {
		t.Fatalf("%d words, want 200000", n)
	}
	table.Rebuild(t0 + int64(time.Second))
	after := heap()
	if n := table.Len(); n != 0 {
		t.Fatalf("%d words after all expired", n)
	}
	if used, left := full-before, after-before; left > used/50 {
		t.Fatalf("200000 keys took %d bytes, %d are left", used, left)
	}
	runtime.KeepAlive(table)
}

func TestRebuildFreesMemoryOfRefundedWords(t *testing.T) {
	for _, kept := range []uint64{0, 100} {
		table := shard.NewTable(shard.NewRoom(0))
		before := heap()
		r := rule(t, 1, time.Hour)
		for key := range uint64(100_000) {
			table.Take(&leaky.Check{Fingerprint: key + 1, Rule: r, Cost: 1}, t0)
		}
		if used := heap() - before; used < 1<<20 {
			t.Fatalf("100000 keys took %d bytes: too few to measure", used)
		}
		for key := kept; key < 100_000; key++ {
			table.Refund(&leaky.Check{Fingerprint: key + 1, Rule: r, Cost: 1}, t0)
		}
		table.Rebuild(t0)
		if left := heap() - before; left >= 1<<20 {
			t.Errorf("%d keys kept: %d bytes are left", kept, left)
		}
		if n := table.Len(); n != int(kept) {
			t.Errorf("%d words, want %d", n, kept)
		}
		runtime.KeepAlive(table)
	}
}

func heap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// A replica only sets words. Each further generation would slow down every later one.
func TestSetCompletesRebuilds(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	for i := range int64(10_000) {
		now := t0 + i*int64(time.Millisecond)
		table.Set(uint64(i+1), leaky.Word(now+int64(10*time.Millisecond)), now)
		if n := table.Generations(); n > 2 {
			t.Fatalf("%d generations after %d words", n, i+1)
		}
	}
}

func TestExpiredWordsTakeLittleOfASmallCapacity(t *testing.T) {
	r := rule(t, 1, time.Millisecond)
	for capacity, want := range map[int64]int{10_000: 6, 1 << 19: 24, 1 << 30: 42, 0: 42} {
		table, most := shard.NewTable(shard.NewRoom(capacity)), 0
		for i := range int64(1000) {
			table.Take(&leaky.Check{Fingerprint: uint64(2*i + 2), Rule: r, Cost: 1}, t0+i*int64(time.Second))
			most = max(most, table.Len())
		}
		if most != want {
			t.Errorf("room for %d: held %d words at most, want %d", capacity, most, want)
		}
	}
}

// A table is half to three quarters full, depending on when it last grew. 9,794 words are the share
// of a partition in the ten million counts whose memory bench/data/results.md states.
func TestSizeOfGrownTable(t *testing.T) {
	r := rule(t, 1, time.Hour)
	for _, capacity := range []int64{10_000, 1 << 30, 0} {
		table := shard.NewTable(shard.NewRoom(capacity))
		for key := range uint64(9794) {
			table.Take(&leaky.Check{Fingerprint: 2*key + 2, Rule: r, Cost: 1}, t0)
		}
		if got, want := table.Entries(), 16_184; got != want {
			t.Errorf("room for %d: %d slots, want %d", capacity, got, want)
		}
	}
}
