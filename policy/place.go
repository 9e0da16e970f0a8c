package policy

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// The answer to a request that waits for a slot has a place, which the request sends with its next ask. A place begins with the hold
// that the request will get (holds.go), so a release with it leaves the queues.
//
// A request ranks in each queue by when it has joined that queue. Otherwise a caller's backlog in its own queue would enter a shared
// queue ahead of every newcomer. No node remembers the request, so with several queues the place goes on with joinsMark and the
// joins. A join is the milliseconds that the request had waited before it reached a queue, and each queue but the first has one.
// Release 0.23 takes these words for tags, and ignores them.

// joinsMark separates the tags of a place from its joins.
var joinsMark = []uint32{math.MaxUint32, 0}

// cutJoins divides the words that follow the ticket of a hold or a place.
func cutJoins(words []uint32) (tags, joins []uint32) {
	for i := range len(words) - 1 {
		if slices.Equal(words[i:i+2], joinsMark) {
			return words[:i], words[i+2:]
		}
	}
	return words, nil
}

// place is the content of a request's field place. Its tags do not matter, because a new policy may have changed the buckets of the
// route during the wait.
type place struct {
	ticket uint64 // ticket is 0 if the field is empty or malformed.
	joins  []uint32
}

func parsePlace(text string) place {
	ticket, words := parseHold(text)
	_, joins := cutJoins(words)
	return place{ticket, joins}
}

// waitedBefore returns how long the request had waited before it joined its queue with that number, counted from 0.
func (p place) waitedBefore(queue int) time.Duration {
	if queue == 0 || queue > len(p.joins) {
		return 0
	}
	return time.Duration(p.joins[queue-1]) * time.Millisecond
}

// NextPlace returns the place of a request that must wait for the check at that index.
func (p *Plan) NextPlace(keys Keys, req *Request, at int) string {
	text, _ := keys.Holds().Hold(p.Checks)
	if len(p.Queued) < 2 {
		return text
	}
	next := fmt.Appendf([]byte(text), "%08x%08x", joinsMark[0], joinsMark[1])
	last, reached := parsePlace(req.Place), slices.Index(p.Queued, at)
	for queue := 1; queue < len(p.Queued); queue++ {
		before := time.Duration(req.Waited)
		if queue <= reached {
			before = last.waitedBefore(queue)
		}
		next = fmt.Appendf(next, "%08x", min(before.Milliseconds(), math.MaxUint32))
	}
	return string(next)
}
