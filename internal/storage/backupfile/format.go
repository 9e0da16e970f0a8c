// Package backupfile reads and writes the file of weir backup, and describes the result of a restore. Package
// cluster fills the file and merges it.
//
// The file begins with the line "weir backup 1", where 1 is the version. Frames of package changelog follow, in
// this order:
//
//	head        a [Head] as JSON
//	text        a clock, then blocks and calendars as in the text of a snapshot
//	records     a chunk of entries, as in the file of records; any number
//	partition   a clock, then a sealed lineage as in the change log; at most one for each partition
//	end         the SHA-256 of all bytes before this frame, then an [End] as JSON
//
// A clock is a reading of the deciding clock and one of the wall clock, in 8 bytes each. Records come before
// partitions, so that a restored count never meets a limit that an override would have raised.
package backupfile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"
	"time"

	"weir/internal/storage/changelog"
)

const (
	magic  = "weir backup "
	header = magic + "1\n"

	// MaxFrame is the size of the largest frame in bytes, which suffices for a partition with 16 million words.
	MaxFrame = 256 << 20

	// MediaType is the Content-Type of a backup.
	MediaType = "application/octet-stream"

	// PreferProgress is the Prefer header of a client that wants the status 102 while its restore advances.
	PreferProgress = "processing"
)

// These are the kinds of frame, in the order of the file.
const (
	headFrame changelog.Kind = iota + 1
	TextFrame
	RecordsFrame
	PartitionFrame
	endFrame
)

// Head says where a backup comes from.
type Head struct {
	ID      string    `json:"id"` // ID is random.
	Created time.Time `json:"created"`
	Policy  string    `json:"policy"` // Policy is the hash of the policy.

	RingFormat uint32 `json:"ring_format"`
	Partitions uint32 `json:"partitions"`
	HashKey    uint64 `json:"hash_key,string"` // HashKey is a digest of the hash key, not the key itself.
}

// End says what a backup has, and what it lacks.
type End struct {
	Contents   []Content `json:"contents"`
	Incomplete []string  `json:"incomplete"` // Incomplete has the reasons why the backup is incomplete, if it is.
	Warnings   []string  `json:"warnings"`
}

// Content is the number of things of one kind, such as buckets or overrides.
type Content struct {
	Kind  string `json:"kind"`
	Count int    `json:"count"`
}

// Writer writes a backup. After an error it writes nothing more, and returns that error again.
type Writer struct {
	to     io.Writer
	digest hash.Hash
	frame  []byte
	err    error
}

// NewWriter begins a backup.
func NewWriter(to io.Writer, head Head) *Writer {
	w := &Writer{digest: sha256.New()}
	w.to = io.MultiWriter(to, w.digest)
	_, w.err = io.WriteString(w.to, header)
	_ = w.writeJSON(headFrame, nil, head) // The next call returns the error.
	return w
}

// Write writes one frame.
func (w *Writer) Write(kind changelog.Kind, content []byte) error {
	switch {
	case w.err != nil:
	case len(content) >= MaxFrame:
		w.err = fmt.Errorf("a partition has %d bytes, and a backup holds at most %d", len(content), MaxFrame)
	default:
		w.frame = changelog.AppendFrame(w.frame[:0], kind, content)
		_, w.err = w.to.Write(w.frame)
	}
	return w.err
}

// Close ends the backup. Readers refuse one without an end.
func (w *Writer) Close(end End) error { return w.writeJSON(endFrame, w.digest.Sum(nil), end) }

func (w *Writer) writeJSON(kind changelog.Kind, prefix []byte, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		w.err = errors.Join(w.err, err)
	}
	return w.Write(kind, append(prefix, text...))
}

// FileError says why a file cannot be restored.
type FileError string

func (e FileError) Error() string { return string(e) }

// ErrVersion is the error for a backup of a later release.
const ErrVersion = FileError("the backup has a version that this release cannot read")

// Reader reads a backup.
type Reader struct {
	Head Head
	End  End // End is valid once Next has returned io.EOF.

	from   *bufio.Reader
	digest hash.Hash // digest is the hash of all bytes before frame.
	frame  bytes.Buffer
	start  int64 // start is the position of frame in the file.
}

// NewReader reads the head of a backup.
func NewReader(from io.Reader) (*Reader, error) {
	r := &Reader{from: bufio.NewReaderSize(from, 64<<10), digest: sha256.New()}
	switch err := r.read(int64(len(header))); {
	case r.frame.String() == header:
	case err != nil && err != errCut:
		return nil, err
	case err == nil && strings.HasPrefix(r.frame.String(), magic):
		return nil, ErrVersion
	default:
		return nil, FileError("this is not a file of weir backup")
	}
	kind, content, err := r.nextFrame()
	if err != nil {
		return nil, err
	}
	if kind != headFrame || json.Unmarshal(content, &r.Head) != nil {
		return nil, r.Damaged()
	}
	return r, nil
}

// Next returns the next text, records or partition. The content is valid until the next call. Next returns io.EOF
// after the last frame, if the whole file is intact.
func (r *Reader) Next() (changelog.Kind, []byte, error) {
	kind, content, err := r.nextFrame()
	switch {
	case err != nil:
		return 0, nil, err
	case kind == TextFrame, kind == RecordsFrame, kind == PartitionFrame:
		return kind, content, nil
	}
	text, intact := bytes.CutPrefix(content, r.digest.Sum(nil))
	if kind != endFrame || !intact || json.Unmarshal(text, &r.End) != nil {
		return 0, nil, r.Damaged()
	}
	if _, err := r.from.ReadByte(); err != nil {
		return 0, nil, err
	}
	return 0, nil, FileError("the backup is damaged: it goes on after its end")
}

// Damaged returns the error for a damaged frame.
func (r *Reader) Damaged() error {
	return FileError(fmt.Sprintf("the backup is damaged near byte %d", r.start))
}

const errCut = FileError("the backup is damaged: its end is missing")

func (r *Reader) nextFrame() (changelog.Kind, []byte, error) {
	r.start += int64(r.frame.Len())
	r.digest.Write(r.frame.Bytes())
	r.frame.Reset()
	if err := r.read(changelog.FrameOverhead); err != nil {
		return 0, nil, err
	}
	size := int64(binary.BigEndian.Uint32(r.frame.Bytes())) // The size covers the kind, which is read, and the content.
	if size > MaxFrame {
		return 0, nil, r.Damaged()
	}
	if err := r.read(max(size-1, 0)); err != nil {
		return 0, nil, err
	}
	kind, content, ok := changelog.ParseFrame(r.frame.Bytes())
	if !ok {
		return 0, nil, r.Damaged()
	}
	return kind, content, nil
}

// read adds n bytes to the frame, which grows only as they arrive.
func (r *Reader) read(n int64) error {
	_, err := io.CopyN(&r.frame, r.from, n)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errCut
	}
	return err
}

// Verify reads a whole backup. It calls progress, which may be nil, with the number of partitions so far.
func Verify(from io.Reader, progress func(partitions, of int)) (Head, End, error) {
	r, err := NewReader(from)
	if err != nil {
		return Head{}, End{}, err
	}
	for partitions := 0; ; {
		kind, _, err := r.Next()
		if err == io.EOF {
			return r.Head, r.End, nil
		}
		if err != nil {
			return Head{}, End{}, err
		}
		if kind == PartitionFrame {
			partitions++
		}
		if progress != nil {
			progress(partitions, int(r.Head.Partitions))
		}
	}
}
