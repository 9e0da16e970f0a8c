package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"weir/cluster/snapshot"
	"weir/internal/records/recordfile"
	"weir/internal/storage/backupfile"
	"weir/internal/storage/changelog"
)

// Advice about a file begins with the remedy that keeps the data. These last resorts come at its end, and say what moving the
// file loses.
const (
	moveSnapshot = "move the file aside, which loses the counts and blocks that no other node or backup has; the node then saves again"
	moveRecords  = "move the file aside, which loses the overrides that no other node or backup has; the node then saves again"
)

// keepRecent follows the advice to restart a node that has saved nothing since its start. It says how to keep the unsaved
// changes.
const keepRecent = "(to keep the changes since its start, restart one node at a time, " +
	"or on a single node run weir backup before and weir restore afterwards)"

// errBackup replaces the error of a snapshot if a backup is in its place.
var errBackup = errors.New("it is a backup, not a snapshot")

// isBackup reports whether a file begins like the output of weir backup.
func isBackup(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = backupfile.NewReader(f)
	return err == nil || errors.Is(err, backupfile.ErrVersion)
}

const dropCounts = "move the file aside, which loses the counts and blocks that no other node has. " +
	"In an image without a shell, give --snapshot a new file name, which also leaves the overrides behind"

// hashKeyRemedy returns the advice for a snapshot whose keys are hashed with another hash key.
func hashKeyRemedy(cause error) string {
	if errors.Is(cause, changelog.ErrNoSecret) {
		return "To keep its counts, set the hash-key in the --secret-file of all nodes to 32 zeroes. " +
			"But if the cluster already counts under its secret, keep that, and " + dropCounts
	}
	return "To keep its counts, start the node with the --secret-file that it had before. " +
		"If the cluster is meant to have the present hash key, " + dropCounts
}

// lostRecordsRemedy returns the advice for a file of records that is gone. It returns "" if the node has seeds, because other
// nodes usually supply the records.
func (n *Node) lostRecordsRemedy() string {
	if len(n.config.Join) > 0 {
		return ""
	}
	withoutShell := "start once with --join " + n.self.Gossip
	if strings.HasSuffix(n.config.Gossip, ":0") { // The next start will have another gossip address.
		withoutShell = "give --snapshot a new file name, which also leaves the counts behind"
	}
	return "Put the file back. Otherwise create it as an empty file, or in an image without a shell " + withoutShell +
		"; then run weir restore with your last backup"
}

// snapshotRemedy returns the advice for a snapshot that could not be loaded.
func snapshotRemedy(err error) string {
	if changes, ok := errors.AsType[*changelog.LoadError](err); ok {
		move := "move only " + changes.Path + " aside and restart the node, which loses the latest counts unless another node has them"
		return loadRemedy(changes.Cause, move)
	}
	switch {
	case errors.Is(err, errBackup):
		return "Move the file aside, restart the node so that it saves again, and run weir restore with the file"
	case errors.Is(err, snapshot.ErrDamaged):
		return loadRemedy(err, moveSnapshot) +
			". If no other node has them, restart it after that, and run weir restore with your last backup"
	}
	return loadRemedy(err, moveSnapshot)
}

// loadRemedy returns the advice for any file that could not be loaded, unless the secret or a permission is the cause.
func loadRemedy(err error, lastResort string) string {
	_, otherFormat := errors.AsType[changelog.FormatError](err)
	remedy := "Fix the file or the disk, and restart the node"
	switch {
	case otherFormat:
		remedy = "Restart the node with the release that wrote the file"
	case errors.Is(err, snapshot.ErrDamaged): // The node must be stopped first, because a running node may save over the copy.
		remedy = "If you have an intact copy of the snapshot, stop the node, put the copy there and start it"
	case errors.Is(err, recordfile.ErrStale):
		remedy = "If the whole cluster was down since then, touch the file and restart the node"
	}
	return remedy + " " + keepRecent + ". Otherwise " + lastResort
}

// saveRemedy returns the advice for a file that cannot be written. It never advises a restart, which would lose the unsaved data.
func saveRemedy(path string, err error) string {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return ownerRemedy(path)
	case errors.Is(err, fs.ErrNotExist):
		return "Create the folder " + filepath.Dir(path) + " again"
	}
	return "Fix the disk or free some space"
}

// ownerRemedy returns the advice for a lack of permissions. It covers all files of a snapshot, because one run as root can leave
// several of them owned by root.
func ownerRemedy(path string) string {
	return fmt.Sprintf("Make the user %s the owner of all files %s*, and let it read and write them and their folder", userName(), path)
}

// userName returns the name of the user that runs this process, or else its number.
var userName = sync.OnceValue(func() string {
	id := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
})
