package calendar

import (
	"testing"

	"weir/tests/kit/pin"
)

// A node drops a stored or received calendar with more edits.
func TestBoundOfAHistoryNeverChanges(t *testing.T) {
	pin.Equal(t, "maxHistory", maxHistory, 16)
}
