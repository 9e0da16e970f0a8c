package load

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// Spread is the distribution of calls over keys.
type Spread string

// All spreads.
const (
	Uniform Spread = "uniform" // every key equally often
	Zipf    Spread = "zipf"    // a few much more often than the rest
	Hot     Spread = "hot"     // one key only
	New     Spread = "new"     // every key once
)

// Spreads returns all spreads.
func Spreads() []Spread { return []Spread{Uniform, Zipf, Hot, New} }

// ParseSpread returns the spread with that name.
func ParseSpread(name string) (Spread, error) {
	var names []string
	for _, s := range Spreads() {
		if string(s) == name {
			return s, nil
		}
		names = append(names, string(s))
	}
	return "", fmt.Errorf("%q is none of %s", name, strings.Join(names, ", "))
}

// zipfExponent is s in the frequency of the k-th key, which is proportional to 1/k^s.
const zipfExponent = 1.1

// picker returns the next key of a worker.
type picker func() uint64

func (s Spread) picker(random *rand.Rand, keys uint64, worker, workers int) picker {
	switch s {
	case Hot:
		return func() uint64 { return 0 }
	case Zipf:
		return rand.NewZipf(random, zipfExponent, 1, keys-1).Uint64
	case New:
		return counting(worker, workers)
	}
	return func() uint64 { return random.Uint64N(keys) }
}

// counting returns a picker that shares the numbers among the workers, each number once.
func counting(worker, workers int) picker {
	next := uint64(worker)
	return func() uint64 {
		key := next
		next += uint64(workers)
		return key
	}
}
