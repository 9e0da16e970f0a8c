package names

import "sync"

// ends counts the counters by the end of their last period. Periods end at few distinct instants, so the map is small.
type ends struct {
	mu       sync.Mutex
	counters map[int64]int
}

// move updates the counts when the names of a counter change from before to after.
func (e *ends) move(before, after []Name) {
	from, to := lastEnd(before), lastEnd(after)
	if from == to {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.add(from, -1)
	e.add(to, 1)
}

func (e *ends) add(end int64, n int) {
	if end == 0 {
		return
	}
	if e.counters == nil {
		e.counters = make(map[int64]int)
	}
	e.counters[end] += n
	if e.counters[end] == 0 {
		delete(e.counters, end)
	}
}

// lastEnd returns the end of the last period in the list, or 0 for an empty list.
func lastEnd(list []Name) (end int64) {
	for _, n := range list {
		end = max(end, n.Ends())
	}
	return end
}

// Lapsed returns the number of counters whose periods have all ended. Each needs a further name at its next request.
func (x *Index) Lapsed(now int64) (lapsed int) {
	x.ends.mu.Lock()
	defer x.ends.mu.Unlock()
	for end, counters := range x.ends.counters {
		if end <= now {
			lapsed += counters
		}
	}
	return lapsed
}
