package leaky_test

import (
	"testing"

	"weir/leaky"
	"weir/tests/kit/pin"
)

func TestNumbersInFramesNeverChange(t *testing.T) {
	pin.Numbered(t, "actions", 0,
		leaky.Take, leaky.Peek, leaky.Refund, leaky.Reset, leaky.TakeAll, leaky.Charge, leaky.Release, leaky.Renew)
	pin.Equal(t, "the hash of a bucket's name", leaky.BucketHash("login"), 0x3c75db6e18f29d2)
	pin.Equal(t, "the ticket of a lease", leaky.TicketFrom(1, true), 0xffffff0000000001)
	pin.Equal(t, "the mark of a lease", leaky.LeaseMarkOf(2, 3), 0x397fa7fe0ec9f8f0)
}
