// Package changelog implements the file that has the changes since a snapshot.
//
// The file is a series of frames: the size of the body and its CRC-32C, 4 bytes each and big-endian,
// then the body. The first byte of the body is its kind.
//
// A frame of kind 0 is a mark with the ID of a snapshot, in 8 bytes. The frames after it are the changes
// since that snapshot was begun. So a change log is never applied to a snapshot that it does not continue.
//
// A frame of kind 0 without an ID is a seal. The writer appends one after each write has reached the disk. So bad bytes at the
// end of the file are a torn write, which loses only that write. Bad bytes before an intact frame are damage.
package changelog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"

	"weir/internal/storage/atomicfile"
)

// Kind says what a frame contains. The kinds from 1 to 15 belong to the caller.
type Kind byte

const (
	mark    Kind = 0
	maxKind Kind = 15
)

const (
	headSize = 8
	idSize   = 8
	maxTail  = 8 << 20 // maxTail is the number of bytes after which a writer syncs by itself, to free their memory.
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendFrame(b []byte, kind Kind, content []byte) []byte {
	sum := crc32.Update(crc32.Checksum([]byte{byte(kind)}, castagnoli), castagnoli, content)
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, uint32(1+len(content))), sum)
	return append(append(b, byte(kind)), content...)
}

func appendMark(b []byte, snapshot uint64) []byte {
	return appendFrame(b, mark, binary.BigEndian.AppendUint64(nil, snapshot))
}

// Writer appends to a change log. It keeps all frames until the disk has them, and after an error writes them
// again, so the file never has a gap. It is not safe for concurrent use.
type Writer struct {
	path  string
	file  *os.File // file is nil until the first write.
	fsync func(*os.File) error

	synced  int64  // synced is the number of bytes of the file that are on the disk.
	tail    []byte // tail has the frames that follow those bytes.
	written int    // written is the number of bytes of tail that are in the file, but perhaps not on the disk.
	dirty   bool   // dirty says that tail has more than a seal, so Sync has work to do.
	unnamed bool   // unnamed says that the disk may lack the file's directory entry.
}

// NewWriter returns a writer that continues the change log of a snapshot. size is the result of [Read]. The file
// stays as it is until the first write.
func NewWriter(path string, snapshot uint64, size int64) *Writer {
	w := &Writer{path: path, fsync: (*os.File).Sync, synced: size}
	if size == 0 {
		w.tail, w.dirty = appendMark(nil, snapshot), true
	}
	return w
}

// Size returns the size of the file.
func (w *Writer) Size() int64 { return w.synced + int64(w.written) }

// Append writes a frame, but waits for the disk only after maxTail bytes. After an error, append no further frame before
// [Writer.Sync] has succeeded, because the writer keeps them all in memory.
func (w *Writer) Append(kind Kind, content []byte) error {
	w.tail, w.dirty = appendFrame(w.tail, kind, content), true
	if len(w.tail) >= maxTail {
		return w.Sync()
	}
	return w.flush()
}

// Mark notes that a snapshot begins, and returns the position for [Writer.Trim].
func (w *Writer) Mark(snapshot uint64) (position int64, err error) {
	if err := w.Sync(); err != nil {
		return 0, err
	}
	position = w.synced + int64(len(w.tail))
	w.tail, w.dirty = appendMark(w.tail, snapshot), true
	return position, w.Sync()
}

// flush writes the part of the tail that the file lacks.
func (w *Writer) flush() error {
	if w.file == nil {
		f, err := os.OpenFile(w.path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		if err := f.Truncate(w.synced); err != nil {
			return errors.Join(err, f.Close())
		}
		w.file, w.unnamed = f, true
	}
	if _, err := w.file.WriteAt(w.tail[w.written:], w.Size()); err != nil {
		return err
	}
	w.written = len(w.tail)
	return nil
}

// Sync waits until the disk has all frames.
func (w *Writer) Sync() error {
	if !w.dirty {
		return nil
	}
	if err := w.flush(); err != nil {
		return err
	}
	if err := w.fsync(w.file); err != nil {
		// Linux has dropped the pages, so another fsync would succeed without writing them. Write them again.
		w.written = 0
		return err
	}
	if w.unnamed {
		if err := atomicfile.SyncDirectory(w.path); err != nil {
			return err
		}
	}
	w.synced, w.written, w.dirty, w.unnamed = w.Size(), 0, false, false
	if cap(w.tail) > 1<<20 {
		w.tail = nil
	}
	w.tail = appendFrame(w.tail[:0], mark, nil)
	_ = w.flush() // The frames are safe without their seal, which the next write repeats.
	return nil
}

// Trim removes the frames before the mark at position, once that mark's snapshot is on the disk. After an error the change log is
// still intact.
func (w *Writer) Trim(position int64) error {
	old := w.file
	replaced, err := atomicfile.Replace(w.path, func(f *os.File) error {
		_, err := io.Copy(f, io.NewSectionReader(old, position, w.synced-position))
		return err
	})
	if !replaced {
		return err
	}
	w.file, w.synced, w.written = nil, w.synced-position, 0 // flush opens the new file.
	return errors.Join(err, old.Close(), w.flush())
}

// Close closes the file.
func (w *Writer) Close() error {
	if w.file == nil {
		return nil
	}
	return w.file.Close()
}
