package history

import (
	"context"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
)

// weir reads a count just before it changes the count. So for a busy customer, Before and After also differ by the requests in
// between.
//
// A dropped change leaves a marker for a minute. A node that was unavailable for longer can bring the change back, until a later
// write drops it again.

// These constants bound the history. The bounds on numbers apply separately to imports and to all other changes, so that an
// import displaces only older imports.
const (
	MaxAge         = 400 * 24 * time.Hour
	MaxPerCustomer = 100     // A customer's older imported rows are only hidden, not dropped.
	MaxChanges     = 100_000 // Beyond it, the log drops the oldest tenth of the changes, or the oldest records of imports.

	maxText = 512 // bytes of Name, Before and After
)

// In a key, the byte after [records.HistoryPrefix] is the kind of the record. The hash of a customer or a caller follows, and for
// a change also its time and a random number. An import has the number of its rows in place of the hash. Numbers are big-endian,
// and have 8 bytes.
const (
	kindChange  = 'c'
	kindImport  = 'r' // see [imports]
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

	mu      sync.Mutex // mu protects the fields below.
	changes pool
	imports imports
	last    int64 // last is the time of the last change that this node has made, in Unix nanoseconds. It only grows.
}

// pool indexes the changes that are not imports. Log.mu protects it.
type pool struct {
	keys  map[uint64][]string // keys has the keys of each customer's records, the oldest first.
	count int                 // count is the number of all keys.
	most  int                 // most is the count beyond which the oldest tenth is dropped.
}

// New returns a Log that indexes the history in set. now is the wall clock, and write writes records on all nodes.
func New(set *records.Set, now func() time.Time, write func(context.Context, []records.Record)) *Log {
	l := &Log{set: set, now: now, write: write}
	l.changes = pool{keys: make(map[uint64][]string), most: MaxChanges}
	l.imports.most = MaxChanges
	set.Watch(records.History, l.apply)
	return l
}

func (l *Log) apply(batch []records.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range batch {
		switch {
		case len(r.Key) != keySize:
		case r.Key[atKind] == kindChange:
			l.changes.apply(r.Key, r.Removed)
		case r.Key[atKind] == kindImport:
			l.imports.apply(r)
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

// Records returns the records that add the changes to the history, and the removals that keep it within its bounds. It writes
// nothing. It is for changes that are records themselves, such as overrides, so that one write can have both.
func (l *Log) Records(changes ...Change) []records.Record {
	var single []row
	imported := make([]row, 0, len(changes))
	var pacer fair.Pacer
	var c Change // c escapes to the heap, so all iterations share it.
	for _, c = range changes {
		pacer.Rest()
		c.Name, c.Before, c.After = shorten(c.Name), shorten(c.Before), shorten(c.After)
		value, _ := json.Marshal(&c, jsontext.AllowInvalidUTF8(true)) // it cannot fail
		if c.Action == Import {
			imported = append(imported, row{c.Customer, string(value)})
		} else {
			single = append(single, row{c.Customer, string(value)})
		}
	}
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last = max(l.last, now.UnixNano()-1)
	ahead := l.imports.after(l.last)
	var batch []records.Record
	// add appends a record whose time is later than all other changes of its customers. The nodes that made those changes may
	// have clocks that are ahead.
	add := func(kind byte, number uint64, value string, rows ...row) (key string) {
		l.last++
		at := l.last
		for _, r := range rows {
			at = max(at, l.changes.latest(r.customer)+1, ahead[r.customer]+1)
		}
		key = newKey(kind, number, uint64(at), rand.Uint64())
		batch = append(batch, records.Record{Table: records.History, Key: key, Value: value, Expires: now.Add(MaxAge)})
		return key
	}
	var added []string
	for _, r := range single {
		added = append(added, add(kindChange, r.customer, r.change, r))
	}
	for rows, value := range pack(imported) {
		add(kindImport, uint64(len(rows)), value, rows...)
	}
	for _, key := range append(l.changes.displaced(added), l.imports.displaced(len(imported))...) {
		batch = append(batch, drop(key))
	}
	return batch
}

// drop returns the removal of a record.
func drop(key string) records.Record {
	return records.Record{Table: records.History, Key: key, Removed: true}
}

func shorten(text string) string {
	if len(text) <= maxText {
		return text
	}
	return strings.ToValidUTF8(text[:maxText-len("…")], "") + "…"
}

// latest returns the time of a customer's last change, or 0.
func (p *pool) latest(customer uint64) int64 {
	if keys := p.keys[customer]; len(keys) > 0 {
		return timeOf(keys[len(keys)-1])
	}
	return 0
}

// displaced returns the keys that must be dropped when the given keys are added, to stay within both bounds.
func (p *pool) displaced(added []string) (dropped []string) {
	if len(added) == 0 {
		return nil
	}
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
	l.mu.Lock()
	found := l.imports.of(customer)
	keys := slices.Clone(l.changes.keys[customer])
	l.mu.Unlock()
	for _, key := range keys {
		r, _ := l.set.Get(records.History, key)
		found = append(found, stored{key, r.Value})
	}
	slices.SortStableFunc(found, func(a, b stored) int { return byTime(a.key, b.key) })
	for _, s := range found {
		var c Change
		if _, inForce := l.set.Get(records.History, s.key); !inForce || json.Unmarshal([]byte(s.value), &c) != nil {
			continue
		}
		c.At = time.Unix(0, timeOf(s.key)).UTC().Truncate(time.Millisecond)
		if n := len(changes); n > 0 && changes[n-1].continuesWith(&c) {
			changes[n-1].Name += ", " + c.Name
		} else {
			changes = append(changes, c)
		}
	}
	slices.Reverse(changes)
	return changes
}

// continuesWith reports whether next seems to belong to the same command as c. A command that blocks or unblocks an account makes
// one call for each credential, and the history shows those as one change.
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
