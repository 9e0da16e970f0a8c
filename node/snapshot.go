package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gofrs/flock"

	"weir/cluster/faults"
	"weir/policy"
)

// snapshotEvery is how often a running node saves its buckets. A save that takes longer is a fault.
const snapshotEvery = 30 * time.Second

// snapshots saves the buckets to a file, from which the node loads them when it starts again.
// The zero value does nothing.
type snapshots struct {
	path  string            // empty: the node saves nothing
	write func() error      // saves the buckets
	saved func() time.Time  // of the state in the file; zero if there is none
	fault func(text string) // reports a fault, or mends it if the text is empty
	log   *slog.Logger

	lock     *flock.Flock // on path.lock, because each save replaces the file itself
	timer    periodic
	saving   sync.Mutex  // held during a save, which can outlast a call of save
	unusable atomic.Bool // the file could not be loaded, and is still there
}

// openSnapshots loads the buckets from the file. It fails if it cannot write there, or if another
// node uses the file. It never overwrites a file that it cannot read: the node then starts
// empty, and saves nothing as long as the file is there. It adds the former windows of the file to
// the configured policy, so it comes before the limiter.
func (n *Node) openSnapshots() (*snapshots, error) {
	s := &snapshots{
		path:  n.config.Snapshot,
		saved: n.cluster.Saved,
		fault: func(text string) { n.setFault(faults.Snapshot, text) },
		log:   n.log,
	}
	var inForce *policy.Policy
	var since time.Time // of the first save under that policy
	s.write = func() error {
		if p := n.limiter.Policy(); p != inForce {
			inForce, since = p, time.Now()
		}
		buckets, err := n.cluster.SaveWithNote(s.path, inForce.EncodeWindows(time.Since(since)))
		if err == nil {
			s.log.Debug("snapshot saved", "file", s.path, "buckets", buckets)
		}
		return err
	}
	if s.path == "" {
		return s, nil
	}
	s.lock = flock.New(s.path+".lock", flock.SetPermissions(0o600))
	switch locked, err := s.lock.TryLock(); {
	case err != nil:
		return nil, err
	case !locked:
		return nil, fmt.Errorf("%s is in use by another node; give each node its own file", s.path)
	}
	loaded, err := n.cluster.Restore(s.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		s.log.Info("no snapshot yet", "file", s.path)
	case err != nil:
		s.unusable.Store(true)
		s.fault(fmt.Sprintf("cannot use its snapshot %s (%s), and saves nothing over it. If all nodes stop, all counts are lost. Move the file away; the node then saves again", s.path, s.cause(err)))
	default:
		n.config.Policy = n.config.Policy.AfterWindows(loaded.Note)
		s.log.Info("snapshot loaded", "file", s.path, "buckets", loaded.Words, "saved", loaded.Saved, "passed", loaded.Passed)
	}
	return s, nil
}

func (s *snapshots) start() {
	s.timer.start(snapshotEvery, func(ctx context.Context) { _ = s.save(ctx) })
}

// stop stops the regular saves and unlocks the file.
func (s *snapshots) stop() error {
	s.timer.stop()
	if s.lock == nil || !s.saving.TryLock() { // if a save hangs, the file stays locked until the process ends
		return nil
	}
	defer s.saving.Unlock()
	return s.lock.Unlock()
}

// save saves the buckets. If the disk hangs, save returns when the context ends, and the save may
// finish later.
func (s *snapshots) save(ctx context.Context) error {
	if s.path == "" || s.keepsFile() {
		return nil
	}
	result := make(chan error, 1)
	go func() {
		s.saving.Lock()
		err := s.write()
		s.saving.Unlock() // first, because stop keeps the file locked while a save is under way
		result <- err
	}()
	slow := time.NewTimer(snapshotEvery)
	defer slow.Stop()
	for {
		select {
		case err := <-result:
			s.fault(s.describe(err))
			return err
		case <-slow.C:
			s.fault(s.describe(errors.New("the disk has not answered for " + snapshotEvery.String())))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// saveLast is save for a node that stops.
func (s *snapshots) saveLast(ctx context.Context) {
	if err := s.save(ctx); err != nil {
		s.log.Error("stopped before the snapshot was written; "+s.content(), "error", err)
	}
}

// keepsFile reports whether a file is in the way that the node could not load.
func (s *snapshots) keepsFile() bool {
	if !s.unusable.Load() {
		return false
	}
	_, err := os.Lstat(s.path)
	s.unusable.Store(!errors.Is(err, fs.ErrNotExist))
	return s.unusable.Load()
}

// describe returns the text of the fault that a save failed, or "" if it succeeded.
func (s *snapshots) describe(err error) string {
	if err == nil {
		return ""
	}
	return fmt.Sprintf("cannot save its buckets to %s: %s; %s. If all nodes stop, later counts are lost. Mend the disk or make room; the node tries again every %s",
		s.path, s.cause(err), s.content(), snapshotEvery)
}

// content says what the file has.
func (s *snapshots) content() string {
	if at := s.saved(); !at.IsZero() {
		return "the file holds the state of " + at.UTC().Format(utc)
	}
	return "nothing is saved yet"
}

// cause returns the text of an error without the path.
func (s *snapshots) cause(err error) string {
	if access, ok := errors.AsType[*fs.PathError](err); ok {
		return access.Err.Error()
	}
	if _, problem, found := strings.Cut(err.Error(), s.path+": "); found {
		return problem
	}
	return err.Error()
}
