package names

import (
	"cmp"
	"encoding/binary"
	"iter"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Index holds names by fingerprint. The zero Index is empty, and so is a nil *Index for readers. It is safe for
// concurrent use.
//
// Besides the names of records it holds drafts: periods that were chosen a moment ago. A draft becomes a record
// only when it has counted, so requests that other buckets refuse leave no names behind.
type Index struct {
	shards [256]shard
	keys   atomic.Int64 // fingerprints with a record
	used   atomic.Bool  // it has had a name or a draft
}

type shard struct {
	periods table // the lists are ordered by precedence

	mu      sync.RWMutex // guards the fields below, and changes of periods
	drafts  map[uint64]draft
	updates map[uint64]update // in the minute
	minute  int64
}

type draft struct {
	name  Name
	until int64
}

// update is the last record that this node has written for a counter.
type update struct {
	name  Name
	at    int64
	count int
}

const (
	draftLasts = 10  // seconds; all nodes have a record long before
	maxDrafts  = 512 // in a shard
	maxUpdated = 128 // fingerprints in a shard
	maxUpdates = 4   // of one fingerprint by one node in a minute
)

func (x *Index) shard(fingerprint uint64) *shard { return &x.shards[fingerprint>>56] }

// Len returns the number of counters that have a record, in any period.
func (x *Index) Len() int { return int(x.keys.Load()) }

// Periods returns the names of a counter's records. Where periods overlap, the first counts. The caller must not
// change the list.
func (x *Index) Periods(fingerprint uint64) []Name {
	if x == nil {
		return nil
	}
	return x.shard(fingerprint).periods.get(fingerprint)
}

// Prefetch starts to load a counter's names into the processor's cache. Call it for all counters of a batch before
// using the first, so that their cache misses overlap.
func (x *Index) Prefetch(fingerprint uint64) {
	for _, n := range x.Periods(fingerprint) {
		runtime.KeepAlive(n[atStarts]) // otherwise the compiler drops the load
	}
}

// WithDraft returns [Index.Periods] and the counter's draft, if it has one. It sees both at one instant, so it
// cannot miss a draft that is becoming a record.
func (x *Index) WithDraft(fingerprint uint64, now int64) (_ []Name, drafted Name) {
	if x == nil || !x.used.Load() {
		return nil, ""
	}
	s := x.shard(fingerprint)
	s.mu.RLock()
	defer s.mu.RUnlock()
	if d, ok := s.drafts[fingerprint]; ok && now < d.until {
		drafted = d.name
	}
	return s.periods.get(fingerprint), drafted
}

// All yields [Index.Periods] of each counter. The loop holds no lock.
func (x *Index) All() iter.Seq[[]Name] { return x.Mentioning() }

// Mentioning is like [Index.All], but skips nearly all counters whose keys lack one of the values.
func (x *Index) Mentioning(values ...string) iter.Seq[[]Name] {
	var signature uint32
	for _, value := range values {
		signature |= sign(value)
	}
	return func(yield func([]Name) bool) {
		for i := range x.shards {
			for list := range x.shards[i].periods.matching(signature) {
				if !yield(list) {
					return
				}
			}
		}
	}
}

// Set adds or replaces the name of a record. If the name is not valid, it deletes the record's name.
func (x *Index) Set(recordKey string, n Name) {
	if len(recordKey) != 12 {
		return
	}
	fingerprint, label := binary.BigEndian.Uint64([]byte(recordKey)), int64(binary.BigEndian.Uint32([]byte(recordKey[8:])))
	x.used.Store(true)
	s := x.shard(fingerprint)
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.periods.get(fingerprint)
	list := slices.DeleteFunc(append(make([]Name, 0, 4), before...), func(old Name) bool { return old.Label() == label })
	if n.Valid() && n.RecordKey() == recordKey {
		list = append(list, n)
		slices.SortFunc(list, func(a, b Name) int { return cmp.Or(cmp.Compare(a.first(), b.first()), cmp.Compare(b.Ends(), a.Ends())) })
	}
	s.periods.set(fingerprint, list)
	x.keys.Add(int64(min(len(list), 1) - min(len(before), 1)))
	if d, ok := s.drafts[fingerprint]; ok && d.name.Label() == label {
		delete(s.drafts, fingerprint)
	}
}

// Draft keeps a name for a moment, and returns it. If the counter has a draft that contains the name's first
// instant, Draft returns that one instead. If there are too many drafts, it forgets others.
func (x *Index) Draft(n Name, now int64) Name {
	x.used.Store(true)
	s := x.shard(n.Fingerprint())
	s.mu.Lock()
	defer s.mu.Unlock()
	if d, ok := s.drafts[n.Fingerprint()]; ok && now < d.until && d.name.Starts() <= n.first() && n.first() < d.name.Ends() {
		return d.name
	}
	if len(s.drafts) >= maxDrafts {
		for fingerprint, d := range s.drafts {
			if now >= d.until || len(s.drafts) > maxDrafts*3/4 {
				delete(s.drafts, fingerprint)
			}
		}
	}
	if s.drafts == nil {
		s.drafts = make(map[uint64]draft)
	}
	s.drafts[n.Fingerprint()] = draft{n, now + draftLasts}
	return n
}

// MayWrite reports whether this node may write a record with the name now. It must not repeat one that is on its way.
// And requests of one customer can differ in their flags all the time, but must not cause a write each.
func (x *Index) MayWrite(n Name, now int64) bool {
	s := x.shard(n.Fingerprint())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.minute != now/60 || s.updates == nil || len(s.updates) >= maxUpdated {
		s.minute, s.updates = now/60, make(map[uint64]update)
	}
	last := s.updates[n.Fingerprint()]
	if last.name != "" && last.name.Label() != n.Label() {
		last = update{}
	}
	if last.count >= maxUpdates || last.name == n && now-last.at < draftLasts/2 {
		return false
	}
	s.updates[n.Fingerprint()] = update{n, now, last.count + 1}
	return true
}
