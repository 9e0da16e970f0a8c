package file

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// These constants bound a directory of domains, because links can make a small directory appear endless.
const (
	maxTreeBytes   = 8 * MaxSource
	maxTreeEntries = 1 << 16
)

// ReadDomains returns the files for [ParseDomains]: all in a directory and below it, or a single
// one. It follows symbolic links and skips names that begin with a dot, so it finds each file of a
// Kubernetes ConfigMap once. The directory may be empty.
func ReadDomains(path string) (map[string][]byte, error) {
	t := tree{root: path, files: map[string][]byte{}}
	if err := t.read(path); err != nil {
		return nil, err
	}
	return t.files, nil
}

// tree collects the files below a directory.
type tree struct {
	root           string
	files          map[string][]byte // files has the content of each file by its path.
	bytes, entries int               // bytes and entries count what has been read so far, against maxTreeBytes and maxTreeEntries.
}

func (t *tree) read(path string) error {
	info, err := os.Stat(path) // Stat fails in a loop of links.
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() { // Reading a pipe could block forever.
		t.files[path], err = Read(path)
		t.bytes += len(t.files[path])
	}
	if t.entries++; t.entries > maxTreeEntries || t.bytes > maxTreeBytes {
		return fmt.Errorf("%s has more than %d files or %d MiB; keep only the files of domains there", t.root, maxTreeEntries, maxTreeBytes>>20)
	}
	if !info.IsDir() {
		return err
	}
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		if err == nil && !strings.HasPrefix(entry.Name(), ".") {
			err = t.read(filepath.Join(path, entry.Name()))
		}
	}
	return err
}

// IsDomain reports whether a file is meant for [ParseDomains] rather than for [Parse].
func IsDomain(source []byte) bool {
	// The usual cases need no parser, which takes seconds for the largest files.
	lines := "\n" + string(source)
	switch {
	case strings.Contains(lines, "\nversion:"):
		return false
	case strings.Contains(lines, "\ndomain:") && !strings.Contains(lines, "version"):
		return true
	// Zero bytes suggest UTF-16, in which these words would not be found.
	case !strings.Contains(lines, "domain") && !strings.Contains(lines, "descriptors") && !strings.Contains(lines, "\x00"):
		return false
	}
	document := new(reader).parseDomain(source)
	if document == nil || document.Content[0].Kind != yaml.MappingNode {
		return false
	}
	names := fieldNames(document.Content[0])
	return !names["version"] && slices.ContainsFunc(domainFields, func(name string) bool { return names[name] })
}

// fieldNames returns the names of a mapping's fields, including those that merge keys add. It visits each node at most once.
func fieldNames(mapping *yaml.Node) map[string]bool {
	names := make(map[string]bool)
	visited := make(map[*yaml.Node]bool)
	for pending := []*yaml.Node{mapping}; len(pending) > 0; pending = pending[1:] {
		n := cmp.Or(pending[0].Alias, pending[0])
		if visited[n] {
			continue
		}
		visited[n] = true
		if n.Kind == yaml.SequenceNode { // A merge key can have a list of mappings.
			pending = append(pending, n.Content...)
			continue
		}
		for field := range slices.Chunk(n.Content, 2) {
			if isMergeKey(field[0]) {
				pending = append(pending, field[1])
			}
			names[field[0].Value] = true
		}
	}
	return names
}
