package model

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Folder has the policy files of a cluster by the names of their namespaces. The name of default.yaml is empty, and so is that
// of a policy that is a single file.
type Folder map[string]Policy

// Namespaces returns the sorted names of the files, so the default one comes first.
func (f Folder) Namespaces() []string { return slices.Sorted(maps.Keys(f)) }

// With returns a copy of the folder in which one file is replaced.
func (f Folder) With(namespace string, p Policy) Folder {
	edited := maps.Clone(f)
	edited[namespace] = p
	return edited
}

// In returns a file as its requests see it: the buckets that it shares stand among its own.
func (f Folder) In(namespace string) Policy {
	p, defaults := f[namespace], f[""]
	p.Buckets = slices.Clone(p.Buckets)
	for _, name := range p.Shared {
		p.Buckets = append(p.Buckets, *defaults.Bucket(name))
	}
	p.Shared = nil
	return p
}

// Check returns an error if weir must refuse the file of a namespace beside this default.yaml.
func (f Folder) Check(namespace string) error {
	file, exists := f[namespace]
	if !exists || file.IsMalformed {
		return errors.New("the file is missing, or no YAML")
	}
	defaults := f[""]
	for _, name := range file.Shared {
		switch b := defaults.Bucket(name); {
		case b == nil:
			return fmt.Errorf("default.yaml lacks %s", name)
		case b.keyHas("route"):
			return fmt.Errorf("%s would mix the routes of several files", name)
		}
	}
	p := f.In(namespace)
	return p.check()
}

// Reload returns the files that are in force once a node has read the written ones, and the sorted names of those that it
// has refused. The node keeps its last version of each of these. The written folder must have no new namespace.
func (f Folder) Reload(written Folder) (next Folder, refused []string) {
	if written.Check("") == nil {
		if next, refused, ok := f.With("", written[""]).reloadOthers(written); ok {
			return next, refused
		}
	}
	next, refused, _ = f.reloadOthers(written)
	return next, slices.Insert(refused, 0, "")
}

// reloadOthers reloads each file besides default.yaml. It reports false if that leaves a namespace no valid version.
func (f Folder) reloadOthers(written Folder) (next Folder, refused []string, ok bool) {
	next = maps.Clone(f)
	written = written.With("", f[""])
	for _, namespace := range f.Namespaces()[1:] {
		switch {
		case written.Check(namespace) == nil:
			next[namespace] = written[namespace]
		case f.Check(namespace) == nil:
			refused = append(refused, namespace)
		default:
			return nil, nil, false
		}
	}
	return next, refused, true
}
