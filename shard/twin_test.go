package shard_test

import (
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
	"weir/shard"
)

// twin behaves like a Table, but is a map behind a mutex.
type twin struct {
	mu    sync.Mutex
	words map[uint64]leaky.Word
}

func newTwin() *twin { return &twin{words: make(map[uint64]leaky.Word)} }

func (t *twin) Take(c *leaky.Check, now int64) leaky.Result {
	t.mu.Lock()
	defer t.mu.Unlock()
	next, res := c.Rule.Take(t.words[c.Fingerprint], now, c.Cost)
	t.words[c.Fingerprint] = next
	return res
}

func (t *twin) Peek(c *leaky.Check, now int64) leaky.Result {
	t.mu.Lock()
	defer t.mu.Unlock()
	return c.Rule.Peek(t.words[c.Fingerprint], now, c.Cost)
}

func (t *twin) Refund(c *leaky.Check, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.words[c.Fingerprint] = c.Rule.Refund(t.words[c.Fingerprint], now, c.Cost)
}

func (t *twin) Merge(fingerprint uint64, word leaky.Word, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !leaky.Expired(word, now) {
		t.words[fingerprint] = leaky.Merge(t.words[fingerprint], word)
	}
}

func (t *twin) Set(fingerprint uint64, word leaky.Word, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.words[fingerprint] = word
}

func (t *twin) live(now int64) map[uint64]leaky.Word {
	t.mu.Lock()
	defer t.mu.Unlock()
	live := make(map[uint64]leaky.Word)
	for fingerprint, word := range t.words {
		if !leaky.Expired(word, now) {
			live[fingerprint] = word
		}
	}
	return live
}

// families returns functions that make fingerprints. In the worst ones all probes begin at
// the first or the last slot. A table multiplies a fingerprint by shard.Spread to choose
// its slot, so a multiple of the inverse of Spread chooses any slot.
func families() map[string]func(n uint64) uint64 {
	inverse := uint64(shard.Spread) // Newton's iteration doubles the number of correct bits, from three
	for range 5 {
		inverse *= 2 - shard.Spread*inverse
	}
	return map[string]func(uint64) uint64{
		"spread":        func(n uint64) uint64 { return (n + 1) * 0xD6E8FEB86659FD93 },
		"counted":       func(n uint64) uint64 { return n + 1 },
		"first slot":    func(n uint64) uint64 { return (n + 1) * inverse },
		"last slot":     func(n uint64) uint64 { return (^uint64(0) - n) * inverse },
		"the highest":   func(n uint64) uint64 { return ^uint64(0) - 1 - n },
		"lowest and up": func(n uint64) uint64 { return 1 + n<<48 },
	}
}

func TestTableEqualsMapWithMutex(t *testing.T) {
	rules := make(map[leaky.Kind]leaky.Rule)
	for _, kind := range []leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Lockout, leaky.Cooldown} {
		limit := int64(3)
		if kind == leaky.Cooldown {
			limit = 1
		}
		r, err := leaky.NewRule(kind, limit, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		rules[kind] = r
	}
	for name, fingerprint := range families() {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(rt *rapid.T) {
				table, twin := shard.NewTable(shard.NewRoom(0)), newTwin()
				now := t0
				keys := rapid.SampledFrom([]uint64{2, 40, 400}).Draw(rt, "keys")
				for range rapid.IntRange(1, 600).Draw(rt, "steps") {
					now += rapid.OneOf(rapid.Just(int64(0)), rapid.Int64Range(0, 2_000_000),
						rapid.Int64Range(0, second/4)).Draw(rt, "step")
					n := rapid.Uint64Range(0, keys).Draw(rt, "key")
					kind := leaky.Kind(n % 4)
					c := leaky.Check{Fingerprint: fingerprint(n), Rule: rules[kind], Cost: rapid.Int64Range(0, 4).Draw(rt, "cost")}
					switch op := rapid.SampledFrom([]string{"take", "take", "take", "take", "peek", "refund", "merge", "set", "rebuild", "sweep"}).Draw(rt, "op"); op {
					case "take":
						if got, want := table.Take(&c, now), twin.Take(&c, now); got != want {
							rt.Fatalf("take %d of %s: %+v, want %+v", c.Cost, kind, got, want)
						}
					case "peek":
						if got, want := table.Peek(&c, now), twin.Peek(&c, now); got != want {
							rt.Fatalf("peek %d of %s: %+v, want %+v", c.Cost, kind, got, want)
						}
					case "refund":
						table.Refund(&c, now)
						twin.Refund(&c, now)
					case "merge", "set":
						word := leaky.Word((now + rapid.Int64Range(-second, 2*second).Draw(rt, "end")) / 1000 * 1000)
						if kind != leaky.Bucket {
							word += leaky.Word(rapid.Int64Range(1, 3).Draw(rt, "count"))
						}
						if op == "set" {
							table.Set(c.Fingerprint, word, now)
							twin.Set(c.Fingerprint, word, now)
							break
						}
						table.Merge(c.Fingerprint, word, now)
						twin.Merge(c.Fingerprint, word, now)
					case "rebuild":
						table.Rebuild(now)
					case "sweep":
						table.Sweep(now)
					}
				}
				same(rt, table, twin.live(now), now)
			})
		})
	}
}

// same checks that the table holds exactly these words, before and after a rebuild.
func same(rt *rapid.T, table *shard.Table, want map[uint64]leaky.Word, now int64) {
	for range 2 {
		got := make(map[uint64]leaky.Word)
		table.Range(now, func(fingerprint uint64, word leaky.Word) bool {
			if _, twice := got[fingerprint]; twice {
				rt.Fatalf("fingerprint %x comes twice", fingerprint)
			}
			got[fingerprint] = word
			return true
		})
		for fingerprint, word := range want {
			if got[fingerprint] != word || table.Get(fingerprint) != word {
				rt.Fatalf("fingerprint %x: %d in range, %d by itself, want %d", fingerprint, got[fingerprint], table.Get(fingerprint), word)
			}
		}
		if len(got) != len(want) {
			rt.Fatalf("%d words, want %d", len(got), len(want))
		}
		table.Rebuild(now)
		if table.Len() != len(want) {
			rt.Fatalf("%d words after a rebuild, want %d", table.Len(), len(want))
		}
	}
}
