package shard

import (
	"time"

	"weir/internal/tally"
	"weir/leaky"
)

// A bucket of [leaky.Slots] is a row of seats, so named to tell them from the slots of a generation.
// Its words have fingerprints that derive from the bucket's:
//
//	0       a tally: the length of the row
//	2i+1    the instant at which seat i is free again; its last three digits are those of the ticket
//	2i+2    a tally: 36 further bits of that ticket
//
// A take gets the first free seat, so the row is about as long as the number of occupants. If a merge
// pairs the words of two occupants, neither ticket fits, and the seat expires.
const (
	digits = 1000 // the part of an instant that survives a shift to another clock

	// seatWait bounds the RetryAfter of a refusal, because a release may come at any time.
	seatWait = time.Second
)

// row is a bucket of [leaky.Slots] at one instant.
type row struct {
	table   *Table
	check   *leaky.Check
	now     int64
	changed func(fingerprint uint64)
}

// occupancy is the result of a look at all seats.
type occupancy struct {
	used, length int64 // occupied seats, and the position behind the last of them
	free, own    int64 // the first free seat, and that of the ticket or -1
	first, last  int64 // when occupied seats expire
}

// ApplySlots applies an action to a bucket of [leaky.Slots], and reports each word that it changes. Unlike
// other decisions, two calls for the same bucket must not overlap.
func (t *Table) ApplySlots(action leaky.Action, c *leaky.Check, now int64, changed func(fingerprint uint64)) leaky.Result {
	r := row{t, c, now, changed}
	o := r.survey()
	switch {
	case action.Takes() || action == leaky.Peek:
		return r.take(o, action.Takes())
	case action == leaky.Reset:
		for seat := range o.length {
			r.vacate(seat)
		}
		o = occupancy{}
	case o.own < 0 || action == leaky.Charge:
	case action == leaky.Renew:
		r.occupy(o.own, &o)
	default:
		r.vacate(o.own)
		o = r.survey()
	}
	res := r.result(o)
	res.Allowed = action != leaky.Renew || o.own >= 0
	return res
}

func (r *row) take(o occupancy, spend bool) leaky.Result {
	c, res := r.check, r.result(o)
	switch {
	case c.Rule.Bans() || c.Cost < 0:
		return c.Rule.Peek(0, r.now, c.Cost)
	case c.Cost == 0 || o.own >= 0:
	case res.Remaining <= 0:
		res.Allowed, res.RetryAfter = false, min(time.Duration(o.first-r.now), seatWait)
	case !c.PeekOnly && r.lacksRoom(o.free):
		if spend {
			return r.table.room.turnAway(res, res)
		}
		return r.table.room.peek(res)
	case spend:
		o.used++
		r.occupy(o.free, &o)
		return r.result(o)
	}
	return res
}

func (r *row) result(o occupancy) leaky.Result {
	return leaky.Result{Flags: leaky.Flags{Allowed: true}, Remaining: r.check.Rule.Limit() - o.used, ResetAfter: time.Duration(max(o.last-r.now, 0))}
}

// survey looks at the whole row, which is longer than the limit if that was lowered. It goes on to a
// free seat, because a copy of the length may lag behind those of the seats.
func (r *row) survey() occupancy {
	o := occupancy{free: -1, own: -1}
	low, high := r.ticket()
	for seat, length := int64(0), tally.Count(r.get(0)); ; seat++ {
		w := r.get(2*seat + 1)
		expiry := w - w%digits
		if expiry <= r.now {
			if o.free < 0 {
				o.free = seat
			}
			if seat >= length {
				return o
			}
			continue
		}
		if o.used == 0 || expiry < o.first {
			o.first = expiry
		}
		o.used, o.length, o.last = o.used+1, seat+1, max(o.last, expiry)
		if r.check.Ticket != 0 && w%digits == low && tally.Count(r.get(2*seat+2)) == high {
			o.own = seat
		}
	}
}

// ticket returns the two parts of the check's ticket that a seat keeps.
func (r *row) ticket() (low, high int64) {
	return int64(r.check.Ticket % digits), int64(r.check.Ticket / digits & tally.Max)
}

func (r *row) occupy(seat int64, o *occupancy) {
	low, high := r.ticket()
	expiry := (r.now + int64(r.check.Rule.Window())) / digits * digits
	o.length, o.last = max(o.length, seat+1), max(o.last, expiry)
	r.set(0, tally.New(o.length, o.last))
	r.set(2*seat+1, expiry+low)
	r.set(2*seat+2, tally.New(high, expiry))
}

func (r *row) vacate(seat int64) {
	r.set(2*seat+1, 0)
	r.set(2*seat+2, 0)
}

func (r *row) lacksRoom(seat int64) bool {
	fingerprint := r.fingerprint(2*seat + 1)
	return r.table.room.lacks(fingerprint) && !r.table.first.Load().locate(valid(fingerprint)).claimed
}

func (r *row) fingerprint(n int64) uint64 { return tally.Derive(r.check.Fingerprint, uint64(n)) }

func (r *row) get(n int64) int64 { return int64(r.table.Get(r.fingerprint(n))) }

func (r *row) set(n, word int64) {
	if r.get(n) != word {
		r.table.Set(r.fingerprint(n), leaky.Word(word), r.now)
		r.table.help(r.now)
		r.changed(r.fingerprint(n))
	}
}
