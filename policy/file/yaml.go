package file

import (
	"errors"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

type kind uint8

const (
	other   kind = iota // nothing that a policy uses, such as an anchor; the text names it
	literal             // a number or a boolean
	text                // with or without quotes
	mapping
	list
)

// value is one value of the file.
type value struct {
	name   string // for messages, such as: the limit of bucket "a"
	key    string // its name in a mapping
	line   int    // that of the key, if it has one
	kind   kind
	text   string // as written, without quotes
	quoted bool
	values []*value // of a mapping or a list

	// Only in files of domains.
	scalar any  // a string, bool, int64 or float64; nil for other values
	merged bool // a merge key (<<) has put it into its mapping
}

// String returns the value as messages show it.
func (v *value) String() string {
	switch v.kind {
	case other:
		return v.text
	case mapping:
		return "a mapping"
	case list:
		return "a list"
	}
	if quoted := strconv.Quote(v.text); v.quoted || quoted != `"`+v.text+`"` {
		return quoted
	}
	return v.text
}

// document returns the only document of the file, or nil after an error.
func (r *reader) document(source []byte) *value {
	// The library's own check for duplicate keys reports only the first, and confuses some keys.
	file, err := parser.ParseBytes(source, 0, parser.AllowDuplicateMapKey())
	switch {
	case err != nil:
		if !r.bracketError(source) {
			r.syntaxError(err)
		}
	case len(file.Docs) == 0 || file.Docs[0].Body == nil:
		r.add(1, "the file is empty; write at least version: 1")
	case len(file.Docs) > 1:
		start := file.Docs[1].Start
		if start == nil {
			start = file.Docs[1].Body.GetToken()
		}
		r.add(lineOf(start), "a second YAML document begins here; write one document, without directives")
	default:
		return r.value(file.Docs[0].Body)
	}
	return nil
}

// syntaxError adds an error of the YAML library, and what usually helps.
func (r *reader) syntaxError(err error) {
	var syntax *yaml.SyntaxError
	if !errors.As(err, &syntax) {
		syntax = &yaml.SyntaxError{Message: err.Error()}
	}
	at, remedy := syntax.Token, "correct the YAML"
	for _, known := range []struct{ message, remedy string }{
		{"mapping value is not allowed", "indent names of one mapping alike, and put text with a colon in quotes"},
		{"value is not allowed", "indent names of one mapping alike"},
		{"must be specified", "put names and text with colons, commas or braces in quotes"},
		{"\t", "indent with spaces"},
		{"tab character", "indent with spaces"},
		{"non-map value", "write a colon and a space after the name, as in limit: 60"},
		{"reserved character", "put the text in quotes"},
	} {
		if strings.Contains(syntax.Message, known.message) {
			remedy = known.remedy
			break
		}
	}
	if strings.HasPrefix(syntax.Message, "mapping value") && at != nil && at.Next != nil {
		at = at.Next // the library names the token before the misplaced one
	}
	r.add(lineOf(at), "%s; %s", strings.Trim(strconv.Quote(syntax.Message), `"`), remedy)
}

// bracketError adds an error if a bracket is never closed. The library complains about a later line.
func (r *reader) bracketError(source []byte) (found bool) {
	closing := map[string]string{"{": "}", "[": "]"}
	var open []*token.Token
	for _, t := range lexer.Tokenize(string(source)) {
		switch t.Type {
		case token.InvalidType:
			return false
		case token.MappingStartType, token.SequenceStartType:
			open = append(open, t)
		case token.MappingEndType, token.SequenceEndType:
			if len(open) > 0 && closing[open[len(open)-1].Value] == t.Value {
				open = open[:len(open)-1]
			}
		}
	}
	if len(open) == 0 {
		return false
	}
	last := open[len(open)-1]
	r.add(lineOf(last), "the %s is never closed; add a %s", last.Value, closing[last.Value])
	return true
}

func lineOf(t *token.Token) int {
	if t == nil || t.Position == nil {
		return 1
	}
	return max(t.Position.Line, 1)
}

// value converts a node of the YAML library. Names must be text: libraries disagree about
// others, such as 010, and the token of an anchor or an alias is only its sign.
func (r *reader) value(n ast.Node) *value {
	v := &value{line: lineOf(n.GetToken()), kind: literal, text: n.GetToken().Value}
	var entries []*ast.MappingValueNode
	switch n := n.(type) {
	case *ast.MappingNode:
		v.kind, entries = mapping, n.Values
	case *ast.MappingValueNode:
		v.kind, entries = mapping, []*ast.MappingValueNode{n}
	case *ast.SequenceNode:
		v.kind = list
		for _, item := range n.Values {
			v.values = append(v.values, r.value(item))
		}
	case *ast.StringNode:
		v.kind, v.quoted = text, n.Token.Type != token.StringType
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
	case *ast.NullNode:
		v.kind, v.text = other, "empty"
	default:
		v.kind, v.text = other, "of the YAML type "+n.Type().String()
	}
	for _, e := range entries {
		entry, name := r.value(e.Value), e.Key.GetToken()
		entry.key, entry.line = name.Value, lineOf(name)
		if _, isText := e.Key.(*ast.StringNode); !isText {
			r.add(entry.line, "the name %s is not text; put it in quotes", name.Value)
			continue
		}
		v.values = append(v.values, entry)
	}
	return v
}
