package node

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"weir/cluster/snapshot"
	"weir/internal/faults"
	"weir/internal/records/recordfile"
)

// fileProblem is one thing that can be wrong with a node's files.
type fileProblem int

const (
	// These two are the parts of the fault [faults.Snapshot].
	unsavedCounts fileProblem = iota
	damagedChanges

	// The others are the parts of the fault [faults.Records].
	unsavedRecords
	unusableRecords
	damagedRecords
	lostRecords

	fileProblems
)

// fileFaults joins the problems of a node's files into faults. It is safe for concurrent use.
type fileFaults struct {
	node *Node

	mu    sync.Mutex
	texts [fileProblems]string // texts describes each problem that the node has, and is empty for the others. mu protects it.
}

// set reports a problem, or ends it if the text is empty.
func (f *fileFaults) set(problem fileProblem, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.texts[problem] = text
	if problem < unsavedRecords {
		f.node.setFault(faults.Snapshot, joinFaults(f.texts[:unsavedRecords]...))
	} else {
		f.node.setVaryingFault(faults.Records, joinFaults(f.texts[unsavedRecords:]...))
	}
}

// isIntact reports whether the node has loaded all that it had stored. An unusable snapshot is left out here, because the
// cluster itself notices the partitions that have lost their counts.
func (f *fileFaults) isIntact() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.texts[damagedChanges]+f.texts[unusableRecords]+f.texts[damagedRecords]+f.texts[lostRecords] == ""
}

func (s *storage) reportUnusableSnapshot(err error) {
	path := s.paths.Snapshot
	if errors.Is(err, snapshot.ErrDamaged) && isBackup(path) {
		err = errBackup
	}
	s.faults.set(unsavedCounts, fmt.Sprintf("cannot use its snapshot %s (%s), and saves nothing over it. %s",
		path, causeOf(err, path), snapshotRemedy(err)))
}

// checkChanges reports a fault while the copy of a damaged change log exists.
func (s *storage) checkChanges() {
	text := ""
	if exists(s.paths.DamagedChanges) {
		text = "found damage in its changes, and loaded the intact part. Other nodes supply the rest, if they have it; " +
			"otherwise some counts are wrong. Check the counts, then delete the damaged copy " + s.paths.DamagedChanges
	}
	s.faults.set(damagedChanges, text)
}

// checkRecords reports a fault while the records cannot be saved, or the copy of a damaged file exists. It must not wait for the
// disk, so it looks for that copy in the background, and uses the result of the previous search.
func (s *storage) checkRecords() {
	if s.hasFiles() {
		s.hasDamagedRecords.begin(func() bool { return exists(s.paths.DamagedRecords) })
		s.reportRecords()
	}
}

func (s *storage) reportRecords() {
	var unsaved, unusable, damaged string
	problem := s.cluster.RecordSync().Problem()
	cause := problem
	if access, ok := errors.AsType[*fs.PathError](problem); ok {
		cause = access.Err
	}
	switch {
	case isUnusable(problem):
		unusable = fmt.Sprintf("cannot use its records in %s (%s), and saves nothing over them. "+
			"It has only the overrides that other nodes send. %s", s.paths.Records, cause, loadRemedy(cause, moveRecords))
	case problem != nil:
		unsaved = fmt.Sprintf("cannot save its records to %s: %s. New overrides are on one disk fewer. %s; the node keeps trying",
			s.paths.Records, cause, saveRemedy(s.paths.Snapshot, cause))
	}
	if s.hasDamagedRecords.latest {
		damaged = "found damage in its records, and loaded the intact part. Other nodes supply the rest, if there are any. " +
			"Check the overrides, and restore a backup if some are missing. Then delete the damaged copy " + s.paths.DamagedRecords
	}
	s.faults.set(unsavedRecords, unsaved)
	s.faults.set(unusableRecords, unusable)
	s.faults.set(damagedRecords, damaged)
}

// checkLostRecords reports a fault while the cluster lacks the records of a file that is gone. areLost says whether it does.
func (s *storage) checkLostRecords(areLost bool) {
	text := ""
	if areLost {
		text = "lacks the earlier overrides, reported customers and history: a node has started without its FILE.records, and no " +
			"other node had them all. Stop a node, put its file back and start it. Otherwise run weir restore with your last backup, " +
			"check the overrides, and then run weir dismiss"
	}
	s.faults.set(lostRecords, text)
}

// isUnusable reports whether a problem of the file of records means that the file was not loaded.
func isUnusable(problem error) bool {
	_, unusable := errors.AsType[*recordfile.UnusableError](problem)
	return unusable
}
