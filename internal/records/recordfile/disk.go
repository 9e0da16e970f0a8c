package recordfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"weir/internal/records"
	"weir/internal/storage/atomicfile"
	"weir/internal/storage/changelog"
)

// MaxAge is how long a file may lie unused. After that, other nodes may have dropped the markers of records
// that the file still has.
const MaxAge = 365 * 24 * time.Hour

// ErrStale means that a file was unused for longer than [MaxAge].
var ErrStale = errors.New("it may bring back removed overrides")

// DamagedSuffix ends the name under which a damaged file is kept.
const DamagedSuffix = changelog.DamagedSuffix

// slack is how many outdated bytes any file may have before compact rewrites it.
const slack = 1 << 20

// rewriteEvery bounds how long the file keeps customers' names that the set has dropped.
const rewriteEvery = 23 * time.Hour

// disk does the I/O of a File. It opens the file for each write, so it notices if the file was removed.
type disk struct {
	path  string
	set   *records.Set
	fsync func(*os.File) error

	id        fileID    // id identifies the present file in its frames. Each rewrite draws a new one.
	size      int64     // size is the size that the file should have. It is 0 if the next write must replace the file.
	rewriteAt time.Time // rewriteAt is when compact rewrites the file, however little of it is outdated.
	damaged   bool      // damaged is true if the file must be kept under another name when it is replaced.
	unusable  error     // unusable is why the file was not loaded, or nil. Such a file must not be replaced.
}

// load merges the file into the set, and returns the number of bytes that it had to skip.
func (d *disk) load() (skipped int64, err error) {
	_ = os.Remove(d.path + ".tmp") // An interrupted rewrite may have left this file.
	f, err := os.Open(d.path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if used := stat.ModTime(); time.Since(used) > MaxAge {
		return 0, fmt.Errorf("it was last used on %s, so %w", used.UTC().Format(time.DateOnly), ErrStale)
	}
	c, err := read(f, func(entries []records.Entry) { d.set.Merge(entries) })
	if err != nil {
		return 0, err
	}
	// After a kill, the last frames may be only in the kernel's cache, so sync them before appending to the file.
	if d.damaged = c.damaged; !c.damaged && c.skipped == 0 && d.fsync(f) == nil {
		d.id, d.size = c.id, c.size
		// The file's age is unknown, so rewrite it soon, but not while the node is starting.
		d.rewriteAt = time.Now().Add(time.Hour)
	}
	return c.skipped, nil
}

// save makes the entries durable, which the set has already accepted. It appends them, or rewrites the file if that is missing or
// has an unexpected size.
func (d *disk) save(entries []records.Entry) error {
	stat, err := os.Stat(d.path)
	missing := errors.Is(err, fs.ErrNotExist)
	if missing {
		d.unusable, d.damaged, d.size = nil, false, 0
	}
	switch {
	case d.unusable != nil:
		return d.unusable
	case err != nil && d.set.Digest() == 0:
		return nil // A node without records needs no file.
	case err != nil && !missing:
		return err
	case d.size == 0 || d.size != stat.Size():
		return d.rewrite()
	case len(entries) == 0:
		now := time.Now()
		_ = os.Chtimes(d.path, now, now) // This shows that the file is in use, for MaxAge. It fails unless the node owns the file.
		return nil
	}
	return d.append(entries)
}

func (d *disk) append(entries []records.Entry) error {
	f, err := os.OpenFile(d.path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer f.Close() // fsync has already reported any error.
	err = writeEntries(f, d.id, slices.Values(entries))
	before := d.size
	if err == nil {
		if err = d.fsync(f); err != nil {
			// Linux has dropped the pages, including the page with the last seal, so the next save must rewrite the file.
			d.size = 0
		}
	}
	if err == nil {
		err = writeSeal(f, d.id)
	}
	if err != nil {
		_ = f.Truncate(before) // If this fails too, the next save finds an unexpected size, and rewrites the file.
		return err
	}
	d.size, err = f.Seek(0, io.SeekCurrent)
	return err
}

// compact rewrites the file if most of it is outdated, and once a day.
func (d *disk) compact() error {
	needed := 0
	for _, t := range records.Tables() {
		needed += d.set.Size(t).Bytes
	}
	bloated := d.size > 2*int64(needed)+slack
	due := d.size > 0 && !time.Now().Before(d.rewriteAt)
	if bloated || due {
		return d.rewrite()
	}
	return nil
}

// rewrite writes the whole set to a new file, which replaces the old file. After an error, either of the two is in place.
func (d *disk) rewrite() error {
	var id fileID
	rand.Read(id[:])
	var size int64
	write := func(f *os.File) (err error) {
		size, err = d.writeAll(f, id)
		return err
	}
	replaced, err := atomicfile.ReplaceWithSync(d.path, write, d.syncReplacement)
	if replaced {
		d.damaged, d.size = false, 0
	}
	if err == nil {
		d.id, d.size = id, size
		d.rewriteAt = time.Now().Add(rewriteEvery)
	}
	return err
}

// syncReplacement syncs the new file, and only then keeps a damaged old file under its other name.
func (d *disk) syncReplacement(f *os.File) error {
	if err := d.fsync(f); err != nil || !d.damaged {
		return err
	}
	return d.keepDamaged()
}

func (d *disk) writeAll(f *os.File, id fileID) (size int64, err error) {
	if _, err := f.WriteString(header); err != nil {
		return 0, err
	}
	if err := writeEntries(f, id, d.set.Entries()); err != nil {
		return 0, err
	}
	if err := writeSeal(f, id); err != nil {
		return 0, err
	}
	return f.Seek(0, io.SeekCurrent)
}

// keepDamaged gives the file a second name, or moves it there if the file system has no links.
func (d *disk) keepDamaged() error {
	kept := d.path + DamagedSuffix
	_ = os.Remove(kept)
	if os.Link(d.path, kept) == nil {
		return nil
	}
	return os.Rename(d.path, kept)
}
