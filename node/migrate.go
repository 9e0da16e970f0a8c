package node

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"weir/internal/records/recordfile"
	"weir/internal/storage/atomicfile"
	"weir/internal/storage/statefiles"
)

// moveSideFiles migrates the files of a snapshot whose path is a symbolic link. Releases up to 0.9 kept the change log and the
// records beside the link, and they now belong beside its target. moveSideFiles does nothing if the path is no link. After a
// crash, the next start completes the move.
func (s *storage) moveSideFiles(configured statefiles.Paths, now func() time.Time) error {
	if configured == s.paths {
		return nil
	}
	if isOtherFile(configured.Lock, s.paths.Lock) {
		lock, err := lockFiles(configured)
		if err != nil {
			return err
		}
		defer lock.Close()
		defer os.Remove(lock.Path())
	}
	for _, move := range [][2]string{
		{configured.Changes, s.paths.Changes},
		{configured.Records, s.paths.Records},
		{configured.DamagedChanges, s.paths.DamagedChanges}, // A merge can add a damaged copy, so these come last.
		{configured.DamagedRecords, s.paths.DamagedRecords},
	} {
		from, to := move[0], move[1]
		if !isOtherFile(from, to) {
			continue
		}
		var err error
		switch {
		case to == s.paths.Records && !modified(to).IsZero():
			err = recordfile.Merge(to, from, now)
		case modified(to).After(modified(from)):
			continue // Two change logs cannot be merged, and only the later one can continue the snapshot.
		default:
			err = copyFile(to, from)
		}
		if err != nil {
			return fmt.Errorf("cannot move %s to %s: %w", from, to, err)
		}
		_ = os.Remove(from) // If this fails in a read-only directory, the next start finds nothing new in the file.
		s.log.Info("moved a file to the target of the snapshot's link", "from", from, "to", to)
	}
	return nil
}

// isOtherFile reports whether there is a file at path, and target is not that same file.
func isOtherFile(path, target string) bool {
	file, err := os.Stat(path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	other, err := os.Stat(target)
	return err != nil || !os.SameFile(file, other)
}

// modified returns when a file was last written, or zero if there is none.
func modified(path string) time.Time {
	file, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return file.ModTime()
}

// copyFile replaces a file with a copy of another, including its modification time. The two may be on different file systems.
func copyFile(to, from string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	_, err = atomicfile.Replace(to, func(f *os.File) error {
		if _, err := io.Copy(f, source); err != nil {
			return err
		}
		_ = os.Chtimes(f.Name(), time.Time{}, modified(from)) // Some volumes do not allow this.
		return nil
	})
	return err
}
