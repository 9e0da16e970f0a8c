package holder

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestChangesAgreeWithTwoSets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var c changes
		round, later := map[uint64]bool{}, map[uint64]bool{}
		var inFlight []uint64
		t.Repeat(map[string]func(*rapid.T){
			"change": func(t *rapid.T) {
				for _, fingerprint := range rapid.SliceOf(rapid.Uint64Range(1, 40)).Draw(t, "buckets") {
					c.add(fingerprint)
					later[fingerprint] = true
				}
			},
			"send": func(t *rapid.T) {
				most := rapid.IntRange(0, 40).Draw(t, "most")
				newRound := len(round) == 0 || len(round)+len(later) <= most
				if newRound {
					maps.Copy(round, later)
					clear(later)
				}
				inFlight = slices.Sorted(maps.Keys(round))[:min(most, len(round))]
				if batch, begins := c.batch(most); !slices.Equal(batch, inFlight) || begins != newRound {
					t.Fatalf("batch %v, %t; want %v, %t", batch, begins, inFlight, newRound)
				}
			},
			"count": func(t *rapid.T) {
				limit := rapid.IntRange(0, 40).Draw(t, "limit")
				if got, want := c.countUpTo(limit), min(limit, len(round)+len(later)); got != want {
					t.Fatalf("counts %d up to %d, want %d", got, limit, want)
				}
			},
			"acknowledge": func(*rapid.T) {
				c.acknowledge()
				maps.DeleteFunc(round, func(fingerprint uint64, _ bool) bool { return slices.Contains(inFlight, fingerprint) })
				inFlight = nil
			},
			"": func(t *rapid.T) {
				for fingerprint := range uint64(41) {
					want := round[fingerprint] || later[fingerprint]
					if c.has(fingerprint) != want || c.empty() != (len(round)+len(later) == 0) {
						t.Fatalf("has %v, want %v and %v", c.list, round, later)
					}
				}
			},
		})
	})
}

func TestBusyBucketsDoNotKeepOthersFromBeingSent(t *testing.T) {
	var c changes
	sent := map[uint64]bool{}
	for range 3 {
		for fingerprint := range uint64(10) {
			c.add(fingerprint + 1)
		}
		batch, _ := c.batch(4)
		for _, fingerprint := range batch {
			sent[fingerprint] = true
		}
		c.acknowledge()
	}
	expect(t, "buckets in three batches of four", len(sent), 10)
}

func TestRepeatedChangesTakeNoMemory(t *testing.T) {
	var c changes
	for i := range uint64(100_000) {
		c.add(i%3 + 1)
	}
	expect(t, "capacity", cap(c.list), 16)
}

// A partition that waits for its turn to be copied counts its changes with every tick.
func TestLongListIsNotSortedAgainForCounting(t *testing.T) {
	var c changes
	for fingerprint := range uint64(100) {
		c.add(fingerprint + 2)
	}
	c.count()
	c.add(1)
	expect(t, "exceeds 50", c.exceeds(50), true)
	expect(t, "the last change", c.list[100], 1)
}

func TestLongRoundTakesLinearWork(t *testing.T) {
	const counts, batch = 100_000, 100
	var c changes
	for fingerprint := range uint64(counts) {
		c.add(fingerprint + 1)
	}
	moved, saved := 0, 0
	for c.batch(batch); len(c.list) > batch; c.batch(batch) {
		saved += len(c.unseen())
		next := &c.list[batch]
		if c.acknowledge(); next != &c.list[0] {
			moved += len(c.list)
		}
	}
	expect(t, "buckets moved in memory", moved, 36_400) // whenever the array shrinks
	expect(t, "buckets marked for the disk", saved, counts)
	c.acknowledge()
	expect(t, "capacity afterwards", cap(c.list), 0)
}

func TestEachChangeIsUnseenOnce(t *testing.T) {
	var c changes
	unseen := func() string { return fmt.Sprint(c.unseen()) }
	c.add(1)
	c.add(2)
	c.batch(1)
	expect(t, "a new round", unseen(), "[1 2]")
	c.add(2)
	expect(t, "a change since", unseen(), "[2]")
	c.add(3)
	c.batch(9)
	expect(t, "the next round", unseen(), "[1 2 3]")
}
