package openapi

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"weir/internal/english"
	"weir/internal/yamlsyntax"
)

// object is a JSON object or a YAML mapping.
type object = map[string]any

// as returns v if it has the type T, or else the zero value.
func as[T any](v any) T {
	typed, _ := v.(T)
	return typed
}

// versionDirective finds %YAML before a document. Package yaml refuses 1.2, so decode makes it a comment.
var versionDirective = regexp.MustCompile(`^((?:\s|[#%].*\n)*)%YAML`)

// decode returns the value of a text in JSON or YAML.
func decode(text []byte) (value any, err error) {
	if approximateValues(text) > maxValues {
		const text = "the document has more than about %s values; leave out the schemas of bodies, and the examples"
		return nil, fmt.Errorf(text, english.Number(maxValues))
	}
	if isJSON(text) {
		err := json.Unmarshal(text, &value, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			line := 1 + bytes.Count(text[:min(int(syntax.ByteOffset), len(text))], []byte("\n"))
			return nil, fmt.Errorf("invalid JSON in line %d: %w", line, syntax.Err)
		}
		return value, err
	}
	var root yaml.Node
	text = versionDirective.ReplaceAll(bytes.ToValidUTF8(text, []byte("\ufffd")), []byte("$1#"))
	if err := yaml.Unmarshal(text, &root); err != nil {
		if _, m := yamlsyntax.Parse(text); m != nil { // slower, but it finds the line
			return nil, fmt.Errorf("invalid YAML in line %d: %s; %s", m.Line, m.Cause, m.Remedy)
		}
		return nil, err
	}
	c := converter{anchors: make(map[*yaml.Node]any)}
	value = c.convert(&root)
	if c.merged > maxMerged {
		return nil, errors.New("its merge keys (<<) copy more than a million fields")
	}
	return value, nil
}

// approximateValues returns roughly how many values a document has, by counting the characters that can begin a value, or a key
// with its value. Package yaml has no limit of its own, and builds its whole tree at once.
func approximateValues(text []byte) (n int) {
	isYAML := !isJSON(text)
	for i, c := range text {
		switch c {
		case ',', '[', '{':
			n++
		case ':', '?': // in brackets they need no space
			if isYAML {
				n++
			}
		case '-', '#': // a comment takes memory, too
			isInWord := i+1 < len(text) && text[i+1] > ' ' && text[i+1] < utf8.RuneSelf
			if isYAML && !isInWord {
				n++
			}
		}
	}
	return n
}

func isJSON(text []byte) bool {
	rest, isObject := bytes.CutPrefix(bytes.TrimSpace(text), []byte("{"))
	return isObject && bytes.HasPrefix(bytes.TrimSpace(rest), []byte(`"`))
}

const maxMerged = 1_000_000

// converter turns YAML into objects, lists and strings. The decoder of package yaml would compare each key of a mapping with all
// others, and copy the value of each alias.
type converter struct {
	anchors map[*yaml.Node]any
	merged  int // merged counts the fields that merge keys have copied.
}

func (c *converter) convert(n *yaml.Node) (value any) {
	switch n.Kind {
	case yaml.DocumentNode:
		return c.convert(n.Content[0])
	case yaml.AliasNode:
		return c.anchors[n.Alias] // nil inside the anchor's own value
	case yaml.MappingNode:
		value = c.convertMapping(n)
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, item := range n.Content {
			list[i] = c.convert(item)
		}
		value = list
	case yaml.ScalarNode:
		if n.Tag != "!!null" {
			value = n.Value
		}
	}
	if n.Anchor != "" {
		c.anchors[n] = value
	}
	return value
}

func (c *converter) convertMapping(n *yaml.Node) object {
	fields := make(object, len(n.Content)/2)
	for i := 0; i+1 < len(n.Content); i += 2 {
		fields[n.Content[i].Value] = c.convert(n.Content[i+1])
	}
	merge, hasMerge := fields["<<"]
	if !hasMerge {
		return fields
	}
	delete(fields, "<<")
	sources, isList := merge.([]any)
	if !isList {
		sources = []any{merge}
	}
	all := make(object)
	for i := len(sources) - 1; i >= 0 && c.merged <= maxMerged; i-- { // the first source wins
		source := as[object](sources[i])
		c.merged += 1 + len(source)
		maps.Copy(all, source)
	}
	maps.Copy(all, fields)
	return all
}
