package node

import (
	"cmp"
	"slices"

	"weir/internal/records"
)

// newSnapshots returns the scheduler that calls the save methods in this file.
func (s *storage) newSnapshots() *snapshots {
	return &snapshots{
		path:    s.paths.Snapshot,
		write:   s.checkpoint,
		last:    s.saveSnapshot,
		sketch:  s.saveSketch,
		changes: s.saveChanges,
		close:   s.cluster.Disk().CloseChangeLog,
		saved:   s.cluster.Disk().Saved,
		fault:   func(text string) { s.faults.set(unsavedCounts, text) },
		log:     s.log,
	}
}

// checkpoint saves the counts, or only what the change log lacks, and then the sketch.
func (s *storage) checkpoint() error {
	s.cluster.Disk().KeepChangeLog(s.paths.Snapshot) // An unusable snapshot may have prevented this until now.
	return cmp.Or(s.cluster.Disk().Checkpoint(s.paths.Snapshot, s.note()), s.saveSketch())
}

func (s *storage) saveSnapshot() error {
	buckets, err := s.cluster.Disk().Save(s.paths.Snapshot, s.note())
	if err == nil {
		s.log.Debug("snapshot saved", "file", s.paths.Snapshot, "buckets", buckets)
	}
	return err
}

func (s *storage) saveSketch() error {
	return s.cluster.Disk().SaveSketch(s.paths.Snapshot, s.cluster.Room().Sketch())
}

// saveChanges adds to the change log, with a new note if the saved one is outdated.
func (s *storage) saveChanges() error {
	s.checkChanges()
	s.removeSentNotices()
	if s.hasSavedRecords() != s.notedRecords.Load() {
		s.saveNoteSoon()
	}
	if s.noteIsCurrent.Swap(true) {
		return s.cluster.Disk().SaveChanges()
	}
	err := s.cluster.Disk().SaveNote(s.note())
	if err != nil {
		s.saveNoteSoon()
	}
	return err
}

// saveNoteSoon makes the next write of changes include a new note.
func (s *storage) saveNoteSoon() { s.noteIsCurrent.Store(false) }

// hasSavedRecords reports whether the file of records has records that the next start can load.
func (s *storage) hasSavedRecords() bool {
	set := s.cluster.Records()
	if !slices.ContainsFunc(records.Tables(), func(t records.Table) bool { return set.Size(t).Records > 0 }) {
		return false
	}
	return !isUnusable(s.cluster.RecordSync().Problem()) && sizeOf(s.paths.Records) > 0
}
