package names

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

func TestTableEqualsMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var got table
		want := map[uint64][]Name{}
		shift := rapid.SampledFrom([]int{18, 24}).Draw(t, "shift") // 24: all fingerprints collide
		for _, longest := range []int{3, 0, 1} {                   // it grows, shrinks and grows
			for range rapid.IntRange(0, 200).Draw(t, "steps") {
				fingerprint := rapid.Uint64Range(0, 60).Draw(t, "fingerprint") << shift
				list := rapid.SliceOfN(rapid.SampledFrom([]Name{named(fingerprint, "a"), named(fingerprint, "b")}), 0, longest).Draw(t, "list")
				if want[fingerprint] = slices.Clone(list); len(list) == 0 {
					delete(want, fingerprint)
				}
				got.set(fingerprint, list)
				clear(list) // the table has a copy
			}
			for i := range uint64(61) {
				if list := got.get(i << shift); !slices.Equal(list, want[i<<shift]) {
					t.Fatalf("%d: got %q, want %q", i, list, want[i<<shift])
				}
			}
			if n := len(slices.Collect(got.matching(0))); n != len(want) {
				t.Fatalf("all yields %d lists of %d", n, len(want))
			}
		}
	})
}

func TestTableGivesSlotsBack(t *testing.T) {
	var x table
	for _, size := range []int{1, 0} {
		for i := range uint64(10_000) {
			x.set(spread(i), []Name{named(spread(i), "a")}[:size])
		}
	}
	if a := x.current.Load(); len(a.cells) > 3*spare || len(a.names) > 3*spare {
		t.Errorf("an empty table has %d slots and room for %d names", len(a.cells), len(a.names))
	}
}

func TestACustomerTakesLittleMemory(t *testing.T) {
	var x table
	const customers = 4000 // in each shard, with a million in all
	for periods, most := range []int{1: 41, 2: 61} {
		for i := range uint64(customers) {
			x.set(spread(i), slices.Repeat([]Name{named(spread(i), "a")}, periods))
		}
		if a := x.current.Load(); periods > 0 && 12*len(a.cells)+16*len(a.names) > most*customers {
			t.Errorf("%d periods: %d slots and room for %d names", periods, len(a.cells), len(a.names))
		}
	}
}

func TestMentioningFindsAValueInAnyPartAndSkipsMostOthers(t *testing.T) {
	var x Index
	for i := range uint64(3000) {
		f := Fields{Fingerprint: spread(i), Ends: 1, Key: Key("").With("org", fmt.Sprint("o", i/3)).With("model", fmt.Sprint("m", i%3))}
		x.Set(f.Encode().RecordKey(), f.Encode())
	}
	count := func(values ...string) (matches, others int) {
		for list := range x.Mentioning(values...) {
			key := KeyOf(list)
			if !slices.ContainsFunc(values, func(v string) bool { return v != key.Value("org") && v != key.Value("model") }) {
				matches++
			} else {
				others++
			}
		}
		return matches, others
	}
	for want, values := range map[int][]string{3000: nil, 1000: {"m2"}, 3: {"o7"}, 1: {"m2", "o7"}, 0: {"x"}} {
		if got, _ := count(values...); got != want {
			t.Errorf("%q: got %d counters, want %d", values, got, want)
		}
	}
	read := 0
	for i := range 100 {
		_, others := count(fmt.Sprint("o", i))
		read += others
	}
	if read > 100*3000/10 { // the hashes are random, and a share of 0.5 % is usual
		t.Errorf("100 searches have read %d other counters", read)
	}
}

func named(fingerprint uint64, org string) Name {
	return (&Fields{Fingerprint: fingerprint, Key: Key("").With("org", org)}).Encode()
}

// spread returns a fingerprint whose bits look random.
func spread(i uint64) uint64 { return i * 0x9e3779b97f4a7c15 }

func TestConcurrentReadersSeeEachListWhileTheTableGrows(t *testing.T) {
	var x table
	written := make(chan uint64)
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for last := range written {
				for i := range last {
					if list := x.get(i << 8); len(list) != 1 || list[0] != named(i<<8, "a") {
						t.Errorf("%d: got %q", i, list)
					}
				}
			}
		})
	}
	for i := range uint64(400) {
		x.set(i<<8, []Name{named(i<<8, "a")})
		written <- i + 1
	}
	close(written)
	readers.Wait()
}
