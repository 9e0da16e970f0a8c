package changelog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"syscall"

	"weir/internal/storage/atomicfile"
)

// Gap is the kind by which [Read] reports damage. It has no content.
const Gap = mark

// LoadError says why a change log was not loaded. It does not wrap its cause, because callers would mistake that for an error of
// the snapshot.
type LoadError struct {
	Path  string
	Cause error
}

func (e *LoadError) Error() string {
	cause := e.Cause
	if access, ok := errors.AsType[*fs.PathError](cause); ok {
		cause = access.Err
	}
	return "cannot read " + e.Path + ": " + cause.Error()
}

// Read calls apply for each intact frame after the mark of the snapshot, and with [Gap] where frames are missing.
// It returns the end of the last intact frame, or 0 if there is no file or it continues another snapshot.
//
// If the mark is missing from a damaged file, Read begins at the first gap, which may hide it. The caller must
// then check that the frames are not older than the snapshot.
func Read(path string, snapshot uint64, apply func(kind Kind, content []byte) error) (size int64, err error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return 0, err
	}
	if stat.IsDir() { // A directory's size may be 0, so it could pass for an empty log.
		return 0, &fs.PathError{Op: "read", Path: path, Err: syscall.EISDIR}
	}
	w := window{file: file, size: int(stat.Size())}
	frames, end := split(&w)
	if w.err != nil {
		return 0, w.err
	}
	frames, found := after(snapshot, frames)
	if !found {
		return 0, nil
	}
	for _, f := range frames {
		if f.kind == mark && !f.gap {
			continue
		}
		content, err := w.content(f)
		if err != nil {
			return 0, err
		}
		if err := apply(f.kind, content); err != nil {
			return 0, err
		}
	}
	return int64(end), nil
}

// frame is an intact frame, or a run of damaged bytes.
type frame struct {
	kind Kind
	at   int
	id   []byte // id is the content of a mark, and empty for a seal.
	gap  bool
}

// split returns the frames of a file, and the end of the last intact one. Bad bytes after that are a torn write,
// unless they stand in place of the first mark.
func split(w *window) (frames []frame, end int) {
	for at := 0; at+FrameOverhead <= w.size; {
		kind, content, ok := w.parse(at)
		if !ok {
			at++
			continue
		}
		if at > end {
			frames = append(frames, frame{kind: Gap, gap: true})
		}
		f := frame{kind: kind, at: at}
		if kind == mark {
			f.id = bytes.Clone(content)
		}
		frames = append(frames, f)
		at += FrameOverhead + len(content)
		end = at
	}
	if end == 0 && w.size >= FrameOverhead+idSize {
		frames = append(frames, frame{kind: Gap, gap: true})
	}
	return frames, end
}

// after returns the frames from the mark of the snapshot on. Without that mark, it returns the frames from the first gap on,
// because the gap may hide the mark.
func after(snapshot uint64, frames []frame) (rest []frame, found bool) {
	for i, f := range frames {
		if f.kind == mark && len(f.id) == idSize && binary.BigEndian.Uint64(f.id) == snapshot {
			return frames[i:], true
		}
	}
	for i, f := range frames {
		if f.gap {
			return frames[i:], true
		}
	}
	return nil, false
}

// DamagedSuffix ends the name under which a damaged file is kept.
const DamagedSuffix = ".damaged"

// KeepDamaged copies a damaged change log to a name with DamagedSuffix. If the disk is too full for that, it makes a hard link
// instead.
func KeepDamaged(path string) error {
	file, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	kept := path + DamagedSuffix
	_ = os.Remove(kept) // This may be left from earlier damage.
	if writeFile(kept, file) != nil {
		_ = os.Remove(kept)
		if err := os.Link(path, kept); err != nil {
			return err
		}
	}
	return atomicfile.SyncDirectory(path)
}

func writeFile(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}
