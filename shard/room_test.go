package shard_test

import (
	"testing"

	"weir/leaky"
	"weir/shard"
)

func TestBucketsWithoutAccountTakeHalfOfTheCapacity(t *testing.T) {
	room := shard.NewRoom(4)
	room.SetOnFull(shard.Refuse)
	table := shard.NewTable(room)
	r := longWindow(t, 1)
	for _, take := range []struct {
		fingerprint uint64 // odd: of a caller without account
		allowed     bool
	}{{1, true}, {3, true}, {5, false}, {2, true}, {4, true}, {6, false}} {
		if got := table.Take(&leaky.Check{Fingerprint: take.fingerprint, Rule: r, Cost: 1}, t0).Allowed; got != take.allowed {
			t.Errorf("bucket %d is allowed: %t, want %t", take.fingerprint, got, take.allowed)
		}
	}
}
