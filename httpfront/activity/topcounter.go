package activity

import (
	"sync"
	"sync/atomic"
)

// topCounter counts the most frequent keys, such as refused callers, in fixed memory. It uses the Space-Saving algorithm, which
// each set runs for a part of the keys. A key is a hash, and may have a label. Counting a known key takes one atomic addition,
// and only a new key needs the lock of its set.
type topCounter [counterSets]counterSet

const (
	counterSets = 32
	counterWays = 8 // keys in one set
)

// counterSet counts up to counterWays keys. In a full set, a new key replaces the key with the lowest count, and continues from
// that count. So the next new key usually replaces a different one, and frequent keys stay.
type counterSet struct {
	hashes    [counterWays]atomic.Uint64 // hashes has the key in each position, or 0 if the position is free.
	counts    [counterWays]atomic.Uint64
	mu        sync.Mutex          // mu is held to change hashes, and protects the fields below.
	inherited [counterWays]uint64 // inherited has the count that each key took over from its predecessor. drain subtracts it.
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
	// A goroutine that has just found the old hash here may still add its count to the new key. That misplaces at most one count
	// for each core.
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

// drain calls take for each key that was counted, and resets the counts. It subtracts what a key has inherited, so a reported
// count is never too high, except by the few counts that a race in add can misplace.
func (c *topCounter) drain(take func(hash uint64, label []byte, n uint64)) {
	for i := range c {
		s := &c[i]
		s.mu.Lock()
		for j := range s.counts {
			n := s.counts[j].Swap(0) - s.inherited[j]
			s.inherited[j] = 0
			if hash := s.hashes[j].Load(); n > 0 && hash != 0 {
				take(hash, s.labels[j], n)
			} else if len(s.labels[j]) > 0 { // A label may be private, so an idle key does not keep it.
				s.hashes[j].Store(0)
				s.labels[j] = nil
			}
		}
		s.mu.Unlock()
	}
}
