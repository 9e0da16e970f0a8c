package sketch

import (
	"encoding/binary"
	"io"
	"slices"
	"sync/atomic"
)

// The supplement is the part of a file that refunds need: the credits, and the layout of each grid. The files of release 0.22 lack
// it. A grid from such a file is a legacy grid, which has no credits and takes no further units.
//
// The supplement is encoded like a grid that has ended long ago, and comes before the real grids. Its words are:
//
//	n, then the places of the credit table, which are pairs of a tag and a value, and then a [gridNote] for each of n grids

// supplementGroup distinguishes the supplement from the grids. No caller uses its family.
var supplementGroup = Group{Family: 0xfe}

// gridNote is what a file says about one grid besides the grid's own header. Refunds need it.
type gridNote struct {
	// Salt is the grid's random salt, by which a reader matches the note to its grid.
	Salt uint64
	// Layout says how to read the grid's counts: legacyLayout if its writer has clipped them to their first part, spilledLayout
	// if some go on in further parts, and otherwise plainLayout.
	Layout uint64
	// DisplacedCredits is the number of the grid's credits that newer ones have pushed out of the credit table, for
	// [Sketch.Errors].
	DisplacedCredits uint64
}

const noteWords = 3

// These are the values of [gridNote].Layout.
const (
	legacyLayout = iota // A grid without a note has this layout, too.
	plainLayout
	spilledLayout
)

func noteOf(g *grid) gridNote {
	n := gridNote{g.salt, plainLayout, g.displacedCredits.Load()}
	switch {
	case g.isLegacy:
		n.Layout = legacyLayout
	case g.hasSpilled.Load():
		n.Layout = spilledLayout
	}
	return n
}

// supplement is the decoded part of a file that refunds need. It has the credits, which are the units that keys have given back.
type supplement struct {
	// notes says for each grid, by the grid's salt, how its counts are laid out and how many credits it has lost.
	notes map[uint64]gridNote
	// places has two words for each place of the credit table: a tag, which identifies the key and the grid, and a value with the
	// units. Decode refills the table from them, so that refunds survive a restart.
	places []atomic.Uint64
}

// encodeSupplement writes the supplement of the grids, if there are any.
func encodeSupplement(w io.Writer, grids []*grid) error {
	if len(grids) == 0 {
		return nil
	}
	rows := grids[0].credits.allRows()
	words := 1 + 2*creditsInRow*len(rows) + noteWords*len(grids)
	for _, part := range []any{gridHeader{Group: supplementGroup, Bits: 1, Limit: 1, Words: int64(words)}, uint64(len(grids))} {
		if err := binary.Write(w, binary.BigEndian, part); err != nil {
			return err
		}
	}
	if err := encodeCredits(w, rows); err != nil {
		return err
	}
	// The notes are read after the credits, because a credit may be for units that have only just spilled.
	var notes []gridNote
	for _, g := range grids {
		notes = append(notes, noteOf(g))
	}
	return binary.Write(w, binary.BigEndian, notes)
}

// encodeCredits writes every place of the rows, even an empty one. So the length in the header stays right while credits come and
// go.
func encodeCredits(w io.Writer, rows []creditRow) error {
	var buffer []byte
	for i := range rows {
		buffer = buffer[:0]
		credits := rows[i].read()
		for _, c := range slices.Backward(credits[:]) { // The oldest comes first, so that a reader restores their order.
			buffer = binary.BigEndian.AppendUint64(buffer, c.tag)
			buffer = binary.BigEndian.AppendUint64(buffer, c.value)
		}
		if _, err := w.Write(buffer); err != nil {
			return err
		}
	}
	return nil
}

// read decodes the words of a supplement. words must not be empty.
func (s *supplement) read(words []atomic.Uint64) error {
	notes := words[0].Load()
	words = words[1:]
	if notes > min(uint64(len(words)/noteWords), maxGrids) {
		return errMalformed
	}
	s.places = words[:len(words)-noteWords*int(notes)]
	s.notes = make(map[uint64]gridNote)
	for n := range slices.Chunk(words[len(s.places):], noteWords) {
		s.notes[n[0].Load()] = gridNote{n[0].Load(), n[1].Load(), n[2].Load()}
	}
	return nil
}

// complete applies the notes to the decoded grids, and stores their credits in an empty table.
func (s *supplement) complete(grids []*grid, table *creditTable) {
	for _, g := range grids {
		n := s.notes[g.salt]
		g.credits = table
		g.isLegacy = n.Layout == legacyLayout
		g.hasSpilled.Store(n.Layout == spilledLayout)
		g.displacedCredits.Store(n.DisplacedCredits)
	}
	table.setGrids(grids)
	hasSameSize := len(s.places) == 2*creditsInRow*table.size
	for i := range len(s.places) / 2 {
		c := credit{s.places[2*i].Load(), s.places[2*i+1].Load()}
		if c.units() == 0 {
			continue
		}
		table.allocate()
		// Each credit returns to its former row if possible, so that a full table loses none.
		var formerRow *creditRow
		if hasSameSize {
			formerRow = &table.allRows()[i/creditsInRow]
		}
		table.setPreferably(c, formerRow)
	}
}
