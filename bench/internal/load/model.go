package load

import (
	"fmt"
	"math"
	"math/bits"
	"sync/atomic"
	"time"
)

// Model is the leaky bucket that each key should have. It is empty when the run begins.
type Model struct {
	Limit  int64
	Window time.Duration
}

// tally counts the decisions about one key.
type tally struct {
	asked, admitted atomic.Uint32
	first, last     atomic.Int64 // nanoseconds since the start: before the first request, after the last answer
}

// book holds the tallies of a run.
type book struct {
	model Model
	keys  []tally // nil: each key is used once

	fresh struct{ asked, admitted atomic.Uint64 } // of keys that are used once
}

func newBook(model Model, spread Spread, keys uint64) *book {
	b := &book{model: model}
	if spread != New {
		b.keys = make([]tally, keys)
	}
	return b
}

// note counts a decision, with the times of its request and its answer since the start.
func (b *book) note(key uint64, sent, answered time.Duration, v Verdict) {
	admitted := v&Allowed != 0
	if b.keys == nil {
		b.fresh.asked.Add(1)
		if admitted {
			b.fresh.admitted.Add(1)
		}
		return
	}
	t := &b.keys[key]
	for first := t.first.Load(); (first == 0 || int64(sent) < first) && !t.first.CompareAndSwap(first, max(int64(sent), 1)); {
		first = t.first.Load()
	}
	for last := t.last.Load(); int64(answered) > last && !t.last.CompareAndSwap(last, int64(answered)); {
		last = t.last.Load()
	}
	t.asked.Add(1)
	if admitted {
		t.admitted.Add(1)
	}
}

// maxFaults is how many faults a result lists.
const maxFaults = 5

// faults compares all keys with the model.
func (b *book) faults() []string {
	if b.model.Limit == 0 {
		return nil
	}
	if b.keys == nil {
		if asked, admitted := b.fresh.asked.Load(), b.fresh.admitted.Load(); asked != admitted {
			return []string{fmt.Sprintf("of %d keys that were asked once, %d were admitted", asked, admitted)}
		}
		return nil
	}
	var found []string
	wrong := 0
	for i := range b.keys {
		t := &b.keys[i]
		asked, admitted := int64(t.asked.Load()), int64(t.admitted.Load())
		if asked == 0 {
			continue
		}
		least, most := b.model.bounds(asked, time.Duration(t.last.Load()-t.first.Load()))
		if admitted >= least && admitted <= most {
			continue
		}
		if wrong++; wrong <= maxFaults {
			found = append(found, fmt.Sprintf("key %d was admitted %d times of %d; right would be %d to %d", i, admitted, asked, least, most))
		}
	}
	if wrong > maxFaults {
		found = append(found, fmt.Sprintf("and %d keys more", wrong-maxFaults))
	}
	return found
}

// bounds returns how many of the requests for a key a correct server admits, at least and at most. If
// nothing drains in the elapsed time, both are the same.
func (m Model) bounds(asked int64, elapsed time.Duration) (least, most int64) {
	least = min(asked, m.Limit)
	high, low := bits.Mul64(uint64(max(elapsed, 0)), uint64(m.Limit))
	drained := int64(math.MaxInt64 / 2)
	if high < uint64(m.Window) {
		quotient, _ := bits.Div64(high, low, uint64(m.Window))
		drained = int64(min(quotient, math.MaxInt64/2))
	}
	return least, min(asked, m.Limit+drained)
}
