package txn

import (
	"context"
	"fmt"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

// fullStore returns a store without capacity for any new count.
func fullStore(onFull shard.OnFull) *TableStore {
	room := shard.NewRoom(64)
	room.SetOnFull(onFull)
	store := &TableStore{Table: shard.NewTable(room), Now: int64(1767225600 * time.Second)}
	fillStore(store)
	return store
}

func fillStore(s *TableStore) {
	for key := range uint64(64) {
		s.Set(2*key+1000, leaky.Word(s.Now+int64(24*time.Hour)), s.Now)
	}
}

func checkOfTwoHours(kind leaky.Kind, limit int64, key uint64) leaky.Check {
	rule, _ := leaky.NewRule(kind, limit, 2*time.Hour)
	return leaky.Check{Fingerprint: 2*key + 1, Rule: rule, Cost: 1, Ticket: leaky.NewTicket()}
}

func TestRefusedGroupLeavesNothingOnAFullNode(t *testing.T) {
	for kind, action := range map[leaky.Kind]leaky.Action{leaky.Bucket: leaky.TakeAll, leaky.Slots: leaky.Take} {
		store := fullStore(shard.Approximate)
		group := []leaky.Check{checkOfTwoHours(kind, 1, 1), checkOfTwoHours(kind, 1, 1)}
		if results := Apply(action, store, group, nil, store.Now); results[1].Allowed {
			t.Fatalf("%s: the group has passed", kind)
		}
		if !store.Apply(leaky.Take, &group[1], store.Now).Allowed {
			t.Errorf("%s: its first unit has stayed", kind)
		}
	}
}

// A rolling count can have units and yet lack capacity for the next one.
func TestRefusedGroupRefundsNoUnitThatPassedUncounted(t *testing.T) {
	room := shard.NewRoom(64)
	room.SetOnFull(shard.Admit)
	store := &TableStore{Table: shard.NewTable(room), Now: int64(1767225600 * time.Second)}
	rolling, other := checkOfTwoHours(leaky.Rolling, 5, 1), checkOfTwoHours(leaky.Bucket, 2, 2)
	Apply(leaky.Take, store, []leaky.Check{rolling, other}, nil, store.Now)
	fillStore(store)
	store.Now += int64(30 * time.Minute)
	if results := Apply(leaky.TakeAll, store, []leaky.Check{rolling, other, other}, nil, store.Now); results[2].Allowed {
		t.Fatal("the group has passed")
	}
	if left := store.Apply(leaky.Peek, &rolling, store.Now).Remaining; left != 4 {
		t.Errorf("%d units are left", left)
	}
}

// relayingStore changes the replies of a store.
type relayingStore struct {
	*TableStore
	relay func(Round, []Reply)
}

func (s relayingStore) Decide(ctx context.Context, groups [][]leaky.Check, round Round) []Reply {
	replies := s.TableStore.Decide(ctx, groups, round)
	s.relay(round, replies)
	return replies
}

// During a reload, the asking node and the holder can differ in on_full. So only the holder knows whether it has counted.
func TestTakeIsTakenOnlyIfTheHolderHasCountedIt(t *testing.T) {
	for _, tt := range []struct {
		asker, holder shard.OnFull
		isUnreached   bool
		want          bool
	}{
		{shard.Approximate, shard.Approximate, false, true},
		{shard.Approximate, shard.Approximate, true, false},
		{shard.Approximate, shard.Admit, false, false},
		{shard.Admit, shard.Admit, false, false},
		{shard.Admit, shard.Approximate, false, true},
	} {
		store := relayingStore{fullStore(tt.holder), func(_ Round, replies []Reply) { replies[0].Unreached = tt.isUnreached }}
		txn := &Txn{Checks: []leaky.Check{checkOfTwoHours(leaky.Bucket, 5, 1)}}
		NewExecutor(store).Run(t.Context(), []*Txn{txn}, Options{OnFull: tt.asker})
		if got := txn.Taken(); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

func TestLoserOfARaceGetsItsApproximatedUnitBack(t *testing.T) {
	first, second := checkOfTwoHours(leaky.Bucket, 1, 1), checkOfTwoHours(leaky.Bucket, 2, 2)
	second.Partition = 1
	table := fullStore(shard.Approximate)
	store := relayingStore{table, func(round Round, _ []Reply) {
		if round.Action == leaky.Peek { // other callers are quicker
			Apply(leaky.Take, table, []leaky.Check{second, second}, nil, table.Now)
		}
	}}
	txn := &Txn{Action: leaky.TakeAll, Checks: []leaky.Check{first, second}}
	NewExecutor(store).Run(t.Context(), []*Txn{txn}, Options{})
	if got := fmt.Sprint(txn.Refused(), table.Apply(leaky.Peek, &first, table.Now).Remaining); got != "true 1" {
		t.Errorf("refused, and units left: %s", got)
	}
}
