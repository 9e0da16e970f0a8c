package replay

import (
	"math"
	"slices"
)

// tally counts requests by caller. It keeps names only for the leaders, the callers with the most requests. Counts only rise, so
// a caller can become a leader only with a request of its own, which brings its name.
type tally struct {
	requests int64
	callers  hashMap[uint32]
	leaders  []leader // leaders are in the order of the report.
}

type leader struct {
	caller uint64
	row
}

// add counts a request. It calls name only if the caller may be among the leaders.
func (t *tally) add(caller uint64, name func() string) {
	t.requests++
	count := t.callers.at(caller)
	*count = min(*count, math.MaxUint32-1) + 1
	i := slices.IndexFunc(t.leaders, func(l leader) bool { return l.caller == caller })
	if i < 0 {
		if i = len(t.leaders); i == maxTop && int64(*count) < t.leaders[i-1].Requests {
			return
		}
		t.leaders = append(t.leaders, leader{caller, row{Name: name()}})
	}
	t.leaders[i].Requests = int64(*count)
	for ; i > 0 && byRequests(t.leaders[i].row, t.leaders[i-1].row) < 0; i-- {
		t.leaders[i], t.leaders[i-1] = t.leaders[i-1], t.leaders[i]
	}
	t.leaders = t.leaders[:min(len(t.leaders), maxTop)]
}

func (t *tally) impact() impact {
	var rows []row
	for _, l := range t.leaders {
		rows = append(rows, l.row)
	}
	return impact{Requests: t.requests, Callers: int64(t.callers.len), Top: top(rows)}
}
