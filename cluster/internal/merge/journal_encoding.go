package merge

import (
	"encoding/binary"
	"maps"
	"slices"

	"weir/leaky"
)

// A journal is encoded like a lineage. Applied units are signed varints.
//
//	journal   since, until, [member], [log]
//	log       fingerprint, layout, at, until, [cell, units], [version, at, kind, cell, units, applied]
//
// The encoding of a lineage has no field for the journal. So its bytes are stored as erasures with the fingerprint 0, which no
// count has. Each such erasure has pieceSize bytes in its version, and a last one has the total length as its units.

const pieceSize = 16

// pieces returns the erasures that carry the encoded journal, or nil if the journal is empty.
func (j *Journal) pieces() (pieces []erasure) {
	if !j.IsOpen() && len(j.logs) == 0 && j.Since == 0 {
		return nil
	}
	b := j.append(nil)
	for piece := range slices.Chunk(b, pieceSize) {
		var padded [pieceSize]byte
		copy(padded[:], piece)
		pieces = append(pieces, erasure{Version: Version{binary.BigEndian.Uint64(padded[:]), binary.BigEndian.Uint64(padded[8:])}})
	}
	return append(pieces, erasure{units: int64(len(b))})
}

func (j *Journal) append(b []byte) []byte {
	b = AppendMembers(appendNumbers(b, j.Since, j.Until), j.Members)
	b = appendNumbers(b, int64(len(j.logs)))
	for _, fingerprint := range slices.Sorted(maps.Keys(j.logs)) {
		log := j.logs[fingerprint]
		b = appendNumbers(binary.BigEndian.AppendUint64(b, fingerprint), int64(log.layout), log.at, log.until, int64(len(log.cells)))
		for _, c := range log.cells {
			b = appendNumbers(b, int64(c.number), c.units)
		}
		b = appendNumbers(b, int64(len(log.entries)))
		for _, e := range log.entries {
			b = appendNumbers(appendVersion(b, e.Version), e.at, int64(e.kind), int64(e.cell), e.units)
			b = binary.AppendVarint(b, e.applied)
		}
	}
	return b
}

// journal decodes the result of [Journal.pieces].
func (d *decoder) journal(pieces []erasure) (j Journal) {
	if len(pieces) < 2 {
		return Journal{}
	}
	var b []byte
	for _, p := range pieces[:len(pieces)-1] {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, p.ID), p.Number)
	}
	inner := decoder{rest: b[:min(int64(len(b)), pieces[len(pieces)-1].units)], shift: d.shift}
	j.Since = inner.instant()
	j.Until = inner.instant()
	j.Members = inner.members()
	for _, log := range list(&inner, 13, inner.counterLog) {
		j.put(log)
	}
	if inner.err != nil { // Leftover bytes are no error, because a later release may append more.
		d.fail()
	}
	return j
}

func (d *decoder) counterLog() *counterLog {
	log := &counterLog{counter: counter{d.wide(), layout(d.below(int(manyCells) + 1))}, at: d.instant(), until: d.instant()}
	cells := 1
	if log.layout == manyCells {
		cells = leaky.CellNumbers
	}
	log.cells = list(d, 2, func() cell { return cell{d.below(cells), d.units()} })
	log.entries = list(d, 14, func() entry {
		return entry{
			Version: d.version(), at: d.instant(), kind: entryKind(d.below(int(entryKinds))), cell: d.below(cells),
			units: d.units(), applied: d.difference(),
		}
	})
	return log
}

// below reads a number that must be less than the bound.
func (d *decoder) below(bound int) int {
	n := d.number()
	if n >= uint64(bound) {
		d.fail()
		return 0
	}
	return int(n)
}

// difference reads a signed number of units.
func (d *decoder) difference() int64 {
	v, n := binary.Varint(d.rest)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[n:]
	return min(max(v, -maxUnits), maxUnits)
}
