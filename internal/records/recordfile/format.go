// Package recordfile keeps a set of records in a file. It appends each change, and rewrites the file when
// more than half of it is outdated. A node also has it rewritten once a day, and an hour after a start, which
// erases replaced and removed values. Only its owner can read the file. It depends on neither the node's name nor the
// secret, so any node can load a copy.
//
// The file begins with the line "weir records 1", where 1 is the version. Frames of package changelog follow.
// The content of each begins with the file's random ID, in 8 bytes, so that no value can pass for a frame.
// A frame of kind 1 continues with a chunk of entries (see [records.Chunks]). A frame of kind 2 is a seal: all
// frames before it had reached the disk when it was written.
//
// A reader skips bytes that are not an intact frame. After the last seal they are a torn write, which was never reported as
// successful. Before a seal they are damage. A file that was truncated after a seal is indistinguishable from a file with a torn
// write.
//
// A chunk has about 16 KiB at most. testdata/version1.records is a sample.
package recordfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"iter"
	"regexp"

	"weir/internal/records"
	"weir/internal/storage/changelog"
)

const header = "weir records 1\n"

var anyHeader = regexp.MustCompile(`^weir records (\d{1,9})\n`)

const (
	kindEntries changelog.Kind = 1
	kindSeal    changelog.Kind = 2
)

const (
	idSize    = 8
	chunkSize = 16 << 10 // About so many bytes are lost with one damaged frame.
	maxFrame  = changelog.FrameOverhead + idSize + chunkSize + records.MaxEntry
)

type fileID [idSize]byte

// writeEntries writes entries as frames.
func writeEntries(w io.Writer, id fileID, entries iter.Seq[records.Entry]) error {
	var content, frame []byte
	for chunk := range records.Chunks(entries, chunkSize) {
		content = append(append(content[:0], id[:]...), chunk...)
		frame = changelog.AppendFrame(frame[:0], kindEntries, content)
		if _, err := w.Write(frame); err != nil {
			return err
		}
	}
	return nil
}

func writeSeal(w io.Writer, id fileID) error {
	_, err := w.Write(changelog.AppendFrame(nil, kindSeal, id[:]))
	return err
}

// contents describes a file that was read.
type contents struct {
	id      fileID // id is the ID in the first intact frame.
	size    int64
	skipped int64 // skipped counts the bytes that were no intact frame.
	damaged bool  // damaged says that entries which were saved may be missing. A torn write alone is no damage.
}

// read passes all intact entries of a file to merge.
func read(from io.Reader, merge func([]records.Entry)) (c contents, err error) {
	r := bufio.NewReaderSize(from, 4*maxFrame)
	identified, sealed := false, false
	for {
		b, err := r.Peek(maxFrame)
		if err != nil && err != io.EOF {
			return c, err
		}
		if len(b) == 0 {
			c.damaged = c.damaged || !sealed // A new file has a seal before it gets its name, so a file without one is damaged.
			return c, nil
		}
		if c.size == 0 && bytes.HasPrefix(b, []byte(header)) {
			_, _ = r.Discard(len(header)) // Discard cannot fail after Peek.
			c.size = int64(len(header))
			continue
		}
		if c.size == 0 {
			if match := anyHeader.FindSubmatch(b); match != nil {
				return c, changelog.FormatError(fmt.Sprintf("it has version %s, and this release reads version 1", match[1]))
			}
			c.damaged = true
		}
		kind, content, ok := changelog.ParseFrame(b)
		ok = ok && len(content) >= idSize && (!identified || fileID(content) == c.id)
		if ok && kind == kindEntries {
			entries, err := records.Decode(string(content[idSize:]))
			merge(entries)
			c.damaged = c.damaged || err != nil
		} else if ok {
			sealed, c.damaged = true, c.damaged || c.skipped > 0 || kind != kindSeal
		}
		n := 1
		if ok {
			c.id, identified, n = fileID(content), true, changelog.FrameOverhead+len(content)
		} else {
			c.skipped++
		}
		_, _ = r.Discard(n)
		c.size += int64(n)
	}
}
