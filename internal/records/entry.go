package records

import (
	"cmp"
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"strings"
	"sync"
	"time"
)

// Entry is an encoded record. It has the same form in memory, between nodes and on disk, so a record costs
// one allocation. Numbers are big-endian.
//
//	table    1 byte
//	removed  1 byte, 0 or 1
//	at       8 bytes, Unix time in nanoseconds
//	by       8 bytes
//	expires  8 bytes, Unix time in microseconds, or 0
//	length   2 bytes, of the key
//	key, value
type Entry string

const (
	headSize = 28
	overhead = 48 // bytes that an entry takes besides its key and value: about its head and its cell

	// latest is the last valid instant of a change or an expiry. It is far enough below the maximum that additions do not
	// overflow.
	latest = 1<<63 - 1<<56
	never  = math.MaxInt64
)

func encode(r *Record) Entry {
	head := make([]byte, 2, headSize)
	head[0] = byte(r.Table.stored())
	if r.Removed {
		head[1] = 1
	}
	head = binary.BigEndian.AppendUint64(head, uint64(r.Change.At))
	head = binary.BigEndian.AppendUint64(head, r.Change.By)
	head = binary.BigEndian.AppendUint64(head, uint64(micros(r.Expires)))
	head = binary.BigEndian.AppendUint16(head, uint16(len(r.Key)))
	return Entry(string(head) + r.Key + r.Value)
}

// micros encodes an expiry as Unix microseconds. Only the zero time, which means never, becomes 0.
func micros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return min(max(1, t.UnixMicro()), latest)
}

func (e Entry) number(at int) int64 { return int64(uint64At(string(e[at:]))) }

func (e Entry) table() Table   { return tableOf(Table(e[0]), e.key()) }
func (e Entry) removed() bool  { return e[1] == 1 }
func (e Entry) change() Change { return Change{At: e.number(2), By: uint64(e.number(10))} }
func (e Entry) expires() int64 { return e.number(18) }
func (e Entry) keyEnd() int    { return headSize + uint16At(string(e[26:])) }
func (e Entry) key() string    { return string(e[headSize:e.keyEnd()]) }
func (e Entry) value() string  { return string(e[e.keyEnd():]) }

func (e Entry) record() Record {
	r := Record{Table: e.table(), Removed: e.removed(), Key: e.key(), Value: e.value(), Change: e.change()}
	if at := e.expires(); at != 0 {
		r.Expires = time.UnixMicro(at).UTC()
	}
	return r
}

// beats reports whether e replaces other. The bytes break a tie, so that even two nodes with the same boot number converge.
func (e Entry) beats(other Entry) bool {
	return cmp.Or(e.change().Compare(other.change()), cmp.Compare(e, other)) > 0
}

// inForce reports whether e is neither removed nor expired. Like all instants below, now is in Unix microseconds.
func (e Entry) inForce(now int64) bool {
	return !e.removed() && now < cmp.Or(e.expires(), never)
}

// keepUntil returns when the set drops e.
func (e Entry) keepUntil() int64 {
	switch expires := e.expires(); {
	case expires == 0 && !e.removed():
		return never
	case expires != 0 && Table(e[0]) == Names:
		return expires
	default:
		return max(expires, e.change().At/1000) + Retention.Microseconds()
	}
}

// due returns when a sweep must next look at e.
func (e Entry) due(now int64) int64 {
	if e.inForce(now) {
		return cmp.Or(e.expires(), never)
	}
	return e.keepUntil()
}

// size returns what e adds to the size of its table. The empty entry adds nothing.
func (e Entry) size(now int64) Size {
	switch bytes := len(e) - headSize + overhead; {
	case e == "":
		return Size{}
	case e.inForce(now):
		return Size{Records: 1, Bytes: bytes}
	default:
		return Size{Markers: 1, Bytes: bytes}
	}
}

func (e Entry) valid() bool {
	if len(e) < headSize || e[0] >= storedTables || e[1] > 1 || e.keyEnd() > len(e) {
		return false
	}
	r := e.record()
	return r.validate() == nil && uint64(r.Change.At) <= latest && uint64(e.expires()) <= latest && !(r.Removed && r.Value != "")
}

// appendEntry appends the length of e in 2 bytes, and e.
func appendEntry(b []byte, e Entry) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(e))), e...)
}

// MaxEntry is the most that one entry adds to a chunk, in bytes.
const MaxEntry = 2 + headSize + MaxKey + MaxValue

var chunkBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Chunks encodes entries for [Decode]. A chunk ends with the entry that takes it to size bytes. Its memory is reused, so it is
// valid only until the next chunk, or the end of the loop.
func Chunks(entries iter.Seq[Entry], size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		buffer := chunkBuffers.Get().(*[]byte)
		chunk := (*buffer)[:0]
		defer func() {
			*buffer = chunk
			chunkBuffers.Put(buffer)
		}()
		for e := range entries {
			if chunk = appendEntry(chunk, e); len(chunk) >= size {
				if !yield(chunk) {
					return
				}
				chunk = chunk[:0]
			}
		}
		if len(chunk) > 0 {
			yield(chunk)
		}
	}
}

var errMalformed = errors.New("records: malformed data")

// Decode returns the entries of a chunk. They do not share its memory.
func Decode(chunk string) ([]Entry, error) {
	entries, err := Split(chunk)
	for i, e := range entries {
		entries[i] = e.Clone()
	}
	return entries, err
}

// Split is like Decode, but the entries share the chunk's memory. Clone each entry that a set may keep.
func Split(chunk string) ([]Entry, error) {
	count := 0
	for rest := chunk; rest != ""; count++ {
		if len(rest) < 2 {
			return nil, errMalformed
		}
		end := 2 + uint16At(rest)
		if end > len(rest) || !Entry(rest[2:end]).valid() {
			return nil, errMalformed
		}
		rest = rest[end:]
	}
	entries := make([]Entry, count)
	for i := range entries {
		end := 2 + uint16At(chunk)
		entries[i], chunk = Entry(chunk[2:end]), chunk[end:]
	}
	return entries, nil
}

// Clone returns a copy of e in memory of its own.
func (e Entry) Clone() Entry { return Entry(strings.Clone(string(e))) }

func uint16At(s string) int { return int(s[0])<<8 | int(s[1]) }

func uint64At(s string) uint64 { return binary.BigEndian.Uint64([]byte(s[:8])) }
