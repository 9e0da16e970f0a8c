package engine

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/policy"
)

// waitBounds are the upper bounds of the classes in a [WaitHistogram].
var waitBounds = [...]time.Duration{
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2500 * time.Millisecond,
	5 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute, 5 * time.Minute,
}

// Waits counts the requests that have waited for the slots of one bucket. A request whose visitor leaves begins a wait,
// but never ends it.
type Waits struct {
	Begun            atomic.Uint64
	Allowed, Refused WaitHistogram // Allowed and Refused have the waits that ended with such an answer.
}

// End counts a wait that has ended with a final answer.
func (w *Waits) End(waited time.Duration, allowed bool) {
	h := &w.Refused
	if allowed {
		h = &w.Allowed
	}
	class, _ := slices.BinarySearch(waitBounds[:], waited)
	h.counts[class].Add(1)
	h.millis.Add(waited.Milliseconds())
}

// WaitHistogram counts waits by their duration.
type WaitHistogram struct {
	counts [len(waitBounds) + 1]atomic.Uint64 // counts has an element for each bound, and one for longer waits.
	millis atomic.Int64                       // millis is the sum of all waits.
}

// Read returns the histogram as Prometheus wants it: the number of waits, their sum in seconds, and for each bound the
// number of waits up to it.
func (h *WaitHistogram) Read() (count uint64, sum float64, upTo map[float64]uint64) {
	upTo = make(map[float64]uint64, len(waitBounds))
	for i, bound := range waitBounds {
		count += h.counts[i].Load()
		upTo[bound.Seconds()] = count
	}
	return count + h.counts[len(waitBounds)].Load(), float64(h.millis.Load()) / 1000, upTo
}

// newWaits returns the counters for each bucket with a queue. It keeps the counters of buckets that the previous policy had as
// well.
func newWaits(p *policy.Policy, previous *InForce) map[string]*Waits {
	waits := make(map[string]*Waits)
	for _, b := range p.Buckets {
		switch {
		case !b.HasQueue():
		case previous != nil && previous.waits[b.Name] != nil:
			waits[b.Name] = previous.waits[b.Name]
		default:
			waits[b.Name] = new(Waits)
		}
	}
	return waits
}

// WaitsIn returns the counters of a bucket, or nil if it has no queue.
func (f *InForce) WaitsIn(b *policy.Bucket) *Waits { return f.waits[b.Name] }
