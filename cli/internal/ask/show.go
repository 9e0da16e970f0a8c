package ask

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"slices"

	"weir/policy"
	"weir/policy/file"
)

// Show prints one file of a policy.
type Show struct {
	Policy    string `help:"Policy file, or a folder of them; the built-in policy if not given." placeholder:"FILE"`
	Namespace string `help:"Print the file of this namespace. Without --policy, a running node supplies it." env:"-" placeholder:"NAME"`
	AdminPort

	// AsksNode is true if the arguments have --admin. WEIR_ADMIN does not count, because it is set on the machine of every node.
	AsksNode bool `kong:"-"`
}

// Help implements kong.HelpProvider.
func (*Show) Help() string {
	return `Without flags it prints the built-in policy, which has the limits of a chat API. To write your own, start from weir policy init. Of a folder it prints default.yaml, unless --namespace names another file.

Examples:

	# Print a policy file as a node reads it
	weir policy show --policy limits.yaml

	# Print the version of shop.yaml that a node has in force
	weir policy show --namespace shop

Notes:

It asks a running node if you give --admin, or --namespace without --policy. A node keeps the last good version of a file that is broken or gone, so this can bring that version back.`
}

// Run prints the file. If the policy has several files and the operator has chosen none, stderr gets the names of the others.
func (s *Show) Run(stdout, stderr io.Writer) (good bool, err error) {
	if err := validateNamespace(s.Namespace); err != nil {
		return false, err
	}
	read := s.readFromDisk
	needsNode := s.Namespace != "" && s.Policy == ""
	if s.AsksNode || needsNode {
		read = s.readFromNode
	}
	source, others, err := read()
	if err != nil {
		return false, err
	}
	if s.Namespace == "" && len(others) > 0 {
		fmt.Fprintf(stderr, "weir: this is %s; --namespace prints the others: %s\n", file.DefaultFile, enumerate(others))
	}
	_, err = stdout.Write(source)
	return true, err
}

// readFromNode returns the version in force, and the namespaces besides the default one.
func (s *Show) readFromNode() (source []byte, others []string, err error) {
	if others, err = s.namespaces(); err != nil { // this also shows that a node answers
		return nil, nil, err
	}
	if err := s.requireKnownNamespace(others); err != nil {
		return nil, nil, err
	}
	source, err = s.send(s.Admin, "/v1/policy?"+url.Values{"namespace": {s.Namespace}}.Encode(), nil, "admin")
	return source, others, err
}

// readFromDisk returns the file that a node with the same --policy loads, and the namespaces besides the default one.
func (s *Show) readFromDisk() (source []byte, others []string, err error) {
	loaded, err := file.LoadPath(s.Policy, nil)
	if err != nil {
		return nil, nil, err
	}
	for ns := range loaded.Policy.Namespaces() {
		if ns.Name != "" {
			others = append(others, ns.Name)
		}
	}
	if err := s.requireKnownNamespace(others); err != nil {
		return nil, nil, err
	}
	chosen := cmp.Or(s.Namespace, policy.DefaultNamespace)
	if i := slices.IndexFunc(loaded.Refused, func(r file.Refusal) bool { return r.Namespace == chosen }); i >= 0 {
		return nil, nil, loaded.Refused[i].Err
	}
	ns, err := loaded.Policy.In(chosen)
	if err != nil {
		return nil, nil, err
	}
	return ns.Source(), others, nil
}

// requireKnownNamespace returns an error if --namespace is neither the default one nor one of the others.
func (s *Show) requireKnownNamespace(others []string) error {
	known := append([]string{policy.DefaultNamespace}, others...)
	if s.Namespace == "" || slices.Contains(known, s.Namespace) {
		return nil
	}
	return fmt.Errorf("--namespace: unknown namespace %q; the policy has only %s", s.Namespace, listNamespaces(known))
}
