package shard_test

import (
	"slices"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

// leaseTable is a table with a clock, and one count that at first has a single slot.
type leaseTable struct {
	*shard.Table
	t       *testing.T
	now     int64
	hold    time.Duration
	limit   int64
	replica *shard.Table // replica gets only the reported changes.
}

var (
	lease      = leaky.TicketFrom(1, true)
	otherLease = leaky.TicketFrom(2, true)
)

// withLeaseTables runs a test on a table that has capacity, and on one whose slots overflow.
func withLeaseTables(t *testing.T, test func(*leaseTable)) {
	t.Run("in the table", func(t *testing.T) { test(newLeaseTable(t, shard.NewRoom(0))) })
	t.Run("on a full node", func(t *testing.T) {
		l := newLeaseTable(t, shard.NewRoom(5))
		filler, _ := leaky.NewRule(leaky.Slots, 1, time.Hour)
		l.Apply(leaky.Take, &leaky.Check{Fingerprint: 4, Rule: filler, Cost: 1, Ticket: 1}, l.now, func(uint64) {})
		if !l.apply(leaky.Peek, 9).NoCapacity {
			t.Fatal("the node is not full")
		}
		test(l)
	})
}

func newLeaseTable(t *testing.T, room *shard.Room) *leaseTable {
	replica := shard.NewTable(shard.NewRoom(0))
	return &leaseTable{Table: shard.NewTable(room), t: t, now: 1e18, hold: 5 * time.Minute, limit: 1, replica: replica}
}

func (l *leaseTable) check(ticket uint64) *leaky.Check {
	rule, _ := leaky.NewRule(leaky.Slots, l.limit, l.hold)
	return &leaky.Check{Fingerprint: 2, Rule: rule, Cost: 1, Ticket: ticket}
}

func (l *leaseTable) apply(action leaky.Action, ticket uint64) leaky.Result {
	return l.Apply(action, l.check(ticket), l.now, func(f uint64) { l.replica.Set(f, l.Get(f), l.now) })
}

func (l *leaseTable) takeOver() { l.Table, l.replica = l.replica, shard.NewTable(shard.NewRoom(0)) }

// watch lets a rival peek once a second for so many seconds, and returns the second in which it first finds the slot free, or 0.
// The ticket renews every three seconds, unless it is 0.
func (l *leaseTable) watch(seconds int, ticket uint64) int {
	for second := 1; second <= seconds; second++ {
		l.now += int64(time.Second)
		if l.apply(leaky.Peek, 9).Allowed {
			return second
		}
		if ticket != 0 && second%3 == 0 {
			l.apply(leaky.Renew, ticket)
		}
	}
	return 0
}

func (l *leaseTable) expect(what string, got, want int) {
	l.t.Helper()
	if got != want {
		l.t.Errorf("%s: %d, want %d", what, got, want)
	}
}

func TestSilentLeaseLapses(t *testing.T) {
	withLeaseTables(t, func(l *leaseTable) {
		l.apply(leaky.Take, lease)
		l.expect("the second in which a renewed slot is free", l.watch(603, lease), 0)
		l.expect("the second in which a silent slot is free", l.watch(60, 0), 12)
	})
}

func TestOtherSlotsLastForTheirHold(t *testing.T) {
	withLeaseTables(t, func(l *leaseTable) {
		l.apply(leaky.Take, lease)
		l.apply(leaky.Release, lease)
		l.apply(leaky.Take, lease%999+999) // This ticket has the same first digit as the former occupant.
		l.expect("the second in which the slot is free", l.watch(400, 0), 300)
	})
}

func TestLeaseSurvivesAPauseOfItsSender(t *testing.T) {
	for phase := range 15 {
		l := newLeaseTable(t, shard.NewRoom(0))
		l.apply(leaky.Take, lease)
		l.watch(3*phase, lease)
		l.expect("the second in which the slot is free", l.watch(10, 0), 0)
	}
}

func TestSilenceDoesNotCountWhileNoRequestArrives(t *testing.T) {
	withLeaseTables(t, func(l *leaseTable) {
		l.apply(leaky.Take, lease)
		l.watch(32, lease)
		l.now += int64(30 * time.Second)
		l.expect("the second in which the slot is free after an outage", l.watch(30, lease), 0)
		l.now += int64(30 * time.Second)
		l.expect("the second in which it is free if its sender has died in the outage", l.watch(30, 0), 6)
	})
}

func TestNewHolderKnowsLeases(t *testing.T) {
	l := newLeaseTable(t, shard.NewRoom(0))
	l.apply(leaky.Take, lease)
	l.now += int64(time.Minute)
	l.takeOver()
	l.expect("the second in which the slot is free at a new holder", l.watch(30, 0), 6)

	l.apply(leaky.Take, otherLease)
	l.watch(30, 0)
	l.takeOver()
	l.expect("the second in which a slot that had lapsed is free at a new holder", l.watch(30, 0), 1)
}

func TestLateRenewalOccupiesASlotAboveTheLimit(t *testing.T) {
	withLeaseTables(t, func(l *leaseTable) {
		l.apply(leaky.Take, lease)
		l.watch(30, 0)
		expectSlot(l.t, "a rival", l.apply(leaky.Take, otherLease), "allowed")
		for range 2 {
			renewed := l.apply(leaky.Renew, lease)
			expectSlot(l.t, "the late renewal", renewed, "allowed")
			l.expect("the free slots", int(renewed.Remaining), -1)
		}
		l.expect("the free slots after one release", int(l.apply(leaky.Release, otherLease).Remaining), 0)
		l.expect("the free slots after both", int(l.apply(leaky.Release, lease).Remaining), 1)
	})
}

func TestRenewalOccupiesNoSlotThatItsTakeMayHaveLacked(t *testing.T) {
	l := newLeaseTable(t, shard.NewRoom(0))
	inShadow, free := l.check(lease), l.check(lease)
	inShadow.Shadow = true
	free.Cost = 0
	for _, c := range []*leaky.Check{inShadow, free, l.check(7)} {
		l.expect("the free slots", int(l.Apply(leaky.Renew, c, l.now, func(uint64) {}).Remaining), 1)
	}
}

func TestLeaseSurvivesAnEditOfHold(t *testing.T) {
	for _, hold := range []time.Duration{20 * time.Second, 290 * time.Second, time.Hour} {
		withLeaseTables(t, func(l *leaseTable) {
			l.apply(leaky.Take, lease)
			l.watch(30, lease)
			l.hold = hold
			l.expect("the second in which a renewed slot is free", l.watch(33, lease), 0)
			l.expect("the second in which a silent slot is free", l.watch(60, 0), 12)
		})
	}
}

func TestLeaseOfADeadSenderLapsesAfterAnEditOfHold(t *testing.T) {
	for _, hold := range []time.Duration{20 * time.Second, 6 * time.Minute} {
		withLeaseTables(t, func(l *leaseTable) {
			l.apply(leaky.Take, lease)
			l.watch(33, lease)
			l.hold = hold
			l.expect("the second in which the slot is free", l.watch(60, 0), 12)
		})
	}
}

// A long row is cached, and is searched for lapsed leases only every few seconds.
func TestOnlySilentLeasesOfALongRowLapse(t *testing.T) {
	l := newLeaseTable(t, shard.NewRoom(0))
	l.limit = 100
	for n := range uint64(90) {
		l.apply(leaky.Take, leaky.TicketFrom(1+n, n%3 > 0)) // One in three is no lease.
	}
	var free []int64
	for range 6 {
		l.now += int64(3 * time.Second)
		for n := uint64(1); n < 90; n += 3 {
			l.apply(leaky.Renew, leaky.TicketFrom(1+n, true))
		}
		free = append(free, l.apply(leaky.Peek, 999).Remaining)
	}
	if want := []int64{10, 10, 10, 40, 40, 40}; !slices.Equal(free, want) {
		t.Errorf("free slots every three seconds: %v, want %v", free, want)
	}
}
