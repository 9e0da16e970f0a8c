package admin

import (
	"slices"
	"sync"
	"time"

	"weir/limiter"
)

const (
	// keptLists is how many lists a node keeps for their later pages. If it read the counts again for each page, it would skip or
	// repeat a customer whose count changes.
	keptLists = 4
	listKept  = 2 * time.Minute // how long a list is kept after its last page was read

	// pagesAtOnce is the most pages that the list for a first page has, so that a request for the top twenty takes little memory.
	// A client that reads all these pages gets the remaining customers from a second list.
	pagesAtOnce = 1000
)

// usageLists keeps the lists that have further pages, the most recently read last.
type usageLists struct {
	reading chan struct{} // reading is a semaphore for reading lists of all customers, because each read occupies a core.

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

// take removes and returns the list with the given id and query, or nil. It also drops expired lists.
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

// keep stores a list for its next page, and drops the oldest lists beyond keptLists.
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
