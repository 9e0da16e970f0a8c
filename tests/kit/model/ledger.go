package model

import (
	"slices"
	"time"
)

// ledger lists the takes of a count, the latest last. The kinds that have one differ only in when units return.
type ledger []take

type take struct {
	units       int64
	at, returns time.Time
	hold        string // of a slot
}

// book is a ledger as one request sees it.
type book struct {
	takes  *ledger
	bucket *Bucket
	limit  int64
	now    time.Time
	ends   time.Time // of the period
	hold   string    // of the request
}

// openBook forgets the units that have returned. A period has a ledger of its own, so that keeps them.
func openBook(c *check, hold string) *book {
	b := &book{takes: &c.count.ledger, bucket: c.Bucket, limit: c.limit.units, now: c.now, hold: hold}
	*b.takes = slices.DeleteFunc(*b.takes, func(t take) bool { return !t.returns.After(c.now) })
	if c.Kind == Period {
		b.takes = &c.period.takes
		b.ends = c.period.ends
	}
	return b
}

func (b *book) charge(units int64) {
	if units == 0 {
		return
	}
	takes := *b.takes
	returns := b.now.Add(b.bucket.Span)
	switch b.bucket.Kind {
	case Fixed: // all units return with the first
		if len(takes) > 0 {
			returns = takes[0].returns
		}
	case Rolling: // the units of a twentieth return with its last
		for i := range takes {
			if b.twentieth(takes[i].at) == b.twentieth(b.now) {
				takes[i].returns = returns
			}
		}
	}
	*b.takes = append(takes, take{units: units, at: b.now, returns: returns, hold: b.hold})
}

func (b *book) twentieth(t time.Time) int64 { return t.UnixNano() / int64(b.bucket.Span/20) }

func (b *book) spend(units int64, _ time.Duration) { b.charge(units) }

// refund takes back the latest units.
func (b *book) refund(units int64) {
	takes := *b.takes
	for i := len(takes) - 1; i >= 0; i-- {
		back := min(units, takes[i].units)
		takes[i].units -= back
		units -= back
	}
	*b.takes = slices.DeleteFunc(takes, func(t take) bool { return t.units == 0 })
}

func (b *book) reset() { *b.takes = nil }

// release frees the request's slot, and reports whether it still had one.
func (b *book) release() bool {
	before := len(*b.takes)
	*b.takes = slices.DeleteFunc(*b.takes, func(t take) bool { return t.hold == b.hold })
	return len(*b.takes) < before
}

func (b *book) used() int64 { return b.takes.sum() }

func (l ledger) sum() (units int64) {
	for _, t := range l {
		units += t.units
	}
	return units
}

func (b *book) untilEmpty() time.Duration { return b.untilAtMost(0) }

func (b *book) untilFits(units int64) time.Duration {
	if b.used()+units <= b.limit {
		return 0
	}
	if b.bucket.Kind == Hold { // a release can come at any time
		return min(b.untilAtMost(b.used()-1), time.Second)
	}
	return b.untilAtMost(b.limit - units)
}

// untilAtMost returns the time until no more than so many units are spent.
func (b *book) untilAtMost(units int64) (wait time.Duration) {
	if b.bucket.Kind == Period {
		return max(b.ends.Sub(b.now), 0)
	}
	used := b.used()
	for _, t := range slices.SortedFunc(slices.Values(*b.takes), func(s, t take) int { return s.returns.Compare(t.returns) }) {
		if used > units {
			used -= t.units
			wait = t.returns.Sub(b.now)
		}
	}
	return wait
}
