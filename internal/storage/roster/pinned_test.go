package roster

import (
	"testing"

	"weir/tests/kit/pin"
)

func TestSavedRosterNeverChanges(t *testing.T) {
	pin.Equal(t, "the ID of a member", ID("node-1"), 0x54c43383)
	pin.JSON[Saved](t, `{"self":"n1","members":["n2"],"unnamed":[3]}`)
}
