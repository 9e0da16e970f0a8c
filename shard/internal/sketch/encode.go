package sketch

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

// gridHeader is the encoded form of the fields of a [grid]. Words is the number of words that follow it.
//
// The encoded grids follow each other up to the end of the data. Each is its header, and then its words. All integers are
// big-endian. A supplement with the credits may come before them (supplement.go).
type gridHeader struct {
	// Group identifies the keys that share the grid.
	Group Group
	// Bits is the number of bits of the highest count that a cell holds. The width of the cells follows from it.
	Bits uint8
	// Limit is the lowest limit under which the grid has counted. The sketch measures its errors against it.
	Limit uint32
	// Step is the time between the ends of two consecutive grids, in nanoseconds. A purge recognizes long-lived grids by it.
	Step int64
	// Until is the instant at which all units of the grid return, on the writer's clock.
	Until int64
	// Needed is the instant from which no unit needs to count any more, so that a sweep may free the grid.
	Needed int64
	// Salt is the random part of the grid's hashes, without which no key would find its cells again.
	Salt  uint64
	Words int64
}

const (
	chunkWords = 4096
	// maxBits bounds the bits of a decoded grid. No limit with its debt needs more, and with this bound the sum of all parts of
	// all grids cannot overflow.
	maxBits = 49
)

var errMalformed = errors.New("malformed grid")

// TakeChanged reports whether a grid has counted or given back units since the last call.
func (s *Sketch) TakeChanged() (changed bool) {
	for _, g := range s.all() {
		changed = g.changed.Swap(false) || changed
	}
	return changed
}

// Encode writes the grids and their credits. It may miss concurrent changes, but no unit that was counted before the call.
func (s *Sketch) Encode(w io.Writer) error {
	grids := s.all()
	// The credits are read before the cells. A later credit could be for units that the saved cells lack.
	if err := encodeSupplement(w, grids); err != nil {
		return err
	}
	var buffer []byte
	for _, g := range grids {
		d := gridHeader{g.group, g.bits, g.limit.Load(), g.step, g.until, g.neededUntil.Load(), g.salt, int64(len(g.words))}
		if err := binary.Write(w, binary.BigEndian, d); err != nil {
			return err
		}
		for chunk := range slices.Chunk(g.words, chunkWords) {
			buffer = buffer[:0]
			for i := range chunk {
				buffer = binary.BigEndian.AppendUint64(buffer, chunk[i].Load())
			}
			if _, err := w.Write(buffer); err != nil {
				return err
			}
		}
	}
	return nil
}

// Decode replaces the grids by those that Encode has written, which take size bytes. It adds shift to their instants. After an
// error it has changed nothing.
func (s *Sketch) Decode(r io.Reader, size, shift int64) error {
	rest := &io.LimitedReader{R: r, N: size}
	var grids []*grid
	var extra supplement
	for rest.N > 0 && len(grids) < maxGrids {
		g, err := decodeGrid(rest)
		if err != nil {
			return err
		}
		if g.group == supplementGroup {
			if err := extra.read(g.words); err != nil {
				return err
			}
			continue
		}
		g.until += shift
		g.neededUntil.Add(shift)
		s.resumeGrowth(g)
		grids = append(grids, g)
	}
	extra.complete(grids, newCreditTable(s.creditWords))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.publish(grids)
	return nil
}

func decodeGrid(r *io.LimitedReader) (*grid, error) {
	var d gridHeader
	if err := binary.Read(r, binary.BigEndian, &d); err != nil {
		return nil, err
	}
	if d.Bits < 1 || d.Bits > maxBits || d.Words < 1 || d.Words > r.N/8 {
		return nil, errMalformed
	}
	g := newGrid(Class{Group: d.Group, bits: d.Bits, limit: d.Limit}, d.Step, d.Until, d.Words)
	g.salt = d.Salt
	g.neededUntil.Store(d.Needed)
	buffer := make([]byte, 8*min(d.Words, chunkWords))
	for chunk := range slices.Chunk(g.words, chunkWords) {
		if _, err := io.ReadFull(r, buffer[:8*len(chunk)]); err != nil {
			return nil, err
		}
		for i := range chunk {
			chunk[i].Store(binary.BigEndian.Uint64(buffer[8*i:]))
		}
	}
	return g, nil
}
