// Package statefiles names the files in which a node keeps its state. All names derive from that of the snapshot, which
// the manual calls FILE.
package statefiles

import "weir/internal/storage/changelog"

// Paths has the path of each file of one node. All are empty if the node has no snapshot.
type Paths struct {
	// Snapshot has all counts and blocks, and the policy's former windows and calendars.
	Snapshot string
	// Changes has the changes since the snapshot began, and the names of the members.
	Changes string
	// Records has the overrides, the names of reported customers, and the history. The first record creates it.
	Records string
	// Sketch has the approximate counts of keys for which the node had no capacity. It exists only while there are any.
	Sketch string
	// Notices has the notices that the node could neither deliver nor hand over when it last stopped.
	Notices string

	// DamagedChanges, DamagedRecords and DamagedNotices are copies of files that a node could not load whole. The operator
	// deletes them.
	DamagedChanges, DamagedRecords, DamagedNotices string

	// Lock keeps a second node from using the same files. The snapshot itself cannot be locked, because each save replaces it.
	Lock string
}

// Beside returns the paths that belong to a snapshot.
func Beside(snapshot string) Paths {
	if snapshot == "" {
		return Paths{}
	}
	return Paths{
		Snapshot:       snapshot,
		Changes:        snapshot + ".changes",
		Records:        snapshot + ".records",
		Sketch:         snapshot + ".estimates",
		Notices:        snapshot + ".notices",
		DamagedChanges: snapshot + ".changes" + changelog.DamagedSuffix,
		DamagedRecords: snapshot + ".records" + changelog.DamagedSuffix,
		DamagedNotices: snapshot + ".notices" + changelog.DamagedSuffix,
		Lock:           snapshot + ".lock",
	}
}
