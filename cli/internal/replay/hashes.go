package replay

import (
	"iter"
	"math/bits"
)

// hashMap maps hashes to values in less memory than a Go map: its arrays are 70% to 88% full. They
// grow one at a time, so that no growth needs much memory. The zero value is empty.
type hashMap[V any] struct {
	parts [256]hashPart[V]
	len   int
}

// hashPart is a table with linear probing.
type hashPart[V any] struct {
	keys   []uint64 // keys has 0 in each free cell.
	values []V
	len    int
}

// at returns the value of a hash, which it adds if necessary. The pointer is valid until the next call.
func (m *hashMap[V]) at(hash uint64) *V {
	key := max(hash*0x9e3779b97f4a7c15, 1) // The product spreads fingerprints, some of whose bits are flags.
	p := &m.parts[key>>56]
	if p.len >= len(p.keys)*7/8 {
		p.grow()
	}
	i := p.find(key)
	if p.keys[i] == 0 {
		p.keys[i] = key
		p.len++
		m.len++
	}
	return &p.values[i]
}

// find returns the index of a key's cell, or of the free cell where it belongs.
func (p *hashPart[V]) find(key uint64) int {
	start, _ := bits.Mul64(key<<8, uint64(len(p.keys)))
	for i := int(start); ; i++ {
		if i == len(p.keys) {
			i = 0
		}
		if p.keys[i] == key || p.keys[i] == 0 {
			return i
		}
	}
}

func (p *hashPart[V]) grow() {
	keys, values := p.keys, p.values
	size := len(keys) + len(keys)/4 + 8
	p.keys, p.values = make([]uint64, size), make([]V, size)
	for i, key := range keys {
		if key != 0 {
			j := p.find(key)
			p.keys[j], p.values[j] = key, values[i]
		}
	}
}

func (m *hashMap[V]) values() iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, p := range &m.parts {
			for i, key := range p.keys {
				if key != 0 && !yield(p.values[i]) {
					return
				}
			}
		}
	}
}
