package file

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ReadDomains returns the files for [ParseDomains]: all in a directory and below it, or a single
// one. It follows symbolic links and skips names that begin with a dot, so it finds each file of a
// Kubernetes ConfigMap once. A directory without files is an error, because it would lift all limits.
func ReadDomains(path string) (map[string][]byte, error) {
	files := map[string][]byte{}
	if err := readTree(path, files); err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s has no files; add one with a domain and its descriptors", path)
	}
	return files, nil
}

func readTree(path string, files map[string][]byte) error {
	info, err := os.Stat(path) // fails in a loop of links
	switch {
	case err != nil:
		return err
	case info.Mode().IsRegular():
		files[path], err = os.ReadFile(path)
		return err
	case !info.IsDir():
		return nil // reading a pipe could block forever
	}
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		if err == nil && !strings.HasPrefix(entry.Name(), ".") {
			err = readTree(filepath.Join(path, entry.Name()), files)
		}
	}
	return err
}

// IsDomain reports whether a file is meant for [ParseDomains] rather than for [Parse].
func IsDomain(source []byte) bool {
	root := new(reader).domainDocument(source)
	has := func(name string) bool {
		return slices.ContainsFunc(root.values, func(v *value) bool { return v.key == name })
	}
	return root != nil && !has("version") && slices.ContainsFunc(domainFields, has)
}
