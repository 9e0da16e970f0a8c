package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gofrs/flock"

	"weir/cluster"
	"weir/internal/storage/atomicfile"
	"weir/internal/storage/statefiles"
	"weir/internal/webhook"
	"weir/policy"
)

// storage owns the files in which a node keeps its state: their paths, their lock, and their faults. It loads them when
// the node starts (storage_load.go), saves them (storage_save.go), and reports what goes wrong (storage_faults.go).
// Without Config.Snapshot it has no files, and its methods do nothing.
type storage struct {
	paths   statefiles.Paths
	lock    *flock.Flock // lock keeps other nodes from using the files. It is nil without files.
	cluster *cluster.Cluster
	webhook *webhook.Sender // webhook is nil without Config.Webhook.
	log     *slog.Logger
	faults  fileFaults

	// snapshots decides when the counts are saved.
	snapshots *snapshots

	// policy returns the policy in force, whose windows and calendars are saved in the snapshot's note.
	policy func() *policy.Policy
	// noted has the policy of the latest note, and the time of the first note with that policy.
	noted struct {
		sync.Mutex
		policy *policy.Policy
		since  time.Time
	}
	// notedRecords is true if the latest note says that the file of records is not empty.
	notedRecords atomic.Bool
	// noteIsCurrent is false while the next write of changes must add a new note.
	noteIsCurrent atomic.Bool

	// hasDamagedRecords looks for the copy of a damaged file of records. After the start, only checkFaults uses it.
	hasDamagedRecords background[bool]

	// hasLoadedNotices is true from the loading of the saved notices until the node removes or replaces their file.
	hasLoadedNotices atomic.Bool

	// lastWrites counts the running writes of a stopping node, and writeHangs is true if the node has given up waiting for one.
	// Only the goroutine that stops the node uses them.
	lastWrites sync.WaitGroup
	writeHangs bool
}

// openStorage locks and loads the node's files. It fails if the node cannot write there, if another node uses the files,
// or if the node would serve without data that the operator can still bring back.
func (n *Node) openStorage() (*storage, loadedState, error) {
	snapshot, err := followLink(n.config.Snapshot)
	if err != nil {
		return nil, loadedState{}, err
	}
	s := &storage{
		paths:   statefiles.Beside(snapshot),
		cluster: n.cluster,
		webhook: n.webhook,
		log:     n.log,
		faults:  fileFaults{node: n},
		policy:  func() *policy.Policy { return n.limiter.Policy() },
	}
	s.snapshots = s.newSnapshots()
	if !s.hasFiles() {
		return s, loadedState{}, nil
	}
	if s.lock, err = lockFiles(s.paths); err != nil {
		return nil, loadedState{}, err
	}
	if err := s.moveSideFiles(statefiles.Beside(n.config.Snapshot), n.config.Now); err != nil {
		return nil, loadedState{}, errors.Join(err, s.unlock())
	}
	loaded, err := s.load(n.lostRecordsRemedy())
	if err != nil {
		return nil, loadedState{}, errors.Join(err, s.unlock())
	}
	return s, loaded, nil
}

func (s *storage) hasFiles() bool { return s.paths.Snapshot != "" }

// followLink returns the target of a symbolic link. The node keeps all its files beside that target. followLink returns any other
// path unchanged.
func followLink(path string) (string, error) {
	next, notLink := os.Readlink(path)
	if notLink != nil {
		return path, nil
	}
	target, err := atomicfile.FollowLinks(path)
	if err != nil {
		return "", fmt.Errorf("cannot follow the link from %s to %s: %w", path, next, err)
	}
	return target, nil
}

// lockFiles keeps other nodes from using the files.
func lockFiles(paths statefiles.Paths) (*flock.Flock, error) {
	lock := flock.New(paths.Lock, flock.SetPermissions(0o600))
	switch locked, err := lock.TryLock(); {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w. %s", err, ownerRemedy(paths.Snapshot))
	case err != nil:
		return nil, err
	case !locked:
		return nil, fmt.Errorf("%s is in use by another node; give each node its own file", paths.Snapshot)
	}
	return lock, nil
}

// close saves the last records, ends the regular saves, and closes the change log. It waits at most forEachFile for each file.
func (s *storage) close(forEachFile time.Duration) error {
	if !s.hasFiles() {
		return nil
	}
	return errors.Join(s.closeRecords(forEachFile), s.closeChangeLog(forEachFile))
}

func (s *storage) closeRecords(within time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	if err := s.cluster.RecordSync().Close(ctx); err != nil {
		return fmt.Errorf("the last records were not written: %w", err)
	}
	return nil
}

func (s *storage) closeChangeLog(within time.Duration) error {
	s.snapshots.stop()
	if s.snapshots.overdue {
		within = 0
	}
	err := s.writeLast(within, func() error {
		s.snapshots.writing.Wait()
		return s.snapshots.close()
	})
	if errors.Is(err, errDiskHangs) { // lastSave has already determined whether the files lack anything.
		return nil
	}
	return err
}

var errDiskHangs = errors.New("the disk has not answered in time")

// writeLast runs a write of a stopping node. If the write takes longer than within, it continues in the background, and writeLast
// returns errDiskHangs.
func (s *storage) writeLast(within time.Duration, write func() error) error {
	result := make(chan error, 1)
	s.lastWrites.Go(func() { result <- write() })
	select {
	case err := <-result:
		return err
	case <-time.After(within):
		s.writeHangs = true
		return errDiskHangs
	}
}

// unlock lets another node use the files. If a write hangs, the files stay locked until that write ends.
func (s *storage) unlock() error {
	if !s.hasFiles() {
		return nil
	}
	if !s.writeHangs {
		return s.lock.Unlock()
	}
	go func() {
		s.lastWrites.Wait()
		_ = s.lock.Unlock() // Close has already returned, so an error cannot be reported.
	}()
	return nil
}

// sizeOf returns the size of a file, or 0 if there is none.
func sizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// exists reports whether there is a file or a link at the path.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
