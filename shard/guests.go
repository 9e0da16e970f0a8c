package shard

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/leaky"
)

// guest is a running request that holds a slot of a concurrency limit for which the table had no room.
//
// Other kinds count in the sketch then, but a sketch could not release a slot. A plain list is enough: a guest leaves
// nothing behind, so only running requests take memory, however many keys they have.
type guest struct {
	// ticket is the request's [leaky.Check].Ticket. A guest with the ticket 0 cannot be released or renewed.
	ticket uint64
	// until is when the slot expires, on the clock of this table.
	until int64
}

// guests holds the guests of one table.
type guests struct {
	// exist is true while there is a guest. Decisions read it without a lock.
	exist atomic.Bool
	// of has the guests by the fingerprint of their count, and is nil if there are none. Table.estimating protects it.
	of map[uint64][]guest
}

// mostGuests returns how many guests all tables may have together.
func (r *Room) mostGuests() int64 { return max(4096, r.capacity/32) }

// applyWithGuests applies an action to a count of [leaky.Slots] that has guests, or may need one.
func (t *Table) applyWithGuests(action leaky.Action, c *leaky.Check, now int64, changed report) leaky.Result {
	t.estimating.Lock()
	defer t.estimating.Unlock()
	isOwn := func(g guest) bool { return g.ticket == c.Ticket && g.ticket != 0 }
	present := t.keepGuests(c.Fingerprint, func(g guest) bool {
		leaves := action == leaky.Reset || action.GivesBack() && isOwn(g)
		return g.until > now && !leaves
	})
	r := row{table: t, check: c, now: now}
	seats := r.survey()
	res := r.result(seats)
	asks := c.Cost > 0 && seats.own < 0 && !action.Adjusts()
	switch own := slices.IndexFunc(present, isOwn); {
	case c.Rule.Bans() && !action.Adjusts():
		res = t.applyToWords(action, c, now, changed)
	case own >= 0:
		if action == leaky.Renew {
			present[own].until = r.expiry()
		}
		res.NoRoom = true
		res.Remedy = leaky.Stored.If(action.Takes())
	case asks && len(present) > 0 && res.Remaining <= int64(len(present))+r.slotsOfWaiters(seats):
		res.Allowed = false // it gets no place, because a queue does not know of guests
		res.RetryAfter = min(seatWait, c.Rule.Window())
	default:
		if res = t.applyToWords(action, c, now, changed); !res.NoRoom {
			break
		}
		res = r.result(seats)
		res.NoRoom = true
		res.Allowed = t.room.guests.Load() < t.room.mostGuests()
		if action.Takes() {
			t.room.countEstimate()
		}
		if action.Takes() && res.Allowed {
			present = append(present, guest{c.Ticket, r.expiry()})
			t.setGuests(c.Fingerprint, present)
			res.Remedy = leaky.Stored
		}
	}
	res.Remaining -= int64(len(present))
	for _, g := range present {
		res.ResetAfter = max(res.ResetAfter, time.Duration(g.until-now))
	}
	return res
}

// keepGuests removes the guests of a count for which stays is false, and returns the others. The caller must hold estimating.
func (t *Table) keepGuests(fingerprint uint64, stays func(guest) bool) []guest {
	present := slices.DeleteFunc(t.guests.of[fingerprint], func(g guest) bool { return !stays(g) })
	t.setGuests(fingerprint, present)
	return present
}

func (t *Table) setGuests(fingerprint uint64, present []guest) {
	g := &t.guests
	t.room.guests.Add(int64(len(present) - len(g.of[fingerprint])))
	switch {
	case len(present) == 0:
		delete(g.of, fingerprint)
	case g.of == nil:
		g.of = map[uint64][]guest{fingerprint: present}
	default:
		g.of[fingerprint] = present
	}
	if len(g.of) == 0 {
		g.of = nil // a map never shrinks
	}
	g.exist.Store(g.of != nil)
}

// sweepGuests removes the guests whose slots have expired.
func (t *Table) sweepGuests(now int64) {
	if !t.guests.exist.Load() {
		return
	}
	t.estimating.Lock()
	defer t.estimating.Unlock()
	for fingerprint := range t.guests.of {
		t.keepGuests(fingerprint, func(g guest) bool { return g.until > now })
	}
}
