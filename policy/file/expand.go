package file

import (
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

// These bounds apply to a file after its aliases are expanded.
const (
	maxValues  = 1 << 20
	valueBytes = 16 // Each valueBytes of text count as one more value.
	maxDepth   = 256

	tooManyValues = "the file has too many values, alone or with the others of its directory; shorten it, or use fewer aliases"
	tooDeep       = "lists and mappings are nested too deeply; check the brackets and the indentation"
)

// expander converts nodes to values, and replaces aliases and merge keys by copies.
type expander struct {
	*reader // reader collects the errors, and tracks the bounds on the file's size.
	// isPolicy is true for a policy, and false for the file of a domain, whose scalars follow YAML 1.1 as in envoyproxy/ratelimit.
	isPolicy bool
	// open has the parents of the current node, to bound the depth and to detect an anchor that contains itself.
	open    []*yaml.Node
	stopped bool // stopped is true once a bound is exceeded or an anchor contains itself. No further node is expanded then.
}

// expandPolicy returns the value of a policy's document. It returns nil after an error, or if the document is nil.
func (r *reader) expandPolicy(document *yaml.Node) *value {
	if document == nil {
		return nil
	}
	return (&expander{reader: r, isPolicy: true}).root(document)
}

// root returns the value of a document, or nil after an error.
func (e *expander) root(document *yaml.Node) *value {
	if t := tallyOf(document, e.used.values); t.exceeded() { // Expanding would take far longer to reach the bound.
		e.used.values = t.values
		e.addError(t.line, tooManyValues)
		return nil
	}
	before := len(e.errors)
	if root := e.expand(document.Content[0]); len(e.errors) == before {
		return root
	}
	return nil
}

// admits counts a node against the bounds, and reports whether the expansion may go on.
func (e *expander) admits(n *yaml.Node, line int) bool {
	switch e.used.values += weightOf(n); {
	case e.stopped:
	case e.used.exceeded():
		e.addError(line, tooManyValues)
	case len(e.open) > maxDepth:
		e.addError(line, tooDeep)
	case n.Anchor != "" && slices.Contains(e.open, n):
		e.addError(line, "the anchor %q contains itself; remove this alias", n.Anchor)
	default:
		return true
	}
	e.stopped = true
	return false
}

// expand returns the value of a node. It is incomplete if the expander has stopped.
func (e *expander) expand(n *yaml.Node) *value {
	v := &value{line: n.Line, kind: other, text: "empty"}
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if !e.admits(n, v.line) {
		return v
	}
	e.open = append(e.open, n)
	// The parsed nodes are half of the memory, so expand frees each node that neither an alias nor pair will read.
	free := len(n.Content) > 0 && !slices.ContainsFunc(e.open, func(n *yaml.Node) bool { return n.Anchor != "" })
	for i, child := range n.Content {
		if free && !isMergeKey(child) {
			n.Content[i] = nil
		}
		if v.values = append(v.values, e.expand(child)); e.stopped {
			return v
		}
	}
	e.open = e.open[:len(e.open)-1]
	switch {
	case n.Kind == yaml.SequenceNode:
		v.kind = list
	case n.Kind == yaml.MappingNode:
		e.pair(v, n)
	case e.isPolicy:
		v.setScalar(n)
	default:
		if v.scalar = e.scalar(n); v.scalar != nil {
			v.kind, v.text, v.quoted = literal, n.Value, n.Style != 0
		}
		if s, ok := v.scalar.(string); ok {
			v.kind, v.text = text, s
		}
	}
	return v
}

func isMergeKey(n *yaml.Node) bool { return n != nil && n.ShortTag() == "!!merge" }

// pair turns v, whose values are names and entries in turn, into a mapping.
func (e *expander) pair(v *value, n *yaml.Node) {
	children, merges := v.values, false
	v.kind, v.values = mapping, nil
	for i := 0; i < len(children); i += 2 {
		name, entry := children[i], children[i+1]
		entry.key, entry.line = name.text, name.line
		switch {
		case isMergeKey(n.Content[i]):
			e.merge(v, entry)
			merges = true
		case e.isPolicy && !name.isScalar():
			e.addError(name.line, "a name is %s; put it in quotes", name)
		default:
			v.values = append(v.values, entry)
		}
	}
	if merges && e.isPolicy {
		v.dropOverridden()
	}
}

// merge appends the entries of a merge key to a mapping, in which later entries beat earlier ones.
func (e *expander) merge(into, from *value) {
	sources := []*value{from}
	if from.kind == list {
		sources = from.values
	}
	for _, source := range slices.Backward(sources) {
		if source.kind != mapping {
			e.addError(source.line, "<< merges %s; write the alias of a mapping, or a list of them", source)
		}
		e.used.values += len(source.values)
		for _, entry := range source.values {
			entry.merged = true
			into.values = append(into.values, entry)
		}
	}
}

// dropOverridden drops each merged entry whose name the mapping defines itself, or merges again later.
func (v *value) dropOverridden() {
	winners := map[string]*value{}
	for _, entry := range v.values {
		if earlier := winners[entry.key]; earlier == nil || earlier.merged {
			winners[entry.key] = entry
		}
	}
	v.values = slices.DeleteFunc(v.values, func(entry *value) bool { return entry.merged && winners[entry.key] != entry })
}

// literalPattern matches the scalars that all versions of YAML and JSON read alike.
var literalPattern = regexp.MustCompile(`^(true|false|-?(0|[1-9]\d{0,17})(\.\d+)?)$`)

// setScalar sets a value of a policy. Scalars such as 010 and no remain text.
func (v *value) setScalar(n *yaml.Node) {
	switch {
	case n.Style&yaml.TaggedStyle != 0:
		v.text = "a value with a YAML tag"
	case n.Style == 0 && slices.Contains([]string{"", "~", "null", "Null", "NULL"}, n.Value):
		v.isNull = n.Value != ""
	case n.Style == 0 && literalPattern.MatchString(n.Value):
		v.kind, v.text = literal, n.Value
	default:
		v.kind, v.text, v.quoted = text, n.Value, n.Style != 0
	}
}
