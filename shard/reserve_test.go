package shard_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"weir/leaky"
	"weir/shard"
)

const later = leaky.Word(2 * t0)

// inOrderOfRange returns n fingerprints as a table lists them.
func inOrderOfRange(n int) (fingerprints []uint64) {
	table, random := shard.NewTable(shard.NewRoom(0)), rand.New(rand.NewPCG(1, 2))
	for range n {
		table.Set(random.Uint64(), later, t0)
	}
	table.Range(t0, func(fingerprint uint64, _ leaky.Word) bool {
		fingerprints = append(fingerprints, fingerprint)
		return true
	})
	return fingerprints
}

// probesOfStoring returns the mean number of probes for each word.
func probesOfStoring(table *shard.Table, fingerprints []uint64) int {
	probes := 0
	for _, fingerprint := range fingerprints {
		probes += table.Probes(fingerprint)
		table.Set(fingerprint, later, t0)
	}
	return probes / len(fingerprints)
}

func TestReservedTableTakesWordsInTheOrderOfRange(t *testing.T) {
	const n = 20_000
	table := shard.NewTable(shard.NewRoom(0))
	table.Set(1, later, t0)
	table.Reserve(n, t0)
	if probes := probesOfStoring(table, inOrderOfRange(n)); probes != 1 {
		t.Errorf("%d probes for each word, want 1", probes)
	}
	if table.Entries() != 2*(n+1) || table.Get(1) != later {
		t.Errorf("%d slots, and the earlier word is %d", table.Entries(), table.Get(1))
	}
}

// A copy for another node is sorted, and its receiver does not know its size.
func TestGrowingTableTakesSortedWords(t *testing.T) {
	sorted := slices.Sorted(slices.Values(inOrderOfRange(20_000)))
	if probes := probesOfStoring(shard.NewTable(shard.NewRoom(0)), sorted); probes != 4 {
		t.Errorf("%d probes for each word, want 4", probes)
	}
}
