package engine

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/records/names"
	"weir/policy"
)

const (
	subjectAdmit = "names.admit" // the answer is the number of names that still wait

	patience = 30 * time.Second // for a request to be refunded, or a sweep to free capacity
)

// cause says why a name waits.
type cause uint8

const (
	isNew      cause = iota
	wasRemoved       // it needs no capacity, because it has just had its own
)

// maxWaiting bounds the waiting names by cause. One purge can remove all names.
var maxWaiting = [...]int{isNew: 1 << 16, wasRemoved: 3 * MaxNames}

// waitingName is immutable.
type waitingName struct {
	name  names.Name
	cause cause
	since time.Time
}

// waitingNames has the names without a record whose counts this node has yet to look at.
type waitingNames struct {
	used atomic.Bool // it has had a name

	mu     sync.Mutex
	byKey  map[string]*waitingName // by the key of the record
	counts [2]int                  // by cause
}

// add reports false if too many names wait.
func (q *waitingNames) add(n names.Name, why cause) bool {
	q.used.Store(true)
	q.mu.Lock()
	defer q.mu.Unlock()
	key := n.RecordKey()
	w := &waitingName{name: n, cause: why, since: time.Now()}
	if old := q.byKey[key]; old != nil {
		w.cause = old.cause
		w.since = old.since
		q.byKey[key] = w
		return true
	}
	if q.counts[why] >= maxWaiting[why] {
		return false
	}
	if q.byKey == nil {
		q.byKey = make(map[string]*waitingName)
	}
	q.byKey[key] = w
	q.counts[why]++
	return true
}

// remove ends the wait of a listed name, unless it was added again meanwhile: its count may have risen.
func (q *waitingNames) remove(w *waitingName) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if key := w.name.RecordKey(); q.byKey[key] == w {
		delete(q.byKey, key)
		q.counts[w.cause]--
	}
	if len(q.byKey) == 0 {
		q.byKey = nil // a map never shrinks
	}
}

func (q *waitingNames) list() []*waitingName {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Values(q.byKey))
}

// admitNames forgets the waiting names whose counts are 0, and records the others as far as they fit. It returns how many
// of them still wait.
func (e *Engine) admitNames(ctx context.Context) (left int) {
	list := e.waiting.list()
	left = len(list)
	done := func(w *waitingName) {
		e.waiting.remove(w)
		left--
	}
	r := &Reader{Policy: e.InForce(), Now: e.Now(), ctx: ctx, engine: e}
	type look struct {
		*waitingName
		Count
	}
	looks := func(yield func(look) bool) {
		for _, w := range list {
			b := r.Policy.BucketOf(w.name)
			if b == nil || r.hasRecordFor(b, w.name) {
				done(w)
			} else if !yield(look{w, countOf(b, w.name)}) {
				return
			}
		}
	}
	capacity := e.MostCustomers() - e.Names.Len()
	for l := range Read(r, looks, func(l *look) *Count { return &l.Count }, func(*look) {}) {
		fits := capacity > 0 || l.cause == wasRemoved
		mayRecord := fits && !l.Unread() && !e.tableIsFull()
		switch {
		case l.isEmpty():
		case mayRecord && e.noteName(l.name, expiryOf(l.Bucket, l.name)):
			capacity--
		case time.Since(l.since) >= patience:
			e.noteGap(l.name)
		default:
			continue
		}
		done(l.waitingName)
	}
	return left
}

// hasRecordFor reports whether a record has the name's period, or one that has replaced it.
func (r *Reader) hasRecordFor(b *policy.Bucket, n names.Name) bool {
	f := n.Fields()
	return r.Policy.Covering(b, r.engine.Names.Periods(f.Fingerprint), time.Unix(f.First, 0)) != ""
}

// AdmitNames has all members record their waiting names, and returns how many still wait. A list may lack these.
func (e *Engine) AdmitNames(ctx context.Context) (left int) {
	left = e.admitNames(ctx)
	ctx, cancel := context.WithTimeout(ctx, e.Cluster.QueryTimeout())
	defer cancel()
	for _, answer := range e.Cluster.QueryAll(ctx, subjectAdmit, "") {
		n, _ := strconv.Atoi(answer)
		left += n
	}
	return left
}

func (e *Engine) answerAdmit(ctx context.Context, _ string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, e.Cluster.QueryTimeout()/2) // so that the answer arrives
	defer cancel()
	return strconv.Itoa(e.admitNames(ctx)), nil
}
