package engine

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/memory"
	"weir/internal/query"
	"weir/internal/records"
	"weir/internal/records/names"
	"weir/policy"
)

var admitQuery = query.New("names.admit", query.Text, query.Number) // the answer is the number of names that still wait

const patience = 30 * time.Second // for a request to be refunded, or a sweep to free capacity; a doubt starts it anew

// cause says why a name waits.
type cause uint8

const (
	isNew      cause = iota
	wasRemoved       // it needs no capacity, because it has just had its own
)

// mostWaiting returns how many names may wait for a cause.
func (e *Engine) mostWaiting(why cause) int {
	if why == wasRemoved { // one purge can remove all names
		return 3 * MaxNames
	}
	return memory.Scale(1<<16, e.Cluster.Records().Memory().Own())
}

// waitingName is immutable.
type waitingName struct {
	name  names.Name
	cause cause
	since time.Time
}

// waitingNames has the names without a record whose counts this node has yet to look at.
type waitingNames struct {
	restsUntil time.Time // only TidyNames uses it

	mu     sync.Mutex
	byKey  map[string]*waitingName // by the key of the record
	counts [2]int                  // by cause

	removedBytes atomic.Int64 // the memory of those that were removed
}

// removedBytes returns the memory that the name takes if it was removed, or 0.
func (w *waitingName) removedBytes() int64 {
	const overhead = 160 // the struct, its key, and its place in the map
	if w.cause != wasRemoved {
		return 0
	}
	return int64(len(w.name) + overhead)
}

// add reports false if too many names wait.
func (q *waitingNames) add(n names.Name, why cause, most int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	key := n.RecordKey()
	w := &waitingName{name: n, cause: why, since: time.Now()}
	if old := q.byKey[key]; old != nil {
		w.cause = old.cause
		w.since = old.since
		q.removedBytes.Add(w.removedBytes() - old.removedBytes())
		q.byKey[key] = w
		return true
	}
	if q.counts[why] >= most {
		return false
	}
	if q.byKey == nil {
		q.byKey = make(map[string]*waitingName)
	}
	q.byKey[key] = w
	q.counts[why]++
	q.removedBytes.Add(w.removedBytes())
	return true
}

// remove ends the wait of a listed name, unless it was added again meanwhile: its count may have risen.
func (q *waitingNames) remove(w *waitingName) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if key := w.name.RecordKey(); q.byKey[key] == w {
		q.delete(key, w)
	}
}

// noteRecord ends the wait of a removed name that has a record again. A node that was down during a purge brings them
// all back, and they must not take their memory twice.
func (q *waitingNames) noteRecord(key string) {
	if q.removedBytes.Load() == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if w := q.byKey[key]; w != nil && w.cause == wasRemoved {
		q.delete(key, w)
	}
}

// delete must be called with mu held.
func (q *waitingNames) delete(key string, w *waitingName) {
	delete(q.byKey, key)
	q.counts[w.cause]--
	q.removedBytes.Add(-w.removedBytes())
	if len(q.byKey) == 0 {
		q.byKey = nil // a map never shrinks
	}
}

func (q *waitingNames) list() []*waitingName {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Values(q.byKey))
}

// admitNames forgets the waiting names whose counts are 0, and records the others as far as they fit. A count that is unread,
// or a 0 that is in doubt, may be a customer's: such a name is recorded last if it is new, and otherwise waits on.
//
// It returns how many names still wait that a list may lack. A list would have no units for a name that reads 0.
func (e *Engine) admitNames(ctx context.Context, list []*waitingName) (left int) {
	if len(list) == 0 {
		return 0
	}
	isTrusted := e.doubtZeros(ctx, byNode) == ""
	found := e.readWaiting(ctx, list)
	if isTrusted && len(found.empty) > 0 {
		isTrusted = e.doubtZeros(ctx, byNode) == ""
	}
	capacity := e.roomForCustomers()
	record := func(w *waitingName) bool {
		isKnown := w.cause == wasRemoved || len(e.Names.Periods(w.name.Fingerprint())) > 0
		fits := isKnown || capacity > 0
		if !fits || e.tableIsFull() || !e.noteName(w.name, expiryOf(found.policy.BucketOf(w.name), w.name)) {
			return false
		}
		capacity--
		e.waiting.remove(w)
		return true
	}
	mayGiveUp := isTrusted && time.Since(e.doubts.latest()) >= patience
	for _, w := range found.used {
		switch {
		case record(w):
		case mayGiveUp && time.Since(w.since) >= patience:
			e.NoteGap(w.name)
			e.waiting.remove(w)
		default:
			left++
		}
	}
	for _, w := range found.unread {
		if w.cause == wasRemoved || !record(w) {
			left++
		}
	}
	for _, w := range found.empty {
		if isTrusted {
			e.waiting.remove(w)
		} else if w.cause == isNew && ctx.Err() == nil {
			record(w)
		}
	}
	return left + found.skipped
}

// waitingCounts has waiting names by their counts.
type waitingCounts struct {
	policy              *InForce // it has their buckets
	used, unread, empty []*waitingName
	skipped             int // because the context has ended
}

// readWaiting reads the counts of waiting names. It ends the wait of those that have a record, or no bucket.
func (e *Engine) readWaiting(ctx context.Context, list []*waitingName) waitingCounts {
	r := &Reader{Policy: e.InForce(), Now: e.Now(), ctx: ctx, engine: e}
	found := waitingCounts{policy: r.Policy, skipped: len(list)}
	type look struct {
		*waitingName
		Count
	}
	looks := func(yield func(look) bool) {
		for _, w := range list {
			b := r.Policy.BucketOf(w.name)
			if b == nil || r.hasRecordFor(b, w.name) {
				e.waiting.remove(w)
				found.skipped--
			} else if !yield(look{w, countOf(b, w.name)}) {
				return
			}
		}
	}
	for l := range Read(r, looks, func(l *look) *Count { return &l.Count }, func(*look) {}) {
		switch {
		case l.Unread() && ctx.Err() != nil:
			continue
		case l.Unread():
			found.unread = append(found.unread, l.waitingName)
		case l.isEmpty():
			found.empty = append(found.empty, l.waitingName)
		default:
			found.used = append(found.used, l.waitingName)
		}
		found.skipped--
	}
	return found
}

// hasRecordFor reports whether a record has the name's period, or one that has replaced it.
func (r *Reader) hasRecordFor(b *policy.Bucket, n names.Name) bool {
	f := n.Fields()
	return r.Policy.Covering(b, r.engine.Names.Periods(f.Fingerprint), time.Unix(f.First, 0)) != ""
}

// Backlogs returns what members must finish before their records have all names and gaps.
func (e *Engine) Backlogs() []records.Backlog {
	return []records.Backlog{{Query: admitQuery, Answer: e.answerAdmit}, e.DropsBacklog()}
}

func (e *Engine) answerAdmit(ctx context.Context, text string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, e.Cluster.QueryTimeout()/2) // so that the answer arrives
	defer cancel()
	age, _ := time.ParseDuration(text) // an empty text means all names
	began := time.Now().Add(-age)
	list := slices.DeleteFunc(e.waiting.list(), func(w *waitingName) bool { return w.cause == isNew && w.since.After(began) })
	return e.admitNames(ctx, list), nil
}
