package activity

import (
	"sync"
	"sync/atomic"
)

// topCounter counts the refusals of the callers with the most refusals, by the Space-Saving
// algorithm. Each set runs it for a part of the callers. Counting a known caller takes one
// atomic addition; only a new caller needs the lock of its set. It counts names by their hash, too.
type topCounter [counterSets]counterSet

const (
	counterSets = 32
	counterWays = 8 // callers in a set
)

// counterSet counts callers. In a full set, a new caller replaces that with the lowest
// count and continues from that count. So the next new caller replaces another one, and
// callers with many refusals stay.
type counterSet struct {
	hashes    [counterWays]atomic.Uint64 // hashes identifies the caller in each place. 0 marks a free place.
	counts    [counterWays]atomic.Uint64
	mu        sync.Mutex          // mu is held to change hashes, and protects the fields below.
	inherited [counterWays]uint64 // inherited has the count that each caller inherited, which drain subtracts.
	labels    [counterWays][]byte
}

func (c *topCounter) add(hash uint64, label []byte) {
	s := &c[hash%counterSets]
	if s.count(hash) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count(hash) {
		return
	}
	lowest := 0
	for i := range s.counts {
		if s.hashes[i].Load() == 0 {
			lowest = i
			break
		}
		if s.counts[i].Load() < s.counts[lowest].Load() {
			lowest = i
		}
	}
	// A goroutine that has just found the old hash here may still count for the new one.
	// That misplaces at most one refusal for each core.
	s.inherited[lowest] = s.counts[lowest].Load()
	s.labels[lowest] = append(s.labels[lowest][:0], label...)
	s.hashes[lowest].Store(hash)
	s.counts[lowest].Add(1)
}

func (s *counterSet) count(hash uint64) bool {
	for i := range s.hashes {
		if s.hashes[i].Load() == hash {
			s.counts[i].Add(1)
			return true
		}
	}
	return false
}

// drain passes all counts to take and resets them. They are never too high.
func (c *topCounter) drain(take func(hash uint64, label []byte, n uint64)) {
	for i := range c {
		s := &c[i]
		s.mu.Lock()
		for j := range s.counts {
			n := s.counts[j].Swap(0) - s.inherited[j]
			s.inherited[j] = 0
			if hash := s.hashes[j].Load(); n > 0 && hash != 0 {
				take(hash, s.labels[j], n)
			} else if len(s.labels[j]) > 0 { // a name may be private
				s.hashes[j].Store(0)
				s.labels[j] = nil
			}
		}
		s.mu.Unlock()
	}
}
