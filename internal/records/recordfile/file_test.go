package recordfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"weir/internal/records"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func newSet() *records.Set { return records.New(func() time.Time { return epoch }, 0) }

// store is a set with its file, on a disk that the test controls.
type store struct {
	*File
	t      *testing.T
	path   string
	set    *records.Set
	loaded Loaded
	synced atomic.Pointer[[]byte]       // the file at the last fsync: what a loss of power leaves
	fsync  atomic.Pointer[func() error] // runs first
}

// start opens a file with that content, or none.
func start(t *testing.T, content []byte) *store {
	path := filepath.Join(t.TempDir(), "records")
	if content != nil {
		must(t, os.WriteFile(path, content, 0o600))
	}
	return startAt(t, path)
}

func startAt(t *testing.T, path string) *store {
	s := &store{t: t, path: path, set: newSet()}
	s.File, s.loaded = open(path, s.set, func(f *os.File) error {
		if hook := s.fsync.Load(); hook != nil {
			if err := (*hook)(); err != nil {
				return err
			}
		}
		content, err := os.ReadFile(f.Name())
		s.synced.Store(&content)
		return err
	})
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return s
}

// write writes changes like "a=1", or "a" for a removal.
func (s *store) write(changes ...string) {
	var batch []records.Record
	for _, change := range changes {
		key, value, set := strings.Cut(change, "=")
		batch = append(batch, records.Record{Key: key, Value: value, Removed: !set})
	}
	_, err := s.set.Write(batch, 1)
	must(s.t, err)
}

func (s *store) save(changes ...string) error {
	s.write(changes...)
	return s.Sync(s.t.Context())
}

func (s *store) content() []byte {
	content, err := os.ReadFile(s.path)
	must(s.t, err)
	return content
}

func show(set *records.Set) string {
	var all []string
	for r := range set.All(records.Overrides) {
		all = append(all, r.Key+"="+r.Value)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// parse returns the records in a file, and whether it is damaged.
func parse(content []byte) string {
	set := newSet()
	c, err := read(bytes.NewReader(content), func(entries []records.Entry) { set.Merge(entries) })
	switch {
	case err != nil:
		return err.Error()
	case c.damaged:
		return "damaged: " + show(set)
	}
	return show(set)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// threeWrites returns a file after the writes of a, b and c, and its size after each.
func threeWrites(t *testing.T) (content []byte, sizes []int) {
	s := start(t, nil)
	for _, change := range []string{"a=1", "b=2", "c=3"} {
		must(t, s.save(change))
		sizes = append(sizes, len(s.content()))
	}
	return s.content(), sizes
}

const sealSize = 17

func TestSyncedWritesSurviveALossOfPower(t *testing.T) {
	s := start(t, nil)
	must(t, s.Sync(t.Context()))
	_, err := os.Stat(s.path)
	same(t, "no file without records", errors.Is(err, fs.ErrNotExist), true)
	must(t, s.save("a=1", "b=2"))
	same(t, "a new file", parse(*s.synced.Load()), "a=1 b=2")
	must(t, s.save("a", "c=3"))
	again := start(t, *s.synced.Load())
	same(t, "loaded", again.loaded, Loaded{Found: true})
	same(t, "digest", again.set.Digest(), s.set.Digest())
	must(t, again.save("d=4"))
	same(t, "continued", parse(again.content()), "b=2 c=3 d=4")
}

func TestTornWriteCostsOnlyItself(t *testing.T) {
	content, sizes := threeWrites(t)
	for size := sizes[1]; size < sizes[2]-sealSize; size++ {
		same(t, fmt.Sprint("cut at ", size), parse(content[:size]), "a=1 b=2")
		same(t, fmt.Sprint("zeros from ", size), parse(slices.Concat(content[:size], make([]byte, 99))), "a=1 b=2")
	}
	s := start(t, content[:sizes[1]+20])
	same(t, "loaded", s.loaded, Loaded{Found: true, Skipped: 20})
	must(t, s.save("d=4"))
	same(t, "continued", parse(s.content()), "a=1 b=2 d=4")
}

func TestDamageIsReportedAndCostsOneFrame(t *testing.T) {
	content, sizes := threeWrites(t)
	for at := range sizes[2] - sealSize {
		want := "damaged: a=1 b=2 c=3"
		for i, begin := range []int{len(header), sizes[0], sizes[1]} {
			if begin <= at && at < sizes[i]-sealSize {
				want = []string{"damaged: b=2 c=3", "damaged: a=1 c=3", "damaged: a=1 b=2"}[i]
			}
		}
		damaged := slices.Clone(content)
		damaged[at] ^= 0x40
		same(t, fmt.Sprint("byte ", at), parse(damaged), want)
	}
	same(t, "an empty file", parse(nil), "damaged: ")

	content[sizes[0]+30]++
	s := start(t, content)
	same(t, "loaded", s.loaded, Loaded{Found: true, Skipped: 49, Damaged: true})
	must(t, s.Sync(t.Context()))
	same(t, "the new file", parse(s.content()), "a=1 c=3")
	kept, _ := os.ReadFile(s.path + DamagedSuffix)
	same(t, "the copy", string(kept), string(content))
}

func TestValueCannotPassForAFrame(t *testing.T) {
	other, _ := threeWrites(t)
	s := start(t, nil)
	must(t, s.save("x=1"))
	must(t, s.save("y="+string(other)+"end"))
	content := s.content()
	same(t, "torn", parse(content[:len(content)-sealSize-1]), "x=1")
}

func TestUnusableFileStaysUntilItIsMoved(t *testing.T) {
	old, _ := threeWrites(t)
	for want, content := range map[string]string{
		"it has version 2, and this release reads version 1":                     "weir records 2\nnew",
		"it was last used on 1998-05-01, so it may bring back removed overrides": string(old),
	} {
		path := filepath.Join(t.TempDir(), "records")
		must(t, os.WriteFile(path, []byte(content), 0o600))
		if content == string(old) {
			must(t, os.Chtimes(path, time.Time{}, time.Date(1998, 5, 1, 0, 0, 0, 0, time.UTC)))
		}
		s := startAt(t, path)
		same(t, "problem", fmt.Sprint(s.Problem()), want)
		same(t, "a write", fmt.Sprint(s.save("d=4")), want)
		same(t, "the file", string(s.content()), content)
		must(t, os.Remove(path))
		must(t, s.save("e=5"))
		same(t, "afterwards", parse(s.content()), "d=4 e=5")
	}
}

// Unlike a failed fsync, this leaves the file intact, so the retry only appends.
func TestEntriesWaitWhileTheFileIsUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, nil)
		must(t, s.save("a=1"))
		synctest.Wait()
		dir := filepath.Dir(s.path)
		must(t, os.Rename(dir, dir+".away"))
		must(t, os.WriteFile(dir, nil, 0o600))
		same(t, "a write fails", s.save("b=2") != nil, true)
		synctest.Wait()
		must(t, os.Remove(dir))
		must(t, os.Rename(dir+".away", dir))
		time.Sleep(retryAfter)
		synctest.Wait()
		same(t, "the disk", parse(*s.synced.Load()), "a=1 b=2")
	})
}

func TestFailedWriteIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, full := start(t, nil), errors.New("the disk is full")
		must(t, s.save("a=1"))
		s.fsync.Store(new(func() error { return full }))
		same(t, "a write", s.save("b=2"), full)
		synctest.Wait()
		same(t, "problem", s.Problem(), full)
		s.fsync.Store(nil)
		time.Sleep(retryAfter)
		synctest.Wait()
		same(t, "problem afterwards", s.Problem(), nil)
		same(t, "the disk", parse(*s.synced.Load()), "a=1 b=2")
	})
}

func TestFileIsWrittenAgainAfterAFailedSync(t *testing.T) {
	s := start(t, nil)
	must(t, s.save("a=1"))
	must(t, s.save("b=2"))
	safe := len(*s.synced.Load())
	s.fsync.Store(new(func() error { // like Linux, it drops what it could not write
		s.fsync.Store(nil)
		content := s.content()
		clear(content[safe:])
		return errors.Join(os.WriteFile(s.path, content, 0o600), syscall.EIO)
	}))
	same(t, "a write fails", errors.Is(s.save("c=3"), syscall.EIO), true)
	must(t, s.save("d=4"))
	same(t, "the file", parse(s.content()), "a=1 b=2 c=3 d=4")
}

func TestHangingDiskBlocksNoWriteAndBoundsTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, release := start(t, nil), make(chan struct{})
		s.fsync.Store(new(func() error { <-release; return nil }))
		s.write("a=1")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		same(t, "sync", s.Sync(ctx), context.DeadlineExceeded)
		same(t, "problem", fmt.Sprint(s.Problem()), "the disk has not answered for 30s")
		large := "b=" + strings.Repeat("x", records.MaxValue)
		for range maxPending / records.MaxValue {
			s.write(large)
		}
		s.write("b=2")
		same(t, "queued", len(s.pending), 0)
		close(release)
		must(t, s.Sync(t.Context()))
		same(t, "the disk", parse(*s.synced.Load()), "a=1 b=2")
	})
}

func TestChangesAreSavedWithoutSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, nil)
		s.write("a=1")
		time.Sleep(saveAfter)
		synctest.Wait()
		same(t, "after a second", parse(*s.synced.Load()), "a=1")
		time.Sleep(checkEvery)
		synctest.Wait()
		stat, err := os.Stat(s.path)
		must(t, err)
		same(t, "touched", stat.ModTime().Unix(), time.Now().Unix())
		s.write("b=2")
		must(t, s.Close(t.Context()))
		same(t, "after Close", parse(*s.synced.Load()), "a=1 b=2")
		same(t, "a later write", s.save("c=3"), errClosed)
	})
}

func TestDeletedFileIsWrittenAgain(t *testing.T) {
	s := start(t, nil)
	must(t, s.save("a=1"))
	must(t, os.Remove(s.path))
	must(t, s.save("b=2"))
	same(t, "the file", parse(s.content()), "a=1 b=2")
}

func TestIdleNodeWritesOnlyAFileThatIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, nil)
		must(t, s.save("a=1"))
		var syncs atomic.Int64
		s.fsync.Store(new(func() error { syncs.Add(1); return nil }))
		before := string(s.content())
		time.Sleep(10 * time.Hour)
		synctest.Wait()
		same(t, "syncs of a sound file", syncs.Load(), 0)
		same(t, "its content", string(s.content()), before)

		must(t, os.Remove(s.path))
		time.Sleep(31 * time.Second)
		synctest.Wait()
		same(t, "syncs of a missing file", syncs.Load(), 1)
		same(t, "its records", parse(s.content()), "a=1")
	})
}

func TestCompactionKeepsMarkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, nil)
		must(t, s.save("a=1", "b=2"))
		must(t, s.save(append(slices.Repeat([]string{"b=" + strings.Repeat("x", 16_000)}, 70), "b")...))
		synctest.Wait()
		same(t, "size", len(s.content()), 112)
		same(t, "loaded", start(t, s.content()).set.Size(records.Overrides), records.Size{Records: 1, Markers: 1, Bytes: 99})
	})
}

func TestVersion1StaysReadable(t *testing.T) {
	content, err := os.ReadFile("testdata/version1.records")
	must(t, err)
	s := start(t, content)
	same(t, "loaded", s.loaded, Loaded{Found: true})
	same(t, "overrides", show(s.set), "acme=pro")
	same(t, "markers", s.set.Size(records.Overrides).Markers, 1)
	name, _ := s.set.Get(records.Names, "initech")
	same(t, "a name", fmt.Sprintf("%q %v %v", name.Value, name.Expires, name.Change), `"\x00\xff" 2026-03-01 00:00:00 +0000 UTC {1767225600000000000 2}`)
}

func FuzzRead(f *testing.F) {
	content, err := os.ReadFile("testdata/version1.records")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(content)
	f.Fuzz(func(t *testing.T, content []byte) {
		if c, err := read(bytes.NewReader(content), func([]records.Entry) {}); err == nil {
			same(t, "size", c.size, int64(len(content)))
		}
	})
}

func TestSupersededEntriesLeaveTheFileWithinADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, nil)
		supersede := func() {
			must(t, s.save("key=private"))
			must(t, s.save("key"))
		}
		expectAfter := func(d time.Duration, wantValue bool) {
			t.Helper()
			time.Sleep(d)
			content := string(s.content())
			if strings.Contains(content, "private") != wantValue || !strings.Contains(content, "key") {
				t.Errorf("after %s the file is %q; want the marker, and the value: %t", d, content, wantValue)
			}
		}
		supersede()
		must(t, s.Close(t.Context()))
		s = startAt(t, s.path) // restarts must not postpone the rewrite for ever
		expectAfter(61*time.Minute, false)
		supersede()
		expectAfter(22*time.Hour, true)
		expectAfter(2*time.Hour, false)
	})
}
