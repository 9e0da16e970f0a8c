package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/gofrs/flock"

	"weir/internal/storage/atomicfile"
)

// followSnapshotLink replaces a symbolic link in the configuration by its target, so that all files lie there. It returns
// the link, or "" if the snapshot is none.
func (n *Node) followSnapshotLink() (link string, err error) {
	link = n.config.Snapshot
	target, notLink := os.Readlink(link)
	if notLink != nil {
		return "", nil
	}
	if n.config.Snapshot, err = atomicfile.FollowLinks(link); err != nil {
		return "", fmt.Errorf("cannot follow the link from %s to %s: %w", link, target, err)
	}
	return link, nil
}

// lockSnapshot keeps other nodes from using the files of a snapshot.
func lockSnapshot(path string) (*flock.Flock, error) {
	lock := flock.New(path+".lock", flock.SetPermissions(0o600))
	switch locked, err := lock.TryLock(); {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w. %s", err, ownerRemedy(path))
	case err != nil:
		return nil, err
	case !locked:
		return nil, fmt.Errorf("%s is in use by another node; give each node its own file", path)
	}
	return lock, nil
}
