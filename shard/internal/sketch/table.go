package sketch

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
)

// The credits of all grids share one table of fixed size. A credit may stand in either of two rows, and a new one gets the emptier
// row. So the table is about three quarters full before it displaces any. Credits of grids that have been dropped count as empty.

const (
	creditsInRow = 7
	// rowWords is the memory of a row with its mutex, in 64-bit words.
	rowWords = 1 + 2*creditsInRow
	minRows  = 8

	// unitBits is the size of a credit's units. Eight times the highest limit fits into them.
	unitBits       = 40
	maxCreditUnits = 1<<unitBits - 1
)

// gridID says to which grid a credit belongs. It is random, so two grids may share one. That would only make the table keep the
// credits of the first until the second is dropped.
type gridID uint32

// id returns the highest bits of the salt. Files hold the result.
func (g *grid) id() gridID { return gridID(g.salt >> unitBits) }

// credit is what one key has given back in one grid. Files hold both fields. The zero credit is an empty place.
type credit struct {
	// tag identifies the key and the grid exactly. [grid.tag] computes it.
	tag uint64
	// value has the units in its lowest unitBits, and the grid's ID above them. The ID shows when the grid has been dropped, so
	// that the place can be reused.
	value uint64
}

func newCredit(tag uint64, id gridID, units uint64) credit {
	return credit{tag, uint64(id)<<unitBits | min(units, maxCreditUnits)}
}

func (c credit) units() uint64  { return c.value & maxCreditUnits }
func (c credit) gridID() gridID { return gridID(c.value >> unitBits) }

// creditRow holds some credits, the most recently changed first. In a full row, a new credit displaces the last.
type creditRow struct {
	mu      sync.Mutex
	credits [creditsInRow]credit
}

// gridsByID has the grids of a sketch. It never changes once it is published.
type gridsByID map[gridID]*grid

// creditTable holds the credits of all grids of a sketch. Only the grids refer to it, so it is freed with the last of them.
type creditTable struct {
	// size is the number of rows that the first credit allocates.
	size int
	// grids has the grids that exist, so that the credits of all others count as empty. [creditTable.setGrids] sets it.
	grids atomic.Pointer[gridsByID]

	// allocation makes the rows, when the first credit needs them.
	allocation sync.Once
	// rows is nil until the first credit.
	rows atomic.Pointer[[]creditRow]
}

// newCreditTable returns a table whose memory is at most about that many 64-bit words.
func newCreditTable(words int64) *creditTable {
	return &creditTable{size: int(max(words/rowWords, minRows))}
}

// setGrids stores which grids exist. Call it before any of them gets a credit.
func (t *creditTable) setGrids(grids []*grid) {
	byID := make(gridsByID, len(grids))
	for _, g := range grids {
		byID[g.id()] = g
	}
	t.grids.Store(&byID)
}

// allRows returns the rows. There are none before the first credit.
func (t *creditTable) allRows() []creditRow {
	if rows := t.rows.Load(); rows != nil {
		return *rows
	}
	return nil
}

// rowsOf returns the two rows in which the credit of a tag may stand. The table must have rows.
func (t *creditTable) rowsOf(tag uint64) (first, second *creditRow) {
	rows, x := t.allRows(), tag*odd
	i, _ := bits.Mul64(x, uint64(len(rows)))
	j, _ := bits.Mul64((x^x>>32)*odd, uint64(len(rows)))
	return &rows[i], &rows[j]
}

// unitsOf returns the credit of a tag.
func (t *creditTable) unitsOf(tag uint64) uint64 {
	if t.allRows() == nil {
		return 0
	}
	first, second := t.rowsOf(tag)
	if units := first.unitsOf(tag); units > 0 {
		return units
	}
	return second.unitsOf(tag)
}

func (t *creditTable) allocate() {
	t.allocation.Do(func() { t.rows.Store(new(make([]creditRow, t.size))) })
}

// set stores a credit in place of the one with its tag. Calls with the same tag must not overlap.
func (t *creditTable) set(c credit) { t.setPreferably(c, nil) }

// setPreferably is like set, but a new credit gets the preferred row if that is one of its two.
func (t *creditTable) setPreferably(c credit, preferred *creditRow) {
	t.allocate()
	first, second := t.rowsOf(c.tag)
	if first.replace(c) || second.replace(c) || c.units() == 0 {
		return
	}
	grids := *t.grids.Load()
	row := first
	switch {
	case preferred == first || preferred == second:
		row = preferred
	case second.sweep(grids) < first.sweep(grids):
		row = second
	}
	displaced := row.insert(c)
	if g := grids[displaced.gridID()]; g != nil && displaced.units() > 0 {
		g.displacedCredits.Add(1)
	}
}

// find returns the index of a tag's credit, or -1. The caller must hold mu.
func (r *creditRow) find(tag uint64) int {
	return slices.IndexFunc(r.credits[:], func(c credit) bool { return c.tag == tag && c.units() > 0 })
}

func (r *creditRow) unitsOf(tag uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at := r.find(tag); at >= 0 {
		return r.credits[at].units()
	}
	return 0
}

// replace replaces the credit with the same tag, and reports whether there was one. A credit without units only removes it.
func (r *creditRow) replace(c credit) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := r.find(c.tag)
	switch {
	case at < 0:
		return false
	case c.units() == 0:
		copy(r.credits[at:], r.credits[at+1:])
		r.credits[creditsInRow-1] = credit{}
	default:
		copy(r.credits[1:], r.credits[:at])
		r.credits[0] = c
	}
	return true
}

// insert makes a new credit the first of the row, and returns the former content of the last place.
func (r *creditRow) insert(c credit) (displaced credit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	displaced = r.credits[creditsInRow-1]
	copy(r.credits[1:], r.credits[:])
	r.credits[0] = c
	return displaced
}

// sweep removes the credits of dropped grids, and returns how many credits are left. grids has the grids that exist.
func (r *creditRow) sweep(grids gridsByID) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	isVoid := func(c credit) bool { return c.units() == 0 || grids[c.gridID()] == nil }
	return len(slices.DeleteFunc(r.credits[:], isVoid)) // DeleteFunc also empties the places at the end.
}

// read returns a copy of the row's credits.
func (r *creditRow) read() [creditsInRow]credit {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.credits
}
