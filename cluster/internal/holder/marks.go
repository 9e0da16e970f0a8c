package holder

import "slices"

// marks lists the fingerprints of changed words, and may repeat them. Unlike [changes], it collects for half a second, in which
// most counts change several times. So it removes repetitions without sorting while the list is short.
type marks struct{ list []uint64 }

const (
	scratchBits = 10                   // scratchBits is the base-2 logarithm of the size of the hash table in distinct.
	shortMarks  = 1 << scratchBits / 2 // shortMarks is the length of the longest list that distinct does not sort.
)

func (m *marks) add(fingerprint uint64) {
	if n := len(m.list); n == cap(m.list) && n >= shortMarks {
		m.list = slices.Grow(m.distinct(), n/2)
	}
	m.list = append(m.list, fingerprint)
}

// distinct removes repetitions, and returns the list.
func (m *marks) distinct() []uint64 {
	if len(m.list) > shortMarks {
		slices.Sort(m.list)
		m.list = slices.Compact(m.list)
		return m.list
	}
	const odd = 0x9E3779B97F4A7C15
	var seen [1 << scratchBits]uint16 // seen is a hash table of positions in kept, counted from 1.
	kept := m.list[:0]
	for _, fingerprint := range m.list {
		i := fingerprint * odd >> (64 - scratchBits)
		for seen[i] != 0 && kept[seen[i]-1] != fingerprint {
			i = (i + 1) % uint64(len(seen))
		}
		if seen[i] == 0 {
			kept = append(kept, fingerprint)
			seen[i] = uint16(len(kept))
		}
	}
	m.list = kept
	return kept
}

// emptied returns an empty list, which reuses the memory of this one unless that is large.
func (m *marks) emptied() marks {
	if cap(m.list) > shortMarks {
		return marks{}
	}
	return marks{m.list[:0]}
}
