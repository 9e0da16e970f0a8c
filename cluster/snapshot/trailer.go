package snapshot

import (
	"io"
	"iter"
)

// Trailer is the data after the words of a snapshot, whose meaning is up to the caller.
type Trailer struct {
	Data  []byte // Data is empty if the snapshot has no trailer.
	Saved Clock  // Saved is when the snapshot was saved, even if it has no trailer.
}

// The trailer is stored in entries with a negative word, which no count has. The first byte of the word, at the offset markAt, is
// trailerMark plus the size of the piece. All other bytes of the entry are the piece.
const (
	markAt      = 12
	trailerMark = 0x80
	maxPiece    = entrySize - 1
)

// writeTrailer writes the chunks as entries.
func writeTrailer(w io.Writer, chunks iter.Seq[[]byte]) error {
	var entry [entrySize]byte
	for chunk := range chunks {
		for len(chunk) > 0 {
			clear(entry[:])
			n := copy(entry[:markAt], chunk)
			n += copy(entry[markAt+1:], chunk[n:])
			entry[markAt], chunk = trailerMark|byte(n), chunk[n:]
			if _, err := w.Write(entry[:]); err != nil {
				return err
			}
		}
	}
	return nil
}

// add reports whether an entry is a piece of the trailer, and appends the piece if so. A nil trailer drops the piece.
func (t *Trailer) add(entry []byte) bool {
	if entry[markAt]&trailerMark == 0 {
		return false
	}
	if t == nil {
		return true
	}
	size := len(t.Data) + min(int(entry[markAt]&^trailerMark), maxPiece)
	t.Data = append(append(t.Data, entry[:markAt]...), entry[markAt+1:]...)[:size]
	return true
}
