package node

import (
	"cmp"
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

	"weir/cluster/snapshot"
	"weir/internal/faults"
	"weir/internal/features"
	"weir/internal/storage/changelog"
	"weir/policy"
)

const (
	// snapshotEvery is how often a running node saves its buckets. A write that takes longer is a fault.
	snapshotEvery = 30 * time.Second
	// saveChangesEvery is how often it adds to the change log, so that a crash loses less than a second.
	saveChangesEvery = 500 * time.Millisecond
	// maxUnwritten is how long a change may wait for the disk before that is a fault.
	maxUnwritten = 5 * time.Second
	// stopWait is how long a node that stops waits for a regular write that is under way.
	stopWait = 5 * time.Second
)

// snapshots saves the buckets to a file, and their changes to another one beside it. The node loads both
// when it starts again. The zero value does nothing.
type snapshots struct {
	path      string            // empty: the node saves nothing
	write     func() error      // saves the buckets, or only what the change log lacks
	last      func() error      // saves the buckets
	estimates func() error      // saves those of a full node, as write does too
	changes   func() error      // adds to the change log; may be nil
	close     func() error      // closes the change log; may be nil
	saved     func() time.Time  // of the state in the files; zero if there is none
	fault     func(text string) // reports a fault, or mends it if the text is empty
	log       *slog.Logger

	lock                *flock.Flock // on path.lock, because each save replaces the file itself
	timer, changesTimer periodic
	saving              sync.Mutex     // held during a save, which can outlast a call of save
	writing             sync.WaitGroup // all saves and writes of changes
	overdue             bool           // the last save has outlasted the time for stopping
	unusable            atomic.Bool    // the file could not be loaded, and is still there
	soon                atomic.Bool    // see saveSoon
	lastWrite           time.Duration  // how long the last regular write of changes took

	mu       sync.Mutex
	problems [2]string // of the last save, and of the last write of changes
	damage   string    // see checkDamage
}

// openSnapshots loads the buckets from the file. It fails if it cannot write there, if another
// node uses the file, or for a reason of [Node.checkLoaded]. It never overwrites a file that it cannot read: the node then starts
// empty, and saves nothing as long as the file is there. It adds the former windows of the file to
// the configured policy, so it comes before the limiter.
func (n *Node) openSnapshots() (*snapshots, error) {
	link, err := n.followSnapshotLink()
	if err != nil {
		return nil, err
	}
	s := &snapshots{
		path:  n.config.Snapshot,
		saved: n.cluster.Disk().Saved,
		fault: func(text string) { n.setFault(faults.Snapshot, text) },
		log:   n.log,
	}
	var inForce *policy.Policy
	var since time.Time          // of the first save under that policy
	var notedRecords atomic.Bool // the latest note has the recordsMark
	note := func() string {
		hasRecords := n.hasSavedRecords()
		s.mu.Lock()
		defer s.mu.Unlock()
		if p := n.limiter.Policy(); p != inForce {
			inForce, since = p, time.Now()
		}
		notedRecords.Store(hasRecords)
		return markRecords(inForce.EncodeWindows(time.Since(since)), hasRecords)
	}
	s.write = func() error {
		n.cluster.Disk().KeepChangeLog(s.path) // if an unusable file has kept it from that
		return cmp.Or(n.cluster.Disk().Checkpoint(s.path, note()), n.saveEstimates())
	}
	s.last = func() error {
		buckets, err := n.cluster.Disk().Save(s.path, note())
		if err == nil {
			s.log.Debug("snapshot saved", "file", s.path, "buckets", buckets)
		}
		return err
	}
	s.estimates = n.saveEstimates
	s.changes = func() error {
		s.checkDamage()
		if n.hasSavedRecords() != notedRecords.Load() {
			s.saveSoon()
		}
		if !s.soon.Swap(false) {
			return n.cluster.Disk().SaveChanges()
		}
		err := n.cluster.Disk().SaveNote(note())
		if err != nil {
			s.saveSoon()
		}
		return err
	}
	s.close = n.cluster.Disk().CloseChangeLog
	s.saveSoon()
	if s.path == "" {
		return s, nil
	}
	if s.lock, err = lockSnapshot(s.path); err != nil {
		return nil, err
	}
	if link != "" {
		if err := n.moveSideFiles(link); err != nil {
			return nil, errors.Join(err, s.lock.Unlock())
		}
	}
	loaded, err := n.cluster.Disk().Load(s.path)
	if errors.Is(err, snapshot.ErrDamaged) && isBackup(s.path) {
		err = errBackup
	}
	windows, hadRecords := strings.CutSuffix(loaded.Note, recordsMark)
	if refusal := n.checkLoaded(err, hadRecords); refusal != nil {
		return nil, errors.Join(refusal, s.lock.Unlock())
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		s.log.Info("no snapshot yet", "file", s.path)
		n.cluster.Disk().KeepChangeLog(s.path)
		// Changes without a snapshot would not reveal a start with another hash key. Later saves report errors.
		_, _ = n.cluster.Disk().Save(s.path, "")
	case err != nil:
		s.unusable.Store(true)
		s.fault(fmt.Sprintf("cannot use its snapshot %s (%s), and saves nothing over it. %s",
			s.path, s.cause(err), snapshotRemedy(s.path, err)))
	default:
		n.config.Policy = n.config.Policy.AfterWindows(windows)
		s.log.Info("snapshot loaded", "file", s.path, "buckets", loaded.Words, "saved", loaded.Saved, "passed", loaded.Passed.Round(time.Millisecond).String())
	}
	if !s.unusable.Load() {
		n.cluster.Disk().KeepChangeLog(s.path)
		s.checkDamage()
		n.loadEstimates()
	}
	return s, nil
}

// checkDamage reports a fault while the copy of a damaged change log exists.
func (s *snapshots) checkDamage() {
	kept, text := s.path+".changes"+changelog.DamagedSuffix, ""
	if _, err := os.Lstat(kept); err == nil {
		text = features.DamagedChanges + ", and loaded the intact part. Other nodes supply the rest, if they have it; " +
			"otherwise some counts are wrong. Check the counts, then delete the damaged copy " + kept
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if text != s.damage {
		s.damage = text
		s.publish()
	}
}

// hasDamage reports whether checkDamage has found that copy.
func (s *snapshots) hasDamage() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damage != ""
}

func (s *snapshots) start() {
	if s.path == "" {
		return
	}
	s.timer.start(time.Second, s.saveWhenDue())
	if s.changes != nil {
		s.changesTimer.start(saveChangesEvery, s.saveChanges)
	}
}

// stop stops the regular saves and unlocks the file. If a write hangs, the file stays locked until
// that write ends.
func (s *snapshots) stop(within time.Duration) error {
	s.timer.stop()
	s.changesTimer.stop()
	if s.lock == nil {
		return nil
	}
	closed := make(chan error, 1)
	go func() {
		s.writing.Wait()
		closed <- errors.Join(s.close(), s.lock.Unlock())
	}()
	if s.overdue {
		return nil
	}
	select {
	case err := <-closed:
		return err
	case <-time.After(within):
		return nil
	}
}

// saveSoon has the policy's note saved with the next changes.
func (s *snapshots) saveSoon() { s.soon.Store(true) }

// save saves the buckets. If the disk hangs, save returns when the context ends, and the save may
// finish later.
func (s *snapshots) save(ctx context.Context) error {
	return s.await(ctx, s.begin(s.write))
}

// begin starts a save, which runs after the one that is under way.
func (s *snapshots) begin(write func() error) <-chan error {
	result := make(chan error, 1)
	s.writing.Go(func() {
		s.saving.Lock()
		defer s.saving.Unlock()
		if s.keepsFile() {
			result <- errUnusable
			return
		}
		result <- write()
	})
	return result
}

var errUnusable = errors.New("a file that this node cannot use is in the way")

var errUnwritten = errors.New("changes have waited " + maxUnwritten.String() + " for the disk")

// saveChanges writes the changes. If that fails or is late, it reports a fault, which lasts until a write is in time.
func (s *snapshots) saveChanges(ctx context.Context) {
	if s.unusable.Load() {
		return
	}
	waited := s.lastWrite + saveChangesEvery // by a change that has just missed the last write
	overdue := time.After(max(maxUnwritten-waited, time.Second))
	began := time.Now()
	result := s.beginBeside(s.changes)
	var late error
	for {
		select {
		case err := <-result:
			s.lastWrite = time.Since(began)
			s.report(&s.problems[1], cmp.Or(err, late))
			return
		case <-overdue:
			late = errUnwritten
			s.report(&s.problems[1], late)
		case <-ctx.Done():
			return
		}
	}
}

// beginBeside starts a write of a file beside the snapshot. It does not wait for a save that is under way.
func (s *snapshots) beginBeside(write func() error) <-chan error {
	result := make(chan error, 1)
	s.writing.Go(func() { result <- write() })
	return result
}

// await waits for the result of a save, and reports a fault if it fails or takes too long.
func (s *snapshots) await(ctx context.Context, result <-chan error) error {
	problem := &s.problems[0]
	slow := time.NewTimer(snapshotEvery)
	defer slow.Stop()
	for {
		select {
		case err := <-result:
			s.report(problem, err)
			return err
		case <-slow.C:
			s.report(problem, errors.New("the disk has not answered for "+snapshotEvery.String()))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// report notes how a write has ended. The fault lasts until both kinds of write succeed.
func (s *snapshots) report(problem *string, err error) {
	if errors.Is(err, errUnusable) {
		return // the fault from the start says more
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	*problem = s.describe(err)
	s.publish()
}

// publish sets the fault. The caller must hold mu.
func (s *snapshots) publish() { s.fault(joinFaults(cmp.Or(s.problems[:]...), s.damage)) }

// joinFaults returns one text for two faults of the same kind, each of which may be empty.
func joinFaults(first, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + ". It also " + second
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
	if errors.Is(err, errUnwritten) { // without the time of the last write, or the log would get a line for each
		return fmt.Sprintf("cannot save its counts to %s: %s. If all nodes stop, the latest counts are lost. Fix the disk or the mount",
			s.path, err)
	}
	return fmt.Sprintf("cannot save its counts to %s: %s; %s. If all nodes stop, later counts are lost. %s; the node tries again every %s",
		s.path, s.cause(err), s.content(), saveRemedy(s.path, err), snapshotEvery)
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
