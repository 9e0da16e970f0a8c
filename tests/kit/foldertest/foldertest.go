// Package foldertest makes folders of policies for tests.
package foldertest

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"weir/policy"
	"weir/policy/file"
)

// Broken is a file that is not valid YAML.
const Broken = "version: 1\nbuckets: {"

// Files has the text of each file of a folder, by the name of its namespace.
type Files map[string]string

// With returns a copy in which one file is replaced or added.
func (f Files) With(namespace, text string) Files {
	edited := maps.Clone(f)
	edited[namespace] = text
	return edited
}

// Without returns a copy that lacks one file.
func (f Files) Without(namespace string) Files {
	edited := maps.Clone(f)
	delete(edited, namespace)
	return edited
}

// Folder returns the files as a folder that is not on a disk.
func (f Files) Folder() file.Folder {
	sources := make(map[string][]byte)
	for namespace, text := range f {
		sources[namespace] = []byte(text)
	}
	return file.NewFolder(sources)
}

// Policy returns the policy of a node that starts with the files. All must be valid, except those that are [Broken].
func (f Files) Policy(t testing.TB) *policy.Policy {
	t.Helper()
	loaded, err := f.Folder().Parse(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, refusal := range loaded.Refused {
		if f[refusal.Namespace] != Broken {
			t.Fatal(refusal.Err)
		}
	}
	return loaded.Policy
}

// Write writes the files into a folder, which it creates if needed, and returns its path. A reader sees no half of a file.
func (f Files) Write(t testing.TB, dir string) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(os.MkdirAll(dir, 0o700))
	draft := filepath.Join(dir, ".draft")
	for namespace, text := range f {
		check(os.WriteFile(draft, []byte(text), 0o600))
		check(os.Rename(draft, filepath.Join(dir, namespace+".yaml")))
	}
	return dir
}
