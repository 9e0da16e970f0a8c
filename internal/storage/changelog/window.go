package changelog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

// readAhead is the least that a window reads at once.
const readAhead = 64 << 10

// window reads the frames of a file, of which it keeps only a piece in memory.
type window struct {
	file  io.ReaderAt
	size  int    // size is the size of the file.
	piece []byte // piece has the bytes that were read last.
	start int    // start is the position of piece in the file.
	err   error  // err is the first error of a read. Once it is set, the window finds no frame.
}

// read returns n bytes from the position at, which are valid until the next call. It returns nil after an error, or if the file
// is too short.
func (w *window) read(at int, n int64) []byte {
	if w.err != nil || n > int64(w.size-at) {
		return nil
	}
	if at < w.start || at+int(n) > w.start+len(w.piece) {
		size := min(int(n)+readAhead, w.size-at)
		w.start = at
		w.piece = slices.Grow(w.piece[:0], size)[:size]
		if _, w.err = w.file.ReadAt(w.piece, int64(at)); w.err != nil {
			return nil
		}
	}
	return w.piece[at-w.start:][:n]
}

// parse is [ParseFrame] at a position of the file.
func (w *window) parse(at int) (kind Kind, content []byte, ok bool) {
	head := w.read(at, FrameOverhead)
	if head == nil || Kind(head[headSize]) > maxKind { // This saves most checksums in a search through damage.
		return 0, nil, false
	}
	return ParseFrame(w.read(at, headSize+int64(binary.BigEndian.Uint32(head))))
}

// content returns a copy of the content of a frame that [split] has found.
func (w *window) content(f frame) ([]byte, error) {
	if f.gap {
		return nil, nil
	}
	_, content, ok := w.parse(f.at)
	if !ok {
		return nil, cmp.Or(w.err, errors.New("the file has changed while it was read"))
	}
	return bytes.Clone(content), nil
}
