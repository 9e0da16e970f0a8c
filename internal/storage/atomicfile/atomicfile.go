// Package atomicfile replaces files so that a crash or a loss of power leaves either the old one or the whole new one.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
)

// Replace has write fill path.tmp, which only the owner can read, and then calls [Commit] on it. Two calls for one path must not
// overlap.
func Replace(path string, write func(*os.File) error) (replaced bool, err error) {
	return ReplaceWithSync(path, write, (*os.File).Sync)
}

// ReplaceWithSync is Replace for callers that have their own way to sync a file.
func ReplaceWithSync(path string, write, sync func(*os.File) error) (replaced bool, err error) {
	temporary := path + ".tmp"
	_ = os.Remove(temporary) // A killed process may have left it.
	f, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return false, err
	}
	if err := write(f); err != nil {
		return false, errors.Join(err, f.Close(), os.Remove(temporary))
	}
	return commit(f, path, sync)
}

// Commit syncs and closes a temporary file, and renames it to a path in the same directory. If that fails, it removes the file.
// If replaced is true and there is an error too, the directory could not be synced, and a loss of power may bring the old file
// back.
func Commit(f *os.File, path string) (replaced bool, err error) {
	return commit(f, path, (*os.File).Sync)
}

func commit(f *os.File, path string, sync func(*os.File) error) (replaced bool, err error) {
	err = errors.Join(sync(f), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return false, errors.Join(err, os.Remove(f.Name()))
	}
	return true, SyncDirectory(path)
}

// SyncDirectory waits until the disk has the directory entry of a file.
func SyncDirectory(of string) error {
	d, err := os.Open(filepath.Dir(of))
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
