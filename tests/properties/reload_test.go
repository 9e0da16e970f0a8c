package properties

import (
	"cmp"
	"slices"

	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/foldertest"
	"weir/tests/kit/model"
)

// version is what a node makes of the files that their authors have written.
type version struct {
	written model.Folder
	// inForce and loaded are the policy of the model and that of the product. They have the last version of a refused file.
	inForce *model.Joined
	loaded  *policy.Policy
}

// parse returns nil if weir refuses a single file, or any file at the start. The model must agree on each file.
func (s *schedule) parse(written model.Folder) *version {
	switch {
	case s.policy == nil && len(written) > 1:
		return s.parseAtStart(written)
	case s.policy != nil && s.hasNamespaces():
		return s.parseAtReload(written)
	}
	loaded, _, err := file.Parse("policy.yaml", []byte(fileOf(written[""])))
	s.compareRefusal(written, "", err)
	if err != nil {
		return nil
	}
	return &version{written, written.Join(), loaded}
}

func (s *schedule) hasNamespaces() bool { return len(s.policy.Files) > 1 }

// compareRefusal fails unless weir and the model both accept a file, or both refuse it. The error must name a remedy.
func (s *schedule) compareRefusal(written model.Folder, namespace string, err error) {
	if want := written.Check(namespace); (err == nil) != (want == nil) {
		s.t.Fatalf("%s\nlimiter: %v\nmodel:   %v", textOf(written), err, want)
	}
	if err != nil && !namesRemedy(err) {
		s.t.Fatalf("%s\nthe error names no remedy: %v", textOf(written), err)
	}
}

func (s *schedule) parseAtStart(written model.Folder) *version {
	loaded, err := filesOf(written).Folder().Parse(nil, nil)
	s.compareRefusal(written, "", err)
	if err != nil {
		return nil
	}
	errs := make(map[string]error)
	for _, refusal := range loaded.Refused {
		errs[refusal.Namespace] = refusal.Err
	}
	for _, namespace := range written.Namespaces()[1:] {
		s.compareRefusal(written, namespace, errs[namespace])
	}
	if loaded.Refused != nil {
		return nil
	}
	return &version{written, written.Join(), loaded.Policy}
}

// parseAtReload compares which files a running node refuses, and which versions are then in force.
func (s *schedule) parseAtReload(written model.Folder) *version {
	loaded, err := filesOf(written).Folder().Parse(s.product.policy(), nil)
	s.product.must(err)
	var got, want struct {
		Refused []string
		InForce foldertest.Files
	}
	for _, refusal := range loaded.Refused {
		got.Refused = append(got.Refused, refusal.Namespace)
	}
	got.InForce = make(foldertest.Files)
	for ns := range loaded.Policy.Namespaces() {
		got.InForce[fileName(ns.Name)] = string(ns.Source())
	}
	next, refused := s.policy.Files.Reload(written)
	for _, namespace := range refused {
		want.Refused = append(want.Refused, fileName(namespace))
	}
	want.InForce = filesOf(next)
	s.same("the reload of"+changesOf(s.written, written)+"\n", got, want)
	return &version{written, next.Join(), loaded.Policy}
}

// fileName returns the name of a namespace's file without .yaml.
func fileName(namespace string) string { return cmp.Or(namespace, "default") }

// editPolicy changes one thing in one file, or goes back to an earlier policy. In a folder it also makes mistakes, which stay
// until the next edit of their file.
func (s *schedule) editPolicy() {
	namespace := s.anyNamespace(s.policy.Files)
	written := s.written.With(namespace, s.edit(s.policy.Files[namespace]))
	switch {
	case len(s.history) > 0 && s.oneIn(4):
		written = s.history[len(s.history)-1].Files
	case s.hasNamespaces() && s.oneIn(4):
		written = s.mistake(s.policy.Files, s.written)
	}
	next := s.parse(written)
	if next == nil || s.model.MayRefill(next.inForce) {
		return
	}
	s.letNamesSettle()
	s.load(next)
}

func (s *schedule) load(next *version) {
	s.note("edit the policy:%s", changesOf(s.written, next.written))
	s.product.load(next.loaded)
	s.model.Load(next.inForce.Files)
	s.history = append(s.history, s.policy)
	s.written = next.written
	s.policy = next.inForce
	s.taken = nil // their buckets may be gone
}

// changesOf returns the changed lines of each file.
func changesOf(before, after model.Folder) (diff string) {
	had, has := filesOf(before), filesOf(after)
	for _, name := range slices.Concat([]string{fileName("")}, applications) {
		if lines := changedLines(had[name], has[name]); lines != "" {
			diff += "\n# " + name + ".yaml" + lines
		}
	}
	return diff
}
