package snapshot

import (
	"testing"

	"weir/tests/kit/pin"
)

// A node would take a snapshot with a longer text for damaged. TestFileFormatIsStable pins the rest.
func TestBoundOfTheTextNeverChanges(t *testing.T) {
	pin.Equal(t, "MaxText", MaxText, 1_048_576)
}
