package model

import (
	"slices"
	"strings"
)

// Joined is a folder as operators see it, with names such as shop/user. The model counts under these names.
type Joined struct {
	Files   Folder
	Buckets []Bucket // those of all files, each once
	Routes  []Route  // those of all files

	// views has the routes, the mode and the usable buckets of each namespace, under the operators' names.
	views map[string]*Policy
}

// Join returns the operators' view of files that all pass [Folder.Check].
func (f Folder) Join() *Joined {
	j := &Joined{Files: f, views: make(map[string]*Policy)}
	for _, namespace := range f.Namespaces() {
		view := f.In(namespace)
		for i := range view.Buckets {
			b := &view.Buckets[i]
			if !slices.Contains(f[namespace].Shared, b.Name) {
				b.Namespace = namespace
			}
			b.Name = f.Qualify(namespace, b.Name)
			b.flagsOfFile = f[b.Namespace].flagsNamed()
			b.hasSiblingFiles = len(f) > 1
			if b.Namespace == namespace {
				j.Buckets = append(j.Buckets, *b)
			}
		}
		view.Routes = nil
		for _, r := range f[namespace].Routes {
			view.Routes = append(view.Routes, Route{
				Namespace: namespace, Name: r.Name, Buckets: f.qualifyAll(namespace, r.Buckets), Costs: f.qualifyKeys(namespace, r.Costs),
			})
		}
		j.Routes = append(j.Routes, view.Routes...)
		j.views[namespace] = &view
	}
	return j
}

// Bucket returns the bucket that operators know by that name, or nil.
func (j *Joined) Bucket(name string) *Bucket { return bucketNamed(j.Buckets, name) }

// BucketsOf returns the buckets of a request, in the order in which it counts. It returns none if the request names a
// namespace or a bucket that it cannot have.
func (j *Joined) BucketsOf(r Request) []*Bucket {
	r = j.Files.qualifyRequest(r)
	if j.unknownField(&r) != "" {
		return nil
	}
	return j.bucketsOf(&r)
}

// bucketsOf is BucketsOf for a valid request that has the operators' names.
func (j *Joined) bucketsOf(r *Request) []*Bucket {
	buckets := j.views[r.Namespace].bucketsOfRequest(r)
	for i, b := range buckets {
		buckets[i] = j.Bucket(b.Name) // only that one follows the edits of its calendar
	}
	return buckets
}

// unknownField returns the field in which a request names a namespace or a bucket that it cannot have, or "". The request
// has the operators' names.
func (j *Joined) unknownField(r *Request) string {
	view := j.views[r.Namespace]
	switch {
	case view == nil:
		return "namespace"
	case r.Namespace == "" && r.Route != "" && len(view.Routes) == 0: // the application has forgotten its prefix
		return "namespace"
	case slices.ContainsFunc(r.Buckets, func(name string) bool { return view.Bucket(name) == nil }):
		return "buckets"
	}
	return ""
}

// Qualify returns the name by which operators know a bucket of a namespace's requests. A shared one has one name everywhere.
func (f Folder) Qualify(namespace, name string) string {
	if namespace == "" || slices.Contains(f[namespace].Shared, name) {
		return name
	}
	return namespace + "/" + name
}

func (f Folder) qualifyAll(namespace string, names []string) (qualified []string) {
	for _, name := range names {
		qualified = append(qualified, f.Qualify(namespace, name))
	}
	return qualified
}

func (f Folder) qualifyKeys(namespace string, amounts map[string]int64) map[string]int64 {
	qualified := make(map[string]int64)
	for name, amount := range amounts {
		qualified[f.Qualify(namespace, name)] = amount
	}
	return qualified
}

func (f Folder) qualifyRequest(r Request) Request {
	r.Buckets = f.qualifyAll(r.Namespace, r.Buckets)
	r.Undo = f.qualifyAll(r.Namespace, r.Undo)
	r.Limits = f.qualifyKeys(r.Namespace, r.Limits)
	return r
}

// LocalName returns the name that a bucket has in its file, and in requests and answers.
func (b *Bucket) LocalName() string { return localName(b.Namespace, b.Name) }

func localName(namespace, qualified string) string {
	return strings.TrimPrefix(qualified, namespace+"/")
}

// IsGlobal reports whether the bucket is the global one of its file.
func (b *Bucket) IsGlobal() bool { return b.LocalName() == Global }

// flagsNamed returns the flags for which the buckets of a file have a plan.
func (p Policy) flagsNamed() (flags []string) {
	for _, b := range p.Buckets {
		for _, plan := range b.Plans {
			flags = append(flags, plan.Flag)
		}
	}
	return flags
}

// takesPlanOf reports whether an override sets the plan in the bucket. One of several files skips a plan with flags if it names
// none of them.
func (b *Bucket) takesPlanOf(o Override) bool {
	isNamed := slices.ContainsFunc(o.Flags, func(flag string) bool { return slices.Contains(b.flagsOfFile, flag) })
	skips := b.hasSiblingFiles && len(o.Flags) > 0 && !isNamed
	return o.Flags != nil && !skips
}
