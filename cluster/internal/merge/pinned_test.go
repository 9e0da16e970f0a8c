package merge

import (
	"testing"

	"weir/tests/kit/pin"
)

// The recorded files of releases come from nodes without a failure, so their lineages have no parts, loss or journal.
func TestEncodingOfALineageNeverChanges(t *testing.T) {
	h := Lineage{
		Head: Version{1, 2}, Revised: 3, Begun: 4, Saved: 5,
		Loss:   Loss{At: 6, Since: 7, Until: 8, Resets: map[uint64]Version{9: {10, 11}}},
		Folded: Origin{Versions: []Version{{12, 13}}, Horizon: 14, Members: []uint32{15}},
		Parts:  []Part{{Origin{Versions: []Version{{16, 17}}, Horizon: 18, Members: []uint32{19}}, []Word{{20, 21}}}},
	}
	pin.Bytes(t, "a lineage", h.Append(nil, 22),
		"16", "0000000000000001 02", "03 04 05",
		"06 07 08", "00", "01 0000000000000009 000000000000000a 0b", "00",
		"01 000000000000000c 0d", "0e", "01 0f",
		"01", "01 0000000000000010 11", "12", "01 13", "01 0000000000000014 0000000000000015")

	j := Journal{Since: 1, Until: 2, Members: []uint32{3}}
	j.put(&counterLog{
		counter: counter{4, manyCells}, at: 5, until: 6, cells: []cell{{number: 7, units: 8}},
		entries: []entry{{Version: Version{9, 10}, at: 11, kind: refunded, cell: 12, units: 13, applied: -14}},
	})
	pin.Bytes(t, "the erasures with a journal", appendErasures(nil, nil, j.pieces()),
		"04",
		"0000000000000000 0102010301000000 868a8820 00",
		"0000000000000000 0107080100000000 8c82acd09001 00",
		"0000000000000000 0d1b000000000000 00 00",
		"0000000000000000 0000000000000000 00 22")
}

func TestNumbersInLineagesNeverChange(t *testing.T) {
	pin.Numbered(t, "kinds of entry", 0, taken, refunded, reset, vanished, removed, settled)
	pin.Numbered(t, "layouts", 0, oneTally, withHead, manyCells)
	pin.Numbered(t, "overlaps", 1, Covered, Adds, Entangled)
	pin.Equal(t, "the flags of a record", [...]int{replaces, revises, alone}, [...]int{1, 2, 4})
	pin.Equal(t, "the member of a backup", backupMember, 0)
	pin.Equal(t, "the horizon of an exposed share", exposed, 1)
	pin.Equal(t, "the ID of a lineage", NewID(0x6b49d200*1e9, 7), 0x6b49d200_00000007)
	pin.Equal(t, "a negative share", signed(-3, 5*60e9), -0x400000000c000005)
}
