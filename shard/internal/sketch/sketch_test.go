package sketch

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const start = int64(1767225600 * time.Second)

func sized(bytes int64) *Sketch {
	s := new(Sketch)
	s.SetSize(bytes)
	return s
}

func TestNoUnitIsMissingAndMemoryIsFixed(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		const size = 1 << 14
		s, now := sized(size), start
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		for range 300 {
			now += random.Int64N(int64(time.Second))
			window := int64(time.Millisecond) + random.Int64N(int64(time.Hour))>>random.IntN(20)
			limit := 1 + random.Int64N(1<<36)>>random.IntN(37)
			class := NewClass(GroupOf(uint8(random.IntN(3)), time.Duration(window)), limit, limit)
			key, units := random.Uint64(), 1+random.Int64N(limit)
			s.Add(class, key, units, now, window)
			if got, _ := s.Count(class, key, now+window, 0); got < units {
				rt.Fatalf("%d of %d units count after a window", got, units)
			}
			if until := s.find(class, now, window).until; until > now+window+window/2 {
				rt.Fatalf("units count for %d ns in a window of %d", until-now, window)
			}
			if most := size + 8*minWords*int64(len(s.all())); s.Bytes() > most {
				rt.Fatalf("%d bytes", s.Bytes())
			}
		}
		s.Sweep(now + int64(2*time.Hour))
		if !s.Idle() {
			rt.Fatal("sheets are left")
		}
	})
}

func TestNumberOfGridsHasABound(t *testing.T) {
	s, counted := sized(0), 0
	for n := range maxGrids + 10 {
		class := NewClass(Group{uint8(n), uint8(n >> 8)}, 1, 1)
		if accepts := s.Accepts(class, start, 1e9); accepts != s.Add(class, 1, 1, start, 1e9) {
			t.Fatalf("sheet %d: Accepts says %t", n, accepts)
		} else if accepts {
			counted++
		}
	}
	if counted != maxGrids {
		t.Errorf("%d sheets", counted)
	}
}

// One bit for each cell is a Bloom filter, whose share of false hits is known.
func TestExhaustedShareIsThatOfNewKeys(t *testing.T) {
	const cells = 1 << 16
	s, class := sized(3*cells/8*9/8), NewClass(GroupOf(0, time.Hour), 1, 1) // too small for small grids
	for key := range uint64(cells / 3) {
		key = 1<<40 + 2*key
		if units, _ := s.Count(class, key, start, 0); units == 0 { // A node refuses any other key. Its unit would spill into further cells.
			s.Add(class, key, 1, start, int64(time.Hour))
		}
	}
	want := math.Pow(1-1/math.E, cellsOfKey)
	if got := s.Errors(start).Exhausted; math.Abs(got-want) > 0.07 { // seven standard deviations
		t.Errorf("got %.3f, want %.3f", got, want)
	}
}

func FuzzDecode(f *testing.F) {
	s, class := sized(0), NewClass(GroupOf(1, time.Hour), 5, 5)
	s.Add(class, 1, 2, start, int64(time.Hour))
	s.Refund(class, 1, 1, start)
	var saved bytes.Buffer
	if err := s.Encode(&saved); err != nil {
		f.Fatal(err)
	}
	f.Add(saved.Bytes())
	f.Add(saved.Bytes()[:40])
	f.Fuzz(func(t *testing.T, data []byte) {
		s := sized(0)
		if s.Decode(bytes.NewReader(data), int64(len(data)), 0) != nil && !s.Idle() {
			t.Error("an error has left sheets")
		}
		if s.Bytes() > int64(len(data))+8*minRows*rowWords {
			t.Errorf("%d bytes", s.Bytes())
		}
		s.Add(class, 1, 2, start, int64(time.Hour))
		s.Refund(class, 1, 1, start)
		s.Errors(start)
	})
}
