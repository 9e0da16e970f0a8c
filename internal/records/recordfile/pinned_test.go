package recordfile

import (
	"testing"

	"weir/tests/kit/pin"
)

// A node takes a longer frame for damage, so a smaller chunkSize would lose the records of earlier files.
func TestBoundOfAFrameNeverChanges(t *testing.T) {
	pin.Equal(t, "maxFrame", maxFrame, 36_911)
}
