package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// domainDocument returns the first document of a domain's file, or nil after an error.
//
// Policies use a small part of YAML, but these files can use all that gopkg.in/yaml.v2 accepts. So
// v3 of that library parses them: it has the same syntax, and knows the lines. v4 is stricter.
func (r *reader) domainDocument(source []byte) *value {
	decoder := yaml.NewDecoder(bytes.NewReader(source))
	var first, second yaml.Node
	if err := decoder.Decode(&first); err != nil && !errors.Is(err, io.EOF) {
		line, message := 1, strings.TrimPrefix(err.Error(), "yaml: ")
		if _, err := fmt.Sscanf(message, "line %d:", &line); err == nil {
			_, message, _ = strings.Cut(message, ": ")
		}
		r.add(line, "%s; check indentation, brackets and quotes from here on", message)
		return nil
	}
	if len(first.Content) == 0 {
		r.add(1, "the file is empty; write at least domain: shop, or remove it")
		return nil
	}
	if decoder.Decode(&second) == nil && len(second.Content) > 0 && second.Content[0].Kind == yaml.MappingNode {
		r.warn(second.Line, "only the first YAML document has an effect; move the others to their own files")
	}
	e := expander{reader: r, open: map[*yaml.Node]bool{}}
	before := len(r.errors)
	if root := e.expand(first.Content[0]); len(r.errors) == before {
		return root
	}
	return nil
}

// maxValues is how many values a file may have after its aliases are expanded.
const maxValues = 1 << 20

// expander converts nodes to values, and replaces aliases and merge keys by copies.
type expander struct {
	*reader
	open  map[*yaml.Node]bool // the current node and its parents
	count int
}

func (e *expander) expand(n *yaml.Node) *value {
	v := &value{line: n.Line, kind: other, text: "empty"}
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if e.count++; e.count == maxValues {
		e.add(v.line, "the file has too many values; split it, or use fewer aliases")
	}
	if e.open[n] {
		e.add(v.line, "the anchor %q contains itself; remove this alias", n.Anchor)
	}
	if e.count >= maxValues || e.open[n] {
		return v
	}
	e.open[n] = true
	defer delete(e.open, n)
	switch n.Kind {
	case yaml.SequenceNode:
		v.kind = list
		for _, item := range n.Content {
			v.values = append(v.values, e.expand(item))
		}
	case yaml.MappingNode:
		v.kind = mapping
		for pair := range slices.Chunk(n.Content, 2) {
			name, entry := e.expand(pair[0]), e.expand(pair[1])
			entry.key, entry.line = name.text, name.line
			if pair[0].ShortTag() == "!!merge" {
				e.merge(v, entry)
			} else {
				v.values = append(v.values, entry)
			}
		}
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

// merge appends the entries of a merge key to a mapping, in which later entries beat earlier ones.
func (e *expander) merge(into, from *value) {
	sources := []*value{from}
	if from.kind == list {
		sources = from.values
	}
	for _, source := range slices.Backward(sources) {
		if source.kind != mapping {
			e.add(source.line, "<< merges %s; write the alias of a mapping, or a list of them", source)
		}
		for _, entry := range source.values {
			entry.merged = true
			into.values = append(into.values, entry)
		}
	}
}

// scalar returns the meaning of a scalar in YAML 1.1. Dates remain text.
func (e *expander) scalar(n *yaml.Node) any {
	if n.Style == 0 || n.ShortTag() == "!!bool" {
		switch n.Value {
		case "y", "Y", "yes", "Yes", "YES", "on", "On", "ON":
			return true
		case "n", "N", "no", "No", "NO", "off", "Off", "OFF":
			return false
		}
	}
	var scalar any
	if n.Decode(&scalar) != nil {
		e.add(n.Line, "%q does not fit its tag; remove the tag", n.Value)
	}
	switch scalar := scalar.(type) {
	case nil, string, bool, int64, float64:
		return scalar
	case int:
		return int64(scalar)
	case uint64:
		return float64(scalar)
	}
	return n.Value
}
