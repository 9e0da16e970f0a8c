package audit

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"weir/internal/records"
)

// The bounds of the history. Those in number apply to imports and to all other changes separately, so that an import
// displaces only older imports.
const (
	MaxAge         = 400 * 24 * time.Hour
	MaxPerCustomer = 100
	MaxChanges     = 100_000 // beyond it, the log drops the oldest tenth

	maxText = 512 // bytes of Name, Before and After
)

// The byte after [records.HistoryPrefix] is the kind of a record. The hash of a customer or a caller follows, and for a
// change its time and a random number. Numbers are big-endian, and have 8 bytes.
const (
	kindChange  = 'c'
	kindImport  = 'i'
	kindBlocked = 'b' // see [Blocked]

	atKind     = len(records.HistoryPrefix)
	atCustomer = atKind + 1
	atTime     = atCustomer + 8
	keySize    = atTime + 16
)

func newKey(kind byte, numbers ...uint64) string {
	key := append(append(make([]byte, 0, keySize), records.HistoryPrefix...), kind)
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, n)
	}
	return string(key)
}

func customerOf(key string) uint64 { return binary.BigEndian.Uint64([]byte(key[atCustomer:atTime])) }

func timeOf(key string) int64 { return int64(binary.BigEndian.Uint64([]byte(key[atTime : atTime+8]))) }

func byTime(a, b string) int { return strings.Compare(a[atTime:], b[atTime:]) }

// Log is an index of the history in a set of records. It is safe for concurrent use.
type Log struct {
	set   *records.Set
	now   func() time.Time
	write func(context.Context, []records.Record)

	mu    sync.Mutex
	pools map[byte]*pool // by kind
	last  int64          // the time of the last change that this node has made
}

// pool has the changes of one kind.
type pool struct {
	keys  map[uint64][]string // by customer, the oldest first
	count int
	most  int
}

// New returns the log in a set. now is the wall clock, and write writes records on all nodes.
func New(set *records.Set, now func() time.Time, write func(context.Context, []records.Record)) *Log {
	l := &Log{set: set, now: now, write: write, pools: make(map[byte]*pool)}
	for _, kind := range []byte{kindChange, kindImport} {
		l.pools[kind] = &pool{keys: make(map[uint64][]string), most: MaxChanges}
	}
	set.Watch(records.History, l.apply)
	return l
}

func (l *Log) apply(batch []records.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range batch {
		if len(r.Key) == keySize && l.pools[r.Key[atKind]] != nil {
			l.pools[r.Key[atKind]].apply(r.Key, r.Removed)
		}
	}
}

func (p *pool) apply(key string, removed bool) {
	customer := customerOf(key)
	keys := p.keys[customer]
	at, known := slices.BinarySearch(keys, key)
	switch {
	case removed && known:
		keys = slices.Delete(keys, at, at+1)
		p.count--
	case !removed && !known:
		keys = slices.Insert(keys, at, key)
		p.count++
	}
	p.keys[customer] = keys
	if len(keys) == 0 {
		delete(p.keys, customer)
	}
}

// Add writes changes to the history, together with further records.
func (l *Log) Add(ctx context.Context, changes []Change, more ...records.Record) {
	if batch := append(l.Records(changes...), more...); len(batch) > 0 {
		l.write(ctx, batch)
	}
}

// Records returns the records that add the changes to the history, and those that keep it within its bounds. It is for
// changes that are records themselves, so that one write has both.
func (l *Log) Records(changes ...Change) []records.Record {
	now := l.now()
	keys, dropped := l.place(changes, now)
	batch := make([]records.Record, 0, len(keys)+len(dropped))
	for i, c := range changes {
		c.Name, c.Before, c.After = shorten(c.Name), shorten(c.Before), shorten(c.After)
		value, _ := json.Marshal(&c, jsontext.AllowInvalidUTF8(true)) // it cannot fail
		batch = append(batch, records.Record{Table: records.History, Key: keys[i], Value: string(value), Expires: now.Add(MaxAge)})
	}
	for _, key := range dropped {
		batch = append(batch, drop(key))
	}
	return batch
}

// drop returns the removal of a record. A node that was away may bring a change back, and a later write drops it again.
func drop(key string) records.Record {
	return records.Record{Table: records.History, Key: key, Removed: true}
}

func shorten(text string) string {
	if len(text) <= maxText {
		return text
	}
	return strings.ToValidUTF8(text[:maxText-len("…")], "") + "…"
}

// place returns the keys of new changes, and the keys that they displace.
func (l *Log) place(changes []Change, now time.Time) (keys, dropped []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	added := make(map[*pool][]string)
	for _, c := range changes {
		kind := byte(kindChange)
		if c.Action == Import {
			kind = kindImport
		}
		l.last = max(l.last+1, now.UnixNano())
		key := newKey(kind, c.Customer, uint64(max(l.last, l.latest(c.Customer)+1)), rand.Uint64())
		keys = append(keys, key)
		added[l.pools[kind]] = append(added[l.pools[kind]], key)
	}
	for p, keys := range added {
		dropped = append(dropped, p.displaced(keys)...)
	}
	return keys, dropped
}

// latest returns the time of a customer's last change. The node that made it may have a clock that is ahead.
func (l *Log) latest(customer uint64) (at int64) {
	for _, p := range l.pools {
		if keys := p.keys[customer]; len(keys) > 0 {
			at = max(at, timeOf(keys[len(keys)-1]))
		}
	}
	return at
}

// displaced returns the keys that must go when others are added.
func (p *pool) displaced(added []string) (dropped []string) {
	grown := make(map[uint64][]string, len(added))
	for _, key := range added {
		customer := customerOf(key)
		if grown[customer] == nil {
			grown[customer] = slices.Clone(p.keys[customer])
		}
		grown[customer] = append(grown[customer], key)
	}
	for customer, keys := range grown {
		excess := max(0, len(keys)-MaxPerCustomer)
		dropped = append(dropped, keys[:excess]...)
		grown[customer] = keys[excess:]
	}
	count := p.count + len(added) - len(dropped)
	if count <= p.most {
		return dropped
	}
	all := make([]string, 0, count)
	for _, keys := range grown {
		all = append(all, keys...)
	}
	for customer, keys := range p.keys {
		if grown[customer] == nil {
			all = append(all, keys...)
		}
	}
	slices.SortFunc(all, byTime)
	return append(dropped, all[:count-p.most*9/10]...)
}

// Of returns the changes of a customer, the latest first.
func (l *Log) Of(customer uint64) (changes []Change) {
	var keys []string
	l.mu.Lock()
	for _, p := range l.pools {
		keys = append(keys, p.keys[customer]...)
	}
	l.mu.Unlock()
	slices.SortFunc(keys, byTime)
	for _, key := range keys {
		var c Change
		r, ok := l.set.Get(records.History, key)
		if !ok || json.Unmarshal([]byte(r.Value), &c) != nil {
			continue
		}
		c.At = time.Unix(0, timeOf(key)).UTC().Truncate(time.Millisecond)
		if n := len(changes); n > 0 && changes[n-1].continuesWith(&c) {
			changes[n-1].Name += ", " + c.Name
		} else {
			changes = append(changes, c)
		}
	}
	slices.Reverse(changes)
	return changes
}

// continuesWith reports whether next blocks or unblocks a further credential in the same command. Each takes a call.
func (c *Change) continuesWith(next *Change) bool {
	const oneCommand = 10 * time.Second
	if c.Action != Block && c.Action != Unblock {
		return false
	}
	alike := *next
	alike.At, alike.Name = c.At, c.Name
	isFurther := !slices.Contains(strings.Split(c.Name, ", "), next.Name)
	return alike == *c && isFurther && next.At.Sub(c.At) < oneCommand
}
