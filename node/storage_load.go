package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"weir/cluster/snapshot"
	"weir/internal/records"
	"weir/internal/storage/changelog"
)

// loadedState is what a node's files contain besides the counts and records, which go straight into the cluster.
type loadedState struct {
	// saved is when the files were last written. It is zero if the node has loaded no snapshot.
	saved time.Time
	note  snapshotNote
	// lacksRecords is true if the node had saved records, and their file is gone or empty.
	lacksRecords bool
}

// load loads all files. If a snapshot or a file of records is unusable, the node starts without its content, reports a fault,
// and saves nothing there until the file is gone.
//
// If the file of records is gone and lostRecordsRemedy is not empty, load fails with that advice.
func (s *storage) load(lostRecordsRemedy string) (loadedState, error) {
	if err := s.validateReadable(); err != nil {
		return loadedState{}, err
	}
	info, loadErr := s.cluster.Disk().Load(s.paths.Snapshot)
	if wrongKey, ok := errors.AsType[changelog.HashKeyError](loadErr); ok {
		return loadedState{}, fmt.Errorf("cannot use %s, because %w. %s", s.paths.Snapshot, wrongKey, hashKeyRemedy(wrongKey))
	}
	note := decodeNote(info.Note)
	lacksRecords := note.hasRecords && s.lacksRecordsFile()
	if lacksRecords && !exists(s.paths.Records) && lostRecordsRemedy != "" {
		return loadedState{}, fmt.Errorf("%s is gone, which had the overrides, reported customers and history. %s",
			s.paths.Records, lostRecordsRemedy)
	}
	if lacksRecords {
		s.log.Warn("the file of records is gone, so this node has only the overrides that other nodes send", "file", s.paths.Records,
			"hint", "if no other node has them, run weir restore with your last backup")
	}
	s.continueSnapshot(info, loadErr)
	s.loadRecords()
	s.loadNotices()
	return loadedState{saved: info.Saved, note: note, lacksRecords: lacksRecords}, nil
}

// validateReadable returns an error if the node lacks the permission to read one of its files, as after a run as root. Such a
// file is intact, and the operator can make it readable at once, so the node must not serve without its content.
func (s *storage) validateReadable() error {
	for _, path := range []string{s.paths.Snapshot, s.paths.Changes, s.paths.Records, s.paths.Sketch, s.paths.Notices} {
		f, err := os.Open(path)
		if errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("%w. %s", err, ownerRemedy(s.paths.Snapshot))
		}
		if err == nil {
			f.Close()
		}
	}
	return nil
}

// continueSnapshot logs the result of loading the snapshot, and prepares the node's later saves accordingly.
func (s *storage) continueSnapshot(info snapshot.Info, loadErr error) {
	path, disk := s.paths.Snapshot, s.cluster.Disk()
	switch {
	case errors.Is(loadErr, fs.ErrNotExist):
		s.log.Info("no snapshot yet", "file", path)
		disk.KeepChangeLog(path)
		// Save an empty snapshot now, because changes alone would not reveal a later start with another hash key. If this save
		// fails, later saves report the error.
		_, _ = disk.Save(path, "")
	case loadErr != nil:
		s.snapshots.unusable.Store(true)
		s.reportUnusableSnapshot(loadErr)
		return
	default:
		passed := info.Passed.Round(time.Millisecond).String()
		s.log.Info("snapshot loaded", "file", path, "buckets", info.Words, "saved", info.Saved, "passed", passed)
		disk.KeepChangeLog(path)
	}
	s.checkChanges()
	s.loadSketch()
}

// loadSketch loads the approximate counts. It only logs a failure, because a failover loses as much.
func (s *storage) loadSketch() {
	if err := s.cluster.Disk().LoadSketch(s.paths.Snapshot, s.cluster.Room().Sketch()); err != nil {
		s.log.Warn("cannot load the estimates, so keys that had no room get their limits once more",
			"file", s.paths.Sketch, "error", err, "hint", "the next save replaces the file; if this recurs, check the disk")
	}
}

func (s *storage) loadRecords() {
	loaded := s.cluster.RecordSync().Keep(s.paths.Records)
	if loaded.Found {
		set := s.cluster.Records()
		s.log.Info("records loaded", "file", s.paths.Records, "overrides", set.Size(records.Overrides).Records,
			"names", set.Size(records.Names).Records, "skipped_bytes", loaded.Skipped)
	}
	// The copy of a newly damaged file may appear only later.
	s.hasDamagedRecords.latest = loaded.Damaged || exists(s.paths.DamagedRecords)
	s.reportRecords()
}

// lacksRecordsFile reports whether the file of records is gone or empty. It is false if there is a copy of a damaged file, which
// is a separate fault.
func (s *storage) lacksRecordsFile() bool {
	if exists(s.paths.DamagedRecords) {
		return false
	}
	file, err := os.Stat(s.paths.Records)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return file.Size() == 0
}
