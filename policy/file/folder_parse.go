package file

// This file turns the files of a folder into one policy. One team's mistake must not block the edits of the others, so each
// file is accepted or refused by itself.

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/fair"
	"weir/policy"
)

// Loaded is the policy of a folder, with the problems of its files.
type Loaded struct {
	Policy   *policy.Policy
	Warnings []Problem
	Refused  Refusals // Refused is nil if all files are in force.
}

// A Check returns an error if a node must refuse a file that is valid in itself. It gets the file's content before [policy.New],
// so only the exported fields are set. A nil Check accepts all files.
type Check func(*policy.Policy) error

// LoadPath is [Load] for a starting node, whose path may be a folder. check applies only to the files of a folder.
func LoadPath(path string, check Check) (loaded Loaded, err error) {
	if !IsFolder(path) {
		loaded.Policy, loaded.Warnings, err = Load(path)
		return loaded, err
	}
	f, err := ReadFolder(path)
	if err != nil {
		return Loaded{}, err
	}
	return f.Parse(nil, check)
}

// IdleAfter is how long a namespace must have had no call to count as idle.
const IdleAfter = time.Minute

// WithIdle returns the folder for a running node, which knows its idle namespaces. If the file of such a namespace is gone, and
// its last version is invalid under default.yaml, [Folder.Parse] drops the namespace instead of refusing default.yaml.
func (f Folder) WithIdle(isIdle func(namespace string) bool) Folder {
	f.isIdle = isIdle
	return f
}

func (f Folder) mayDrop(namespace string) bool {
	return f.isGone(namespace) && f.isIdle != nil && f.isIdle(namespace)
}

// Parse returns one policy for all files. inForce is the policy that it will replace, or nil at a start.
//
// If a file is invalid or gone, the policy keeps that file's version from inForce. Without such a version, the namespace is
// unavailable. Parse fails only if there is no valid version of default.yaml.
func (f Folder) Parse(inForce *policy.Policy, check Check) (Loaded, error) {
	parser := folderParser{Folder: f, check: check, lastVersions: sourcesOf(inForce)}
	parser.refuseLargest()
	loaded, err := parser.parseWith(f.entry(policy.DefaultNamespace))
	if err == nil || inForce == nil {
		return loaded, err
	}
	loaded, lastErr := parser.parseWith(parser.lastVersion(policy.DefaultNamespace))
	if lastErr != nil {
		return Loaded{}, err
	}
	outcome := defaultsKept
	if breaks, isValidAlone := err.(breaksNamespace); isValidAlone {
		outcome = breaks.outcome
	}
	loaded.Refused = slices.Insert(loaded.Refused, 0, Refusal{policy.DefaultNamespace, err, outcome})
	return loaded, nil
}

// sourcesOf returns the valid files of a policy, which may be nil, by the names of their namespaces.
func sourcesOf(p *policy.Policy) map[string][]byte {
	sources := make(map[string][]byte)
	if p == nil {
		return sources
	}
	for ns := range p.Namespaces() {
		if !ns.Unavailable {
			sources[cmp.Or(ns.Name, policy.DefaultNamespace)] = ns.Source()
		}
	}
	return sources
}

// entry returns the file of a namespace, with an error if the folder lacks it.
func (f Folder) entry(namespace string) entry {
	if e, ok := f.files[namespace]; ok {
		return e
	}
	path := f.pathOf(namespace)
	if namespace == policy.DefaultNamespace {
		return entry{path: path, err: fmt.Errorf("%s is missing; a folder of policies needs it, even if it only says version: 1", path)}
	}
	return entry{path: path, err: fmt.Errorf("%s is gone", path)}
}

func (f Folder) isGone(namespace string) bool {
	_, exists := f.files[namespace]
	return !exists
}

// ParseEdit returns the policy in force with the file of one namespace replaced or added, and the warnings about that file and
// about those that it displaces. It fails if a node would refuse the edit. The name of the file appears in messages only.
func ParseEdit(inForce *policy.Policy, namespace, file string, source []byte, check Check) (*policy.Policy, []Problem, error) {
	f := NewFolder(nil)
	for ns := range inForce.Namespaces() {
		name := cmp.Or(ns.Name, policy.DefaultNamespace)
		f.files[name] = entry{path: f.pathOf(name), source: ns.Source()}
	}
	namespace = cmp.Or(namespace, policy.DefaultNamespace)
	f.files[namespace] = entry{path: file, source: source}
	loaded, err := f.Parse(inForce, check)
	if err != nil {
		return nil, nil, err
	}
	if i := slices.IndexFunc(loaded.Refused, func(r Refusal) bool { return r.Namespace == namespace }); i >= 0 {
		return nil, nil, loaded.Refused[i].Err
	}
	warnings := slices.DeleteFunc(loaded.Warnings, func(w Problem) bool { return w.File != file })
	return loaded.Policy, append(warnings, loaded.Refused.Displaced()...), nil
}

// folderParser parses the files of a folder.
type folderParser struct {
	Folder
	check Check // check lets the node refuse a file that is valid in itself. It may be nil.
	// lastVersions has the files that are in force, by the names of their namespaces. Each stays in force if its new version is
	// invalid or gone.
	lastVersions map[string][]byte
	// pacer lets decisions go ahead while hundreds of files are parsed.
	pacer fair.Pacer
}

func (p *folderParser) lastVersion(namespace string) entry {
	return entry{path: p.entry(namespace).path, source: p.lastVersions[namespace]}
}

// breaksNamespace is the error of a default.yaml that is valid by itself, but would leave a namespace that is in force without
// a valid version of its file.
type breaksNamespace struct {
	error
	outcome outcome // outcome says in the message what the node does instead. It is empty if the namespace's file is gone.
	removed string  // removed is the name of the namespace if its file is gone.
}

// breaks returns the error of a default.yaml under which the last version of a namespace's file is invalid. cause is that file's
// error.
func (p *folderParser) breaks(defaults entry, namespace string, cause error) breaksNamespace {
	problem := defaults.path + " would break the namespace " + namespace
	if p.isGone(namespace) {
		problem += ", whose file is gone; the node drops that namespace once it has had no call for a minute"
		return breaksNamespace{error: errors.New(problem), removed: namespace}
	}
	first, _, _ := strings.Cut(cause.Error(), "\n")
	return breaksNamespace{error: errors.New(problem + ", so edit that first: " + first), outcome: kept}
}

// parseWith parses all files with one version of default.yaml. It fails if that is invalid, or if a namespace that is in
// force would have no valid version any more, and may not be dropped.
func (p *folderParser) parseWith(defaults entry) (Loaded, error) {
	base, err := p.read(origin{file: defaults.path}, defaults)
	if err != nil {
		return Loaded{}, err
	}
	loaded := Loaded{Warnings: base.warnings}
	var others []policy.File
	for _, name := range p.namespaces() {
		p.pacer.Rest()
		file, err := p.choose(name, base, &loaded)
		switch {
		case err == nil:
			others = append(others, file)
		case !p.mayDrop(name):
			return Loaded{}, p.breaks(defaults, name, err)
		}
	}
	loaded.Policy = policy.Join(policy.File{Content: base.policy, Source: defaults.source}, others...)
	p.noteUnread(&loaded)
	return loaded, nil
}

// namespaces returns the sorted names of the namespaces besides the default one. They include every namespace that the running
// node has served, even if its file is gone.
func (p *folderParser) namespaces() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(p.files)), maps.Keys(p.lastVersions))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == policy.DefaultNamespace })
}

// choose returns the version of a namespace's file that will be in force, and adds its warnings or its refusal to loaded. It
// fails if even the version in force is invalid under this default.yaml.
func (p *folderParser) choose(namespace string, defaults *reader, loaded *Loaded) (policy.File, error) {
	present := p.entry(namespace)
	r, problem := p.readNamespace(namespace, present, defaults)
	if problem == nil {
		loaded.Warnings = append(loaded.Warnings, firstWarnings(r.warnings)...)
		return policy.File{Content: r.policy, Source: present.source}, nil
	}
	if _, isInForce := p.lastVersions[namespace]; !isInForce {
		loaded.Refused = append(loaded.Refused, Refusal{namespace, problem, unavailable})
		return policy.File{Content: policy.Policy{Name: namespace, Unavailable: true}, Source: present.source}, nil
	}
	last := p.lastVersion(namespace)
	r, err := p.readNamespace(namespace, last, defaults)
	if err != nil {
		return policy.File{}, err
	}
	outcome := kept
	if p.isGone(namespace) {
		outcome = keptUntilRestart
	}
	loaded.Refused = append(loaded.Refused, Refusal{namespace, problem, outcome})
	return policy.File{Content: r.policy, Source: last.source, IsGone: p.isGone(namespace)}, nil
}

// readNamespace reads one version of a namespace's file.
func (p *folderParser) readNamespace(namespace string, e entry, defaults *reader) (*reader, error) {
	if taken := defaults.nameBelow(namespace); taken != "" {
		return nil, fmt.Errorf("%s: operators would take %q of %s for a limit of this file; rename that, or this file",
			e.path, taken, DefaultFile)
	}
	shareable := func() (map[string]*policy.Bucket, error) { return defaults.buckets, nil }
	r, err := p.read(origin{file: e.path, namespace: namespace, defaults: shareable}, e)
	if list, isList := err.(Errors); isList {
		return nil, errors.New(list.Error()) // The message shows only the first errors, and each file may have thousands.
	}
	return r, err
}

// maxFileWarnings is how many warnings of one namespace's file a folder keeps.
const maxFileWarnings = 100

// firstWarnings returns the first warnings of a file, and one that counts the others.
func firstWarnings(all []Problem) []Problem {
	if len(all) <= maxFileWarnings {
		return all
	}
	rest := all[maxFileWarnings]
	rest.Text = fmt.Sprintf("and %d more from here on, which weir policy check lists for this file alone", len(all)-maxFileWarnings)
	return append(all[:maxFileWarnings], rest)
}

// read reads one file, and returns its reader if the file is valid and the node accepts it.
func (p *folderParser) read(from origin, e entry) (*reader, error) {
	if e.err != nil {
		return nil, e.err
	}
	r, err := readValid(from, e.source)
	if err != nil && IsDomain(e.source) {
		return nil, fmt.Errorf("%s is a file for --envoy-config; move it to a folder of its own", e.path)
	}
	if err != nil || p.check == nil {
		return r, err
	}
	if err := p.check(&r.policy); err != nil {
		return nil, fmt.Errorf("%s: %w", e.path, err)
	}
	return r, nil
}

// nameBelow returns the name of a bucket or rule that could be mistaken for a name of the namespace, such as shop/user, or "".
func (r *reader) nameBelow(namespace string) string {
	prefix := policy.Qualify(namespace, "")
	for _, b := range r.policy.Buckets {
		if strings.HasPrefix(b.Name, prefix) {
			return b.Name
		}
	}
	for _, o := range r.policy.Operations {
		if o.Name == namespace {
			return o.Rules[0].Label
		}
	}
	return ""
}
