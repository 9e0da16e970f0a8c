package holder

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestChangesAgreeWithAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var c changes
		inFlight := map[uint64]bool{} // for each bucket that the receiver lacks
		t.Repeat(map[string]func(*rapid.T){
			"change": func(t *rapid.T) {
				for _, fingerprint := range rapid.SliceOf(rapid.Uint64Range(1, 40)).Draw(t, "buckets") {
					c.add(fingerprint)
					inFlight[fingerprint] = false
				}
			},
			"send": func(t *rapid.T) {
				most := rapid.IntRange(1, 40).Draw(t, "most")
				batch, all := c.batch(most)
				if len(batch) != min(most, len(inFlight)) || all != (len(inFlight) <= most) || c.count() != len(inFlight) {
					t.Fatalf("batch %v, all %t, count %d; want up to %d of %v", batch, all, c.count(), most, inFlight)
				}
				for fingerprint := range inFlight {
					inFlight[fingerprint] = slices.Contains(batch, fingerprint)
				}
			},
			"count": func(t *rapid.T) {
				limit := rapid.IntRange(0, 40).Draw(t, "limit")
				if got, want := c.countUpTo(limit), min(limit, len(inFlight)); got < want || got > want && c.sent() == 0 {
					t.Fatalf("counts %d up to %d, want %d", got, limit, want)
				}
			},
			"acknowledge": func(*rapid.T) {
				c.acknowledge()
				maps.DeleteFunc(inFlight, func(_ uint64, sent bool) bool { return sent })
			},
			"": func(t *rapid.T) {
				for fingerprint := range uint64(41) {
					if _, want := inFlight[fingerprint]; c.has(fingerprint) != want || c.empty() != (len(inFlight) == 0) {
						t.Fatalf("has %v, want %v", c.list, inFlight)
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
