package calendar

import (
	"slices"
	"time"
)

// Book is what one node knows about the calendars of buckets. Nodes exchange their books, and each counts by the merged
// histories, whatever its own policy says. So all of them count a period under one label. A book is immutable.
type Book map[Key]Entry

// Key identifies an [Entry]. Periods of another length have other counters, so they have another history.
type Key struct {
	Bucket string
	Length time.Duration
}

// Entry is what a [Book] knows about one bucket.
type Entry struct {
	Own     Period // Own is the calendar in the node's policy. It is zero if that policy lacks the bucket.
	History History
}

// Overruled reports whether the node counts by another calendar than that of its policy.
func (e Entry) Overruled() bool { return !e.Own.IsZero() && e.Own != e.History.Last().Period }

// maxAhead is how far in the future another node's change may lie. Later ones are ignored, because a change by a wrong clock
// would otherwise postpone all that follow.
const maxAhead = time.Hour

// Merge returns a new book that also has the histories of another node's book.
func (b Book) Merge(other Book, now time.Time) Book {
	own := make(map[Key]Period)
	for key, e := range b {
		own[key] = e.Own
	}
	return b.merge(own, []Book{other}, now)
}

// merge returns the book with the histories of the others, and with own as the node's own calendars. It also keeps the histories
// of buckets that the policy lacks, while they matter: the node holds counters for other nodes, and a bucket may return.
func (b Book) merge(own map[Key]Period, others []Book, now time.Time) Book {
	merged := make(Book)
	for key, e := range b {
		merged[key] = Entry{own[key], e.History}
	}
	for _, other := range others {
		for key, e := range other {
			merged[key] = Entry{own[key], merged[key].History.merge(e.History.until(now.Add(maxAhead)))}
		}
	}
	for key, e := range merged {
		if e.Own.IsZero() && e.History.isPast(now) {
			delete(merged, key)
		}
	}
	return merged
}

// isPast reports whether the last edit is so old that it affects the label of neither the running period nor the previous one.
func (h History) isPast(now time.Time) bool {
	last := h.Last()
	return len(h) == 0 || now.Sub(time.Unix(0, last.Since)) > 3*last.Period.length
}

// Adopt returns the book of a node whose policy has the calendars own, given the books of other nodes. complete says that others
// has the book of every node that may have another policy.
//
// A node that returns with an old policy file must not undo an edit. So the node's calendar replaces the calendar in force only
// if it is an edit itself: the node has just given up the calendar in force, or brings a calendar that the bucket never had.
// Otherwise the node follows the others, until none of them has the calendar in force any more.
func (b Book) Adopt(own map[Key]Period, others []Book, complete bool, now time.Time) Book {
	adopted := b.merge(own, others, now)
	for key, period := range own {
		h, previous := adopted[key].History, b[key].Own
		if len(h) == 0 && !previous.IsZero() {
			h = h.with(previous, now)
		}
		edits := period != previous && (previous == h.Last().Period || !h.has(period))
		if edits || complete && isAbandoned(key, h, others, now) {
			h = h.with(period, now)
		}
		adopted[key] = Entry{period, h}
	}
	return adopted
}

// isAbandoned reports whether no other node has the last calendar of a history in its policy. A book that lacks the last change
// proves nothing, because its node may have made that change since.
func isAbandoned(key Key, h History, others []Book, now time.Time) bool {
	return !slices.ContainsFunc(others, func(other Book) bool {
		e := other[key]
		return e.Own == h.Last().Period || e.History.Last() != h.Last() && !h.isPast(now)
	})
}
