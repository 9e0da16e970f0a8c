package calendar

import (
	"cmp"
	"slices"
	"time"
)

// maxHistory bounds the length of a [History].
const maxHistory = 16

// History lists the calendars of one bucket, the oldest first. All have periods of the same length, and
// neighbours differ. The first one also applies before its instant; each later one is an edit.
// A history is immutable.
type History []Change

// Change says that a calendar applies from an instant on.
type Change struct {
	Since  int64 // Since is in Unix nanoseconds.
	Period Period
}

// Edited reports whether the bucket has had more than one calendar.
func (h History) Edited() bool { return len(h) > 1 }

// Last returns the latest change, or the zero change if there is none.
func (h History) Last() Change {
	if len(h) == 0 {
		return Change{}
	}
	return h[len(h)-1]
}

func (h History) has(p Period) bool {
	return slices.ContainsFunc(h, func(c Change) bool { return c.Period == p })
}

// with returns the history in which p applies from now on. The new change is always the last one, even if now is before an
// earlier change.
func (h History) with(p Period, now time.Time) History {
	return h.merge(History{{max(now.UnixNano(), h.Last().Since+1), p}})
}

// until returns the changes up to an instant.
func (h History) until(t time.Time) History {
	for len(h) > 0 && h.Last().Since > t.UnixNano() {
		h = h[:len(h)-1]
	}
	return h
}

// merge returns the changes of both histories, and is commutative. If two nodes have made the same edit, the earlier instant
// counts.
func (h History) merge(other History) History {
	if slices.Equal(h, other) {
		return h
	}
	all := slices.Concat(h, other)
	slices.SortFunc(all, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.Period.text(), b.Period.text()))
	})
	for all = all.compact(); len(all) > maxHistory; {
		all = all.shorten()
	}
	return all
}

// compact removes, in place, the changes that change nothing.
func (h History) compact() History {
	return slices.CompactFunc(h, func(a, b Change) bool { return a.Period == b.Period })
}

// shorten removes the oldest change on which no running period depends. So a period keeps its label even if it is edited more
// often than a history can hold.
func (h History) shorten() History {
	timeline, last := h.Timeline(), time.Unix(0, h.Last().Since)
	for i := range len(h) - 1 {
		shorter := slices.Delete(slices.Clone(h), i, i+1).compact()
		if timeline.agrees(shorter.Timeline(), last) {
			return shorter
		}
	}
	return h[1:]
}
