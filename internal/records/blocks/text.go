package blocks

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// wireEntry is the fixed part of an encoded [Entry]. An encoded text begins with the digest of the writer's whole set, in 8
// bytes. Then it has a wireEntry and a note for each entry. All numbers are big-endian.
type wireEntry struct {
	Caller    uint64
	Change    Change
	Until     int64 // Until is the time until the block ends, or 0 if it was lifted.
	KeepUntil int64 // KeepUntil is the time until the entry can be dropped.
	NoteSize  uint8
}

// afterReason separates the two parts of a note: the reason of the block, and the operator's name.
const afterReason = "\x00"

func (e *Entry) note() string {
	if e.BlockedBy == "" {
		return e.Reason
	}
	return e.Reason + afterReason + e.BlockedBy
}

const (
	digestSize    = 8
	wireEntrySize = 8 + 16 + 8 + 8 + 1

	// MaxText is the longest text, in bytes.
	MaxText = digestSize + MaxEntries*(wireEntrySize+MaxNote)
)

// maxInstant bounds instants and durations, so that the sum of two does not overflow.
const maxInstant = 1<<62 - 1

var errText = errors.New("blocks: invalid list of entries")

// Encode encodes entries of the set for another node or for a file, with the digest of the
// whole set. Instants become durations from now.
func (s *Set) Encode(entries []Entry, now int64) string {
	b := binary.BigEndian.AppendUint64(nil, s.Digest(now))
	for _, e := range entries {
		note := e.note()
		b, _ = binary.Append(b, binary.BigEndian, wireEntry{e.Caller, e.Change, shift(e.Until, -now), e.KeepUntil - now, uint8(len(note))})
		b = append(b, note...)
	}
	return string(b)
}

// shift moves the end of a block, unless the block was lifted.
func shift(until, by int64) int64 {
	if until == 0 {
		return 0
	}
	return until + by
}

// Decode decodes a text of [Set.Encode], and returns its entries and the digest of the
// writer's set. Durations count from now.
func Decode(text string, now int64) (digest uint64, entries []Entry, err error) {
	b := []byte(text)
	if len(b) < digestSize || len(b) > MaxText {
		return 0, nil, fmt.Errorf("%w: %d bytes", errText, len(b))
	}
	digest, b = binary.BigEndian.Uint64(b), b[digestSize:]
	for len(b) > 0 {
		var r wireEntry
		if _, err := binary.Decode(b, binary.BigEndian, &r); err != nil || len(b) < wireEntrySize+int(r.NoteSize) {
			return 0, nil, fmt.Errorf("%w: the last entry is cut", errText)
		}
		reason, by, _ := strings.Cut(string(b[wireEntrySize:][:r.NoteSize]), afterReason)
		b = b[wireEntrySize+int(r.NoteSize):]
		for _, instant := range []int64{r.Change.At, r.Until, r.KeepUntil} {
			if instant < -maxInstant || instant > maxInstant {
				return 0, nil, fmt.Errorf("%w: instant %d is out of range", errText, instant)
			}
		}
		if r.Caller == 0 || r.NoteSize > MaxNote || len(entries) == MaxEntries {
			return 0, nil, fmt.Errorf("%w: no caller, a long note, or too many entries", errText)
		}
		entries = append(entries, Entry{r.Caller, r.Change, shift(r.Until, now), r.KeepUntil + now, reason, by})
	}
	return digest, entries, nil
}
