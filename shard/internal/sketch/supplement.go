package sketch

import (
	"encoding/binary"
	"io"
	"slices"
	"sync/atomic"
)

// The supplement holds what a refund needs to know about the sheets of a file. Without it, a sheet has no credits and is
// foreign, see [sheet.isLegacy].
//
// It has the form of a sheet that has ended long ago. So a release that knows no credits loads it, and sweeps it away before
// its own units outdate it. Its words are:
//
//	n, then the places of the credit table, which are pairs of a tag and a value, and then a [note] for each of n sheets

// supplementGroup tells the supplement from the sheets. No caller uses its family.
var supplementGroup = Group{Family: 0xfe}

// gridNote is what the supplement says about the sheet with a salt.
type gridNote struct {
	Salt             uint64
	Layout           uint64
	DisplacedCredits uint64
}

const noteWords = 3

// These are the values of [note].Layout.
const (
	legacyLayout = iota // also that of a sheet without a note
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

// supplement is what a file's supplement has said.
type supplement struct {
	// notes has the note of each sheet, by the sheet's salt.
	notes map[uint64]gridNote
	// places has two words for each place of the credit table: a tag and a value.
	places []atomic.Uint64
}

// encodeSupplement writes the supplement of the sheets. It writes none if a reader that takes it for a sheet would find too many.
func encodeSupplement(w io.Writer, grids []*grid) error {
	if len(grids) == 0 || len(grids) >= maxGrids {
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
	var notes []gridNote // they follow the credits, because a credit may be for units that have only just spilled
	for _, g := range grids {
		notes = append(notes, noteOf(g))
	}
	return binary.Write(w, binary.BigEndian, notes)
}

// encodeCredits writes every place of the rows, because their number stays the same while credits come and go.
func encodeCredits(w io.Writer, rows []creditRow) error {
	var buffer []byte
	for i := range rows {
		buffer = buffer[:0]
		credits := rows[i].read()
		for _, c := range slices.Backward(credits[:]) { // the oldest first, so that a reader restores their order
			buffer = binary.BigEndian.AppendUint64(buffer, c.tag)
			buffer = binary.BigEndian.AppendUint64(buffer, c.value)
		}
		if _, err := w.Write(buffer); err != nil {
			return err
		}
	}
	return nil
}

// read reads the words of a supplement. There is at least one.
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

// complete tells decoded sheets what the notes say, and gives them their credits in an empty table.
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
		var formerRow *creditRow // so that a full table loses no credit
		if hasSameSize {
			formerRow = &table.allRows()[i/creditsInRow]
		}
		table.setPreferably(c, formerRow)
	}
}
