package merge

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"weir/leaky"
)

// Nodes send and store a lineage in this form. Fingerprints, words and IDs have 8 bytes, big-endian. All
// other numbers are unsigned varints, and each list begins with its length.
//
//	lineage   clock, head, revised, begun, saved, loss, [fingerprint, version, erased units], folded origin,
//	          [origin, [fingerprint, word]]
//	version   ID, number
//	loss      at, since, until, [fingerprint, presumed units], [fingerprint, version of its reset]
//	origin    [version], horizon, [member]
//
// Presumed and erased units come only from old data, see migrate.go. The journal is hidden in the list of erased units, see
// journal_encoding.go.

// ErrInvalid means that bytes do not encode a lineage or a delta.
var ErrInvalid = errors.New("invalid history")

// Append appends the encoding of the lineage. now is a reading of the clock that its instants refer to.
func (l *Lineage) Append(b []byte, now int64) []byte {
	b = reserve(b, l.Words())
	b = appendNumbers(appendVersion(appendNumbers(b, now), l.Head), int64(l.Revised), l.Begun, l.Saved)
	b = appendNumbers(b, l.Loss.At, l.Loss.Since, l.Loss.Until)
	b = appendNumbers(b, 0) // The list of presumed units is always empty.
	b = appendMap(b, l.Loss.Resets, appendVersion)
	b = appendErasures(b, l.erasures, l.Journal.pieces())
	b = appendNumbers(l.Folded.append(b), int64(len(l.Parts)))
	for _, p := range l.Parts {
		b = appendWords(p.append(b), p.Words)
	}
	return b
}

// reserve grows b once for many words. Go cannot interrupt the copy by which append grows a slice, and a garbage collection that
// waits for that copy occupies a further core. With two cores and 50 MB, the node would then miss heartbeats.
func reserve(b []byte, words int) []byte {
	const wordBytes, many = 16, 1 << 14
	if words < many || cap(b)-len(b) >= words*wordBytes {
		return b
	}
	return append(make([]byte, 0, len(b)+words*(wordBytes+2)), b...) // The two further bytes per word are for the journal.
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func appendMap[V any](b []byte, m map[uint64]V, value func([]byte, V) []byte) []byte {
	b = appendNumbers(b, int64(len(m)))
	for _, fingerprint := range slices.Sorted(maps.Keys(m)) {
		b = value(binary.BigEndian.AppendUint64(b, fingerprint), m[fingerprint])
	}
	return b
}

func appendErasures(b []byte, erasures map[uint64]erasure, pieces []erasure) []byte {
	b = appendNumbers(b, int64(len(erasures)+len(pieces)))
	add := func(fingerprint uint64, e erasure) {
		b = appendNumbers(appendVersion(binary.BigEndian.AppendUint64(b, fingerprint), e.Version), e.units)
	}
	for _, fingerprint := range slices.Sorted(maps.Keys(erasures)) {
		add(fingerprint, erasures[fingerprint])
	}
	for _, piece := range pieces {
		add(0, piece)
	}
	return b
}

func appendVersion(b []byte, v Version) []byte {
	return binary.AppendUvarint(binary.BigEndian.AppendUint64(b, v.ID), v.Number)
}

func (o Origin) append(b []byte) []byte {
	b = appendNumbers(b, int64(len(o.Versions)))
	for _, v := range o.Versions {
		b = appendVersion(b, v)
	}
	return AppendMembers(appendNumbers(b, int64(o.Horizon)), o.Members)
}

// AppendMembers appends the encoding of [Origin].Members.
func AppendMembers(b []byte, members []uint32) []byte {
	b = appendNumbers(b, int64(len(members)))
	for _, m := range members {
		b = appendNumbers(b, int64(m))
	}
	return b
}

func appendWords(b []byte, words []Word) []byte {
	b = appendNumbers(b, int64(len(words)))
	for _, w := range words {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, w.Fingerprint), uint64(w.Word))
	}
	return b
}

// Decode decodes the result of [Lineage.Append], and converts it to this node's clock. now is what this clock read when the
// lineage was encoded. It must differ from the encoder's reading by whole microseconds.
func Decode(b []byte, now int64) (Lineage, error) {
	d := decoder{rest: b}
	clock := decoder{rest: b}
	d.shift = now - int64(clock.number())
	l := d.lineage()
	return l, d.done()
}

// DecodeMembers decodes the result of [AppendMembers], and returns the bytes after it.
func DecodeMembers(b []byte) (members []uint32, rest []byte, err error) {
	d := decoder{rest: b}
	return d.members(), d.rest, d.err
}

// decoder reads from memory. After an error it reads only zeros.
type decoder struct {
	rest  []byte
	shift int64 // shift is added to each instant, to convert it to this node's clock.
	err   error
}

func (d *decoder) fail() { d.rest, d.err = nil, ErrInvalid }

func (d *decoder) done() error {
	if len(d.rest) > 0 {
		d.fail()
	}
	return d.err
}

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) wide() uint64 {
	if len(d.rest) < 8 {
		d.fail()
		return 0
	}
	v := binary.BigEndian.Uint64(d.rest)
	d.rest = d.rest[8:]
	return v
}

// instant reads an instant, and converts it to this node's clock. 0 means no instant, and stays 0.
func (d *decoder) instant() int64 {
	if at := int64(d.number()); at != 0 {
		return at + d.shift
	}
	return 0
}

// list reads a list whose elements take at least size bytes each. It fails before it allocates for more elements than the input
// can have.
func list[E any](d *decoder, size int, element func() E) []E {
	n := d.number()
	if n > uint64(len(d.rest)/size) {
		d.fail()
	}
	if n == 0 || d.err != nil {
		return nil
	}
	elements := make([]E, n)
	for i := range elements {
		elements[i] = element()
	}
	return elements
}

func byFingerprint[V any](d *decoder, value func() V) (m map[uint64]V) {
	type entry struct {
		fingerprint uint64
		value       V
	}
	for _, e := range list(d, 9, func() entry { return entry{d.wide(), value()} }) {
		if m == nil {
			m = make(map[uint64]V)
		}
		m[e.fingerprint] = e.value
	}
	return m
}

func (d *decoder) units() int64 { return int64(min(d.number(), leaky.MaxTallyUnits)) }

func (d *decoder) lineage() (l Lineage) {
	d.number() // Skip the encoder's clock, which only Decode needs.
	l.Head, l.Revised, l.Begun, l.Saved = d.version(), d.number(), d.instant(), d.instant()
	l.Loss = Loss{At: d.instant(), Since: d.instant(), Until: d.instant()}
	old := oldTables{presumed: byFingerprint(d, d.units)}
	l.Loss.Resets = byFingerprint(d, d.version)
	old.erasures, l.Journal = d.erasures()
	l.Folded = d.origin()
	l.Parts = list(d, 13, func() Part {
		p := Part{d.origin(), d.words()}
		if len(p.Versions) == 0 {
			d.fail()
		}
		return p
	})
	l.adoptOldTables(old)
	return l
}

// erasures reads the list of erased units, and separates the real erasures from the pieces of the journal.
func (d *decoder) erasures() (map[uint64]erasure, Journal) {
	type keyed struct {
		fingerprint uint64
		erasure
	}
	erasures := make(map[uint64]erasure)
	var pieces []erasure
	for _, e := range list(d, 18, func() keyed { return keyed{d.wide(), erasure{d.version(), d.units()}} }) {
		if e.fingerprint == 0 {
			pieces = append(pieces, e.erasure)
		} else {
			erasures[e.fingerprint] = e.erasure
		}
	}
	return erasures, d.journal(pieces)
}

func (d *decoder) version() Version { return Version{d.wide(), d.number()} }

func (d *decoder) origin() Origin {
	return Origin{list(d, 9, d.version), uint32(d.number()), d.members()}
}

func (d *decoder) members() []uint32 { return list(d, 1, func() uint32 { return uint32(d.number()) }) }

func (d *decoder) words() []Word {
	return list(d, 16, func() Word { return Word{d.wide(), shifted(leaky.Word(d.wide()), d.shift)} })
}

// shifted moves an instant, or the expiry of a signed tally, to a clock that is ahead by the given time.
func shifted(w leaky.Word, by int64) leaky.Word {
	switch {
	case w == 0 || by == 0:
		return w
	case w < 0:
		return -leaky.ShiftTally(-w, by)
	case leaky.IsTally(w):
		return leaky.ShiftTally(w, by)
	}
	return min(max(w+leaky.Word(by), 0), leaky.MaxUntagged)
}
