package file

// This file reads the fields that tie a namespace's file to default.yaml.

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"weir/policy"
)

// ParseAlone is [Parse] for tools that examine one file of a folder. The buckets that it shares come from the default.yaml
// beside it, and become its own.
//
// A file that shares a bucket must also be valid as a namespace. Any other file may be meant as a policy by itself, so it only
// gets a warning if it is invalid as a namespace.
func ParseAlone(path string, source []byte) (*policy.Policy, []Problem, error) {
	if filepath.Base(path) == DefaultFile {
		return Parse(path, source)
	}
	shares := false
	defaults := func() (map[string]*policy.Bucket, error) {
		shares = true
		return bucketsIn(filepath.Join(filepath.Dir(path), DefaultFile))
	}
	p, warnings, err := parseSingle(origin{file: path, defaults: defaults}, source)
	if err != nil {
		return nil, nil, err
	}
	folder, err := loadBesideDefaults(path, source)
	if err != nil {
		return p, warnings, nil
	}
	if folder.Refused == nil {
		if _, isNamespace := namespaceOf(filepath.Base(path)); isNamespace {
			p.OnFull = folder.Policy.OnFull // The setting applies to the whole cluster.
		}
		return p, warnings, nil
	}
	refusal := folder.Refused[0]
	if shares && refusal.Namespace != "" {
		return nil, nil, refusal.Err
	}
	first, _, _ := strings.Cut(refusal.Err.Error(), "\n")
	return p, slices.Insert(warnings, 0, Problem{path, 1, "a node that loads this folder would refuse the file: " + first}), nil
}

// loadBesideDefaults loads the file together with the default.yaml of its folder, as a node would. It fails unless that folder has a
// valid default.yaml.
func loadBesideDefaults(path string, source []byte) (Loaded, error) {
	f := Folder{dir: filepath.Dir(path), files: make(map[string]entry)}
	defaults := entry{path: f.pathOf(policy.DefaultNamespace)}
	defaults.source, defaults.err = Read(defaults.path)
	f.files[policy.DefaultNamespace] = defaults
	if name, ok := namespaceOf(filepath.Base(path)); ok {
		f.files[name] = entry{path: path, source: source}
	} else if looksLikePolicy(filepath.Base(path)) {
		f.misnamed = []string{path}
	}
	return f.Parse(nil, nil)
}

func bucketsIn(path string) (map[string]*policy.Bucket, error) {
	source, err := Read(path)
	if err != nil {
		return nil, err
	}
	r, err := readValid(origin{file: path}, source)
	if err != nil {
		return nil, err
	}
	return r.buckets, nil
}

// sharedBuckets reads the field shared_buckets, which lists buckets of default.yaml. The file's own buckets must be read first.
func (r *reader) sharedBuckets(v *value) {
	items := r.oneOrMore(v, "bucket", "[monthly]")
	if len(items) == 0 {
		return
	}
	defaults := r.bucketsOfDefaults(v)
	for i, item := range items {
		name := item.text
		switch {
		case !item.isScalar():
			r.addWrongValue(item, "the name of a bucket in "+DefaultFile)
		case slices.ContainsFunc(items[:i], func(earlier *value) bool { return earlier.text == name }):
			r.addError(item.line, "%s has %q twice; keep one", v.name, name)
		case name == policy.GlobalBucket:
			r.addError(item.line, "each file has a global bucket of its own; to limit a caller in several, share an ordinary bucket")
		case r.isDeclared(name):
			r.addError(item.line, "the bucket %q is both shared and declared in this file; keep one", name)
		default:
			r.buckets[name] = r.sharedBucket(item, defaults)
		}
		if r.hasTooManyErrors() {
			return
		}
	}
}

// bucketsOfDefaults returns the buckets that the file may share, or nil after an error.
func (r *reader) bucketsOfDefaults(v *value) map[string]*policy.Bucket {
	if r.defaults == nil {
		r.addError(v.line, "%s is only for the files beside %s, and needs --policy to name their folder; "+
			"otherwise declare these buckets here",
			v.name, DefaultFile)
		return nil
	}
	buckets, err := r.defaults()
	if err != nil {
		r.addError(v.line, "%s needs a valid %s beside this file: %v", v.name, DefaultFile, err)
	}
	return buckets
}

// sharedBucket adds a bucket of default.yaml to the policy. It returns nil after an error.
func (r *reader) sharedBucket(item *value, defaults map[string]*policy.Bucket) *policy.Bucket {
	b := defaults[item.text]
	switch {
	case defaults == nil: // bucketsOfDefaults has already added an error.
		return nil
	case b == nil:
		remedy := "declare it there"
		if r.suggestions++; r.suggestions <= maxShown {
			remedy = suggest(item.text, slices.Sorted(maps.Keys(defaults)), remedy)
		}
		r.addError(item.line, "%s has no bucket %q; %s", DefaultFile, item.text, remedy)
		return nil
	case slices.Contains(b.Key, policy.KeyRoute):
		r.addError(item.line, "the bucket %q counts by route, so it would mix the routes of several files; declare it in each of them",
			b.Name)
		return nil
	case r.namespace == "":
		r.policy.Buckets = append(r.policy.Buckets, b)
	default:
		r.policy.Shared = append(r.policy.Shared, b)
	}
	return b
}

// canShare reports whether the file is a namespace's, and default.yaml has a bucket with that name.
func (r *reader) canShare(name string) bool {
	if r.namespace == "" {
		return false
	}
	defaults, _ := r.defaults() // In a folder, default.yaml is known to be valid before the other files are read.
	return defaults[name] != nil
}

// ofCluster guards a setting that applies to the whole cluster. It returns v, except in a namespace's file, where it adds an
// error and returns nil.
func (r *reader) ofCluster(v *value) *value {
	if v != nil && r.namespace != "" {
		r.addError(v.line, "%s applies to the whole cluster; move it to %s", v.name, DefaultFile)
		return nil
	}
	return v
}
