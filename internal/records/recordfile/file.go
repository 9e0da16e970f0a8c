package recordfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"weir/internal/records"
)

const (
	saveAfter  = time.Second      // delay of a save for which no call of Sync waits
	retryAfter = 10 * time.Second // delay of the next save after an error
	checkEvery = 30 * time.Second // how often an idle node replaces a missing file, or touches the file for MaxAge
	hungAfter  = 30 * time.Second // time after which a running write counts as a problem

	saveAt     = 4 << 20  // queued bytes at which a write begins at once
	maxPending = 64 << 20 // queued bytes at which a rewrite replaces the queue
)

var errClosed = errors.New("the file is closed")

// File saves the changes of a set. It is safe for concurrent use.
type File struct {
	disk         disk          // disk belongs to the goroutine of run.
	soon, now    chan struct{} // soon asks run to save after saveAfter, and now asks it to save at once.
	stop, exited chan struct{} // stop is closed by Close, and exited when run has returned.
	stopOnce     sync.Once

	mu sync.Mutex // mu protects the fields below.
	// pending has the entries for the next save. It is nil once bytes exceeds maxPending: that save then rewrites the file.
	pending   []records.Entry
	bytes     int       // bytes is the size of the entries that were queued since the last save began.
	next      *result   // next is the result of the save that will take pending.
	busySince time.Time // busySince is when the current save began. It is zero between saves.
	problem   error     // problem is why the last save failed, or why the file could not be loaded. It is nil after a success.
}

// result is the outcome of one save. err is valid once done is closed.
type result struct {
	done chan struct{}
	err  error
}

// Loaded describes the file that Open found.
type Loaded struct {
	Found   bool  // Found is true if the file exists and was loaded.
	Skipped int64 // Skipped counts the bytes of a torn write, or of damage.
	Damaged bool  // Damaged says that saved records may be missing. The file is then kept with [DamagedSuffix].
}

// UnusableError means that the file could not be loaded. Nothing is saved until it is moved away.
type UnusableError struct{ Cause error }

func (e *UnusableError) Error() string { return e.Cause.Error() }
func (e *UnusableError) Unwrap() error { return e.Cause }

// Open merges a file into an empty set, and from then on saves the set's changes. It creates the file with
// the first record. [File.Problem] reports whether it could not load the file.
func Open(path string, set *records.Set) (*File, Loaded) { return open(path, set, (*os.File).Sync) }

func open(path string, set *records.Set, fsync func(*os.File) error) (*File, Loaded) {
	f := &File{
		disk: disk{path: path, set: set, fsync: fsync},
		soon: make(chan struct{}, 1), now: make(chan struct{}, 1),
		stop: make(chan struct{}), exited: make(chan struct{}),
		next: &result{done: make(chan struct{})},
	}
	skipped, err := f.disk.load()
	if !errors.Is(err, fs.ErrNotExist) {
		if err != nil {
			f.disk.unusable = &UnusableError{err}
			f.problem = f.disk.unusable
		}
		signal(f.now)
	}
	loaded := Loaded{Found: err == nil, Skipped: skipped, Damaged: f.disk.damaged}
	set.Journal(f.queue)
	go f.run()
	return f, loaded
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// queue is the set's journal. It queues entries, and asks run to save them.
func (f *File) queue(entries []records.Entry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.bytes
	f.add(entries)
	if before < saveAt && f.bytes >= saveAt {
		signal(f.now)
	}
	signal(f.soon)
}

// add adds entries to the queue, or drops the queue if it is too long. The caller must hold f.mu.
func (f *File) add(entries []records.Entry) {
	for _, e := range entries {
		f.bytes += len(e)
	}
	if f.bytes > maxPending {
		f.pending = nil
	} else {
		f.pending = append(f.pending, entries...)
	}
}

// Sync waits until the disk has all changes that the set has accepted so far.
func (f *File) Sync(ctx context.Context) error {
	f.mu.Lock()
	r := f.next
	f.mu.Unlock()
	signal(f.now)
	select {
	case <-r.done:
		return r.err
	case <-f.exited:
		return errClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Problem returns why changes do not reach the disk, or nil.
func (f *File) Problem() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.busySince.IsZero() && time.Since(f.busySince) > hungAfter {
		return fmt.Errorf("the disk has not answered for %s", hungAfter)
	}
	return f.problem
}

// Close saves the last changes. If the disk hangs, Close returns when the context ends, and the write may
// finish later.
func (f *File) Close(ctx context.Context) error {
	f.stopOnce.Do(func() { close(f.stop) })
	select {
	case <-f.exited:
		return f.Problem()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run saves the queue: saveAfter after a change, at once if asked, and otherwise at regular intervals. It returns after Close.
func (f *File) run() {
	defer close(f.exited)
	timer := time.NewTimer(checkEvery)
	defer timer.Stop()
	for soon := f.soon; ; {
		select {
		case <-soon:
			soon = nil
			timer.Reset(saveAfter)
			continue
		case <-f.stop:
			_ = f.save()
			return
		case <-f.now:
		case <-timer.C:
		}
		if f.save() == nil {
			soon = f.soon
			timer.Reset(checkEvery)
		} else {
			soon = nil
			timer.Reset(retryAfter)
		}
	}
}

// save writes the queue, answers the calls of Sync that wait for it, and then compacts the file.
func (f *File) save() error {
	f.mu.Lock()
	entries, r := f.pending, f.next
	if f.bytes > maxPending {
		f.disk.size = 0
	}
	f.pending, f.bytes, f.next, f.busySince = nil, 0, &result{done: make(chan struct{})}, time.Now()
	f.mu.Unlock()

	err := f.disk.save(entries)
	r.err = err
	close(r.done)
	if err == nil {
		entries, err = nil, f.disk.compact()
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if len(entries) > 0 {
		f.add(entries)
	}
	f.problem, f.busySince = err, time.Time{}
	return err
}
