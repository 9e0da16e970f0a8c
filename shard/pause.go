package shard

import (
	"slices"
	"time"
)

// The holder gives each waiter a pause, after which it asks again. Short pauses keep the slots busy, and long ones spare the
// nodes. So the nearer a waiter's turn is, the more often it asks.
//
// If a waiter dies, a slot can be idle for longestPause + grace + watchfulPause, which is less than a second.
const (
	shortestPause = 10 * time.Millisecond
	longestPause  = 700 * time.Millisecond

	// grace is how late a waiter may ask without losing its place.
	grace = 250 * time.Millisecond
	// watchfulPause is the longest pause of a waiter that gets a free slot if the places ahead of it lapse.
	watchfulPause = 40 * time.Millisecond
	// shortestJob is the least time for which the holder expects a request to keep its slot.
	shortestJob = 30 * time.Millisecond
)

// pause returns how long a waiter should pause before it asks again. unserved is the number of waiters ahead of it for which
// no slot is free. No turn has come in the queue after stillSince.
func (r *slotRow) pause(o occupancy, ahead []waiter, unserved, stillSince int64) time.Duration {
	limit := r.check.Rule.Limit()
	// The pause is an eighth of the expected wait. The first waiter asks more often, because its slot is idle until it asks.
	expected := r.timePerTurn(o, stillSince) / 32 * time.Duration(4*unserved+1)
	least := shortestPause + shortestJob*time.Duration(unserved)/time.Duration(limit)
	pause := min(max(expected, least), longestPause)
	if free := limit - o.used; pause > watchfulPause && !outlast(ahead, free, r.now+int64(pause)) {
		return watchfulPause
	}
	return pause
}

// timePerTurn guesses the time between two releases, from how long the present occupants have had their slots. A renewal makes an
// occupant seem new, so none counts as younger than the queue's last turn.
func (r *slotRow) timePerTurn(o occupancy, stillSince int64) time.Duration {
	if o.used == 0 {
		return 0
	}
	youngest := max(r.expiry()-o.last, r.now-stillSince)
	oldest := max(r.expiry()-o.first, r.now-stillSince)
	guess := time.Duration(min(youngest, oldest/r.check.Rule.Limit()))
	return min(guess, 32*longestPause)
}

// outlast reports whether at least n of the places last beyond an instant.
func outlast(places []waiter, n, instant int64) bool {
	for _, w := range slices.Backward(places) { // The last places have the longest pauses, so the search ends sooner.
		if n <= 0 {
			break
		}
		if w.lapses > instant {
			n--
		}
	}
	return n <= 0
}
