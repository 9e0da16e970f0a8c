package sketch

import (
	"encoding/binary"
	"errors"
	"io"
	"math/bits"
	"slices"
	"sync/atomic"
)

// The encoded sheets follow each other up to the end of the data. Each is its head, and then its words. All integers are
// big-endian.
type head struct {
	Group Group
	Width uint8
	Limit uint32
	Until int64
	Salt  uint64
	Words int64
}

const chunkWords = 4096

var errMalformed = errors.New("malformed sheet")

// TakeChanged reports whether a sheet has counted units since the last call.
func (s *Sketch) TakeChanged() (changed bool) {
	for _, h := range s.all() {
		changed = h.changed.Swap(false) || changed
	}
	return changed
}

// Encode writes the sheets. It may miss concurrent units.
func (s *Sketch) Encode(w io.Writer) error {
	var buffer []byte
	for _, h := range s.all() {
		if err := binary.Write(w, binary.BigEndian, head{h.group, h.width, h.limit.Load(), h.until, h.salt, int64(len(h.words))}); err != nil {
			return err
		}
		for chunk := range slices.Chunk(h.words, chunkWords) {
			buffer = buffer[:0]
			for i := range chunk {
				buffer = binary.BigEndian.AppendUint64(buffer, chunk[i].Load())
			}
			if _, err := w.Write(buffer); err != nil {
				return err
			}
		}
	}
	return nil
}

// Decode replaces the sheets by those that Encode has written, in so many bytes. It adds shift to their instants. After an
// error it has changed nothing.
func (s *Sketch) Decode(r io.Reader, size, shift int64) error {
	rest := &io.LimitedReader{R: r, N: size}
	var sheets []*sheet
	for rest.N > 0 && len(sheets) < maxSheets {
		h, err := decodeSheet(rest)
		if err != nil {
			return err
		}
		h.until += shift
		sheets = append(sheets, h)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.publish(sheets)
	return nil
}

func decodeSheet(r *io.LimitedReader) (*sheet, error) {
	var d head
	if err := binary.Read(r, binary.BigEndian, &d); err != nil {
		return nil, err
	}
	isWidth := bits.OnesCount8(d.Width) == 1 && d.Width <= 64
	if !isWidth || d.Words < 1 || d.Words > r.N/8 {
		return nil, errMalformed
	}
	h := &sheet{group: d.Group, width: d.Width, until: d.Until, salt: d.Salt, words: make([]atomic.Uint64, d.Words)}
	h.limit.Store(d.Limit)
	buffer := make([]byte, 8*min(d.Words, chunkWords))
	for chunk := range slices.Chunk(h.words, chunkWords) {
		if _, err := io.ReadFull(r, buffer[:8*len(chunk)]); err != nil {
			return nil, err
		}
		for i := range chunk {
			chunk[i].Store(binary.BigEndian.Uint64(buffer[8*i:]))
		}
	}
	return h, nil
}
