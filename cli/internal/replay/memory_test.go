package replay

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// crowd is an endless log in which each line has a new caller. A hundred come in each second.
type crowd struct {
	n    int
	rest strings.Reader
}

func (c *crowd) Read(p []byte) (int, error) {
	if c.rest.Len() == 0 {
		c.rest.Reset(lines(fmt.Sprintf("11.%d.%d.%d", c.n>>16, c.n>>8&255, c.n&255), "/", c.n/100))
		c.n++
	}
	return c.rest.Read(p)
}

func TestStopsAtTheMostKeys(t *testing.T) {
	opts := options(t, "buckets: {a: {limit: 1, window: 1m}, b: {limit: 1, window: 1h}}\nroutes: {'*': [a, b]}")
	opts.MaxKeys, opts.Reorder = 1000, 0
	_, err := Run([]Log{{"endless", new(crowd)}}, opts)
	same(t, err, "the counts have outgrown the memory for 1,000 keys after 501 requests, at 2026-01-01 00:00:05 UTC; "+
		"replay a shorter log, filter it with --path or --host, or raise --max-keys (about 100 bytes each)")
}

func TestBusyKeysCountAsFive(t *testing.T) {
	l := newLadder(oneBucket(t, "limit: 1, window: 1s").Policy.Buckets[0])
	for i := range int64(2) {
		for key := range uint64(minSweep + 10) {
			l.add(key+1, 1, epoch.UnixNano()+i*int64(300*time.Millisecond))
		}
	}
	same(t, l.size()-minSweep, "50")
	l.sweep(epoch.Add(time.Minute).UnixNano())
	same(t, l.size()-minSweep, "10")
}

// Not parallel, because it measures the heap.
func TestKeyTakesLessThan100Bytes(t *testing.T) {
	const callers = 30_000
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	r, _ := newRun(oneBucket(t, "limit: 1, window: 1d"))
	before := heap()
	s, _ := newSource(Log{"crowd", new(crowd)}, r.parser)
	var p plannedEntry
	for range callers {
		e, _ := s.next()
		r.current.plan(&p, e)
		r.add(&p, nil)
	}
	if each := (heap() - before) / callers; each > 100 {
		t.Errorf("%d bytes for each caller", each)
	}
	same(t, r.finish().Buckets[0].Keys, fmt.Sprint(callers))
}

func TestSweepDoesNotChangeSuggestions(t *testing.T) {
	for _, fields := range []string{"window: 10s", "period: minute"} {
		bucket := oneBucket(t, "limit: 1, "+fields).Policy.Buckets[0]
		rapid.Check(t, func(t *rapid.T) {
			plain, swept, now := newLadder(bucket), newLadder(bucket), epoch.UnixNano()
			for _, n := range rapid.SliceOfN(rapid.Int64Range(0, 999), 30, 30).Draw(t, "requests") {
				now += n / 100 * n / 100 * int64(100*time.Millisecond)
				plain.add(uint64(n%2), n%5, now)
				swept.add(uint64(n%2), n%5, now)
				if swept.sweep(now); plain.keys.at(uint64(n%2)).unpack(nil).rung != swept.keys.at(uint64(n%2)).unpack(nil).rung {
					t.Fatal("the limits differ")
				}
			}
		})
	}
}

func TestTallyFindsTheMostRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var got tally
		counts := make(map[string]int64)
		for _, caller := range rapid.SliceOfN(rapid.Uint64Range(0, 30), 0, 200).Draw(t, "callers") {
			got.add(caller, func() string { return fmt.Sprint(caller) })
			counts[fmt.Sprint(caller)]++
		}
		var rows []row
		for name, n := range counts {
			rows = append(rows, row{name, n})
		}
		if i := got.impact(); !slices.Equal(i.Top, top(rows)) || i.Callers != int64(len(counts)) {
			t.Fatalf("got %v, want %v", i, top(rows))
		}
	})
}
