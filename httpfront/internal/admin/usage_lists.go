package admin

import (
	"slices"
	"sync"
	"time"

	"weir/limiter"
)

const (
	// A node keeps a list for its further pages, so that these neither skip nor repeat a customer whose count moves.
	keptLists = 4
	listKept  = 2 * time.Minute // after its last page was read

	// pagesAtOnce bounds the list behind a first page, so that the fullest twenty take little memory. A client that reads
	// all these pages gets the other customers from a second list.
	pagesAtOnce = 1000
)

// usageLists has the lists that have further pages, the latest last.
type usageLists struct {
	reading chan struct{} // reading limits how many lists of all customers are read at once, because each takes a core.

	mu     sync.Mutex // mu protects the fields below.
	lists  []*usageList
	expiry *time.Timer // expiry drops all lists when none was read for listKept. It is nil before the first list.
}

// A usageList is kept for the request of its next page, which must bring the same id and query.
type usageList struct {
	*limiter.UsageList
	id         int64
	query      string
	total      int // total counts the rows of all pages.
	incomplete []string
	read       time.Time // read is when a page of the list was last read.
}

func (u *usageLists) take(id int64, query string, now time.Time) (found *usageList) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.lists = slices.DeleteFunc(u.lists, func(l *usageList) bool {
		if l.id == id && l.query == query {
			found = l
		}
		return l == found || now.Sub(l.read) > listKept
	})
	return found
}

func (u *usageLists) keep(l *usageList, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	l.read = now
	u.lists = append(slices.Delete(u.lists, 0, max(0, len(u.lists)+1-keptLists)), l)
	if u.expiry == nil {
		u.expiry = time.AfterFunc(listKept, u.clear)
	}
	u.expiry.Reset(listKept)
}

func (u *usageLists) clear() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.lists = nil
}
