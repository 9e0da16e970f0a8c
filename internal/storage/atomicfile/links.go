package atomicfile

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
)

// FollowLinks returns the file to which a path leads through symbolic links, even if that file does not exist yet. Replace that
// file rather than the path, or a link would be lost.
func FollowLinks(path string) (string, error) {
	const maxLinks = 40
	for range maxLinks {
		dir, name := filepath.Split(path)
		dir, err := filepath.EvalSymlinks(cmp.Or(dir, "."))
		if err != nil {
			return "", err
		}
		target, err := os.Readlink(path)
		if err != nil { // The path is no link.
			return filepath.Join(dir, name), nil
		}
		path = target
		if !filepath.IsAbs(target) {
			path = filepath.Join(dir, target)
		}
	}
	return "", errors.New("too many links")
}
