package shard

import (
	"testing"

	"weir/tests/kit/pin"
)

// The transcript in rpc/testdata pins the words of every kind, but its counts are too low to reach this modulus.
func TestChecksumOfCellsNeverChanges(t *testing.T) {
	pin.Equal(t, "the modulus by which a mark checks its cell", checksumModulus, 999)
}
