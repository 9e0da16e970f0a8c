package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"weir/internal/records"
	"weir/internal/storage/changelog"
)

// recordsMark ends the note of a snapshot if the file of records has some. It is shorter than a record of
// [policy.Policy.EncodeWindows], so release 0.21 ignores it, and no such record ends with its last byte.
const recordsMark = "records\xff"

func markRecords(note string, hasRecords bool) string {
	if hasRecords {
		return note + recordsMark
	}
	return note
}

// hasSavedRecords reports whether the file of records has some that the next start can load.
func (n *Node) hasSavedRecords() bool {
	set := n.cluster.Records()
	if !slices.ContainsFunc(records.Tables(), func(t records.Table) bool { return set.Size(t).Records > 0 }) {
		return false
	}
	_, unusable := n.describeRecordsFile()
	return !unusable && sizeOf(n.recordsPath()) > 0
}

// checkLoaded returns an error if the node would serve without data that the operator can still bring back. loadErr is
// that of its snapshot.
func (n *Node) checkLoaded(loadErr error, hadRecords bool) error {
	if mark, ok := errors.AsType[changelog.HashKeyError](loadErr); ok {
		return fmt.Errorf("cannot use %s, because %w. %s", n.config.Snapshot, mark, hashKeyRemedy(mark))
	}
	if !hadRecords || !n.lacksRecordsFile() {
		return nil
	}
	if len(n.config.Join) > 0 {
		n.log.Warn("the file of records is gone, so this node has only the overrides that other nodes send", "file", n.recordsPath(),
			"hint", "if no other node has them, run weir restore with your last backup")
		return nil
	}
	return fmt.Errorf("%s is gone, which had the overrides, reported customers and history. %s", n.recordsPath(), n.lostRecordsRemedy())
}

// lacksRecordsFile is false if the file was put aside because of damage, which is a fault of its own.
func (n *Node) lacksRecordsFile() bool {
	_, err := os.Stat(n.recordsPath())
	return errors.Is(err, fs.ErrNotExist) && !n.hasDamagedCopy()
}

const dropCounts = "move the file aside, which loses the counts and blocks that no other node has. " +
	"In an image without a shell, give --snapshot a new file name, which also leaves the overrides behind"

func hashKeyRemedy(cause error) string {
	if errors.Is(cause, changelog.ErrNoSecret) {
		return "To keep its counts, set the hash-key in the --secret-file of all nodes to 32 zeroes. " +
			"But if the cluster already counts under its secret, keep that, and " + dropCounts
	}
	return "To keep its counts, start the node with the --secret-file that it had before. " +
		"If the cluster is meant to have the present hash key, " + dropCounts
}

func (n *Node) lostRecordsRemedy() string {
	withoutShell := "start once with --join " + n.self.Gossip
	if strings.HasSuffix(n.config.Gossip, ":0") { // the next start has another address
		withoutShell = "give --snapshot a new file name, which also leaves the counts behind"
	}
	return "Put the file back. Otherwise create it as an empty file, or in an image without a shell " + withoutShell +
		"; then run weir restore with your last backup"
}
